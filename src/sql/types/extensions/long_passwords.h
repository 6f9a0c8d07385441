// libcrypt refuses passwords of more than 511 bytes, which pgcrypto's crypt() accepts. Pure functions.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status_or.h"

namespace orrery::sql {

inline constexpr std::string_view kSaltCharacters = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

struct SaltedPassword {
  std::string_view password;
  std::string_view salt;  // begins with the prefix of its method
};

// Returns the whole hash for a salt that begins with "$1$". It reports its work (work_limits.h).
StatusOr<std::string> Md5Crypt(SaltedPassword input);

// For DES, extended DES and Blowfish: returns a password that libcrypt accepts and that has the same hash. Fails with
// 0A000 if extended DES needs the legacy provider of OpenSSL, and that is missing.
StatusOr<std::string> ShortenPassword(SaltedPassword input);

}  // namespace orrery::sql
