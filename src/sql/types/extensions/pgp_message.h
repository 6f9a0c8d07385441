// OpenPGP messages that are encrypted with a password or a public key (RFC 4880). The errors are those of pgcrypto.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"

namespace orrery::sql {

// Algorithms have the numbers of section 9 of the RFC.
struct PgpOptions {
  int cipher = 7;      // AES-128
  int key_cipher = 0;  // of a separate session key; 0: the same
  int digest = 2;      // SHA-1
  int key_mode = 3;    // 0: simple, 1: salted, 3: salted and iterated
  int key_count = 0;   // how many bytes are hashed in mode 3; 0: a random number from 65,536 to 253,952
  int compression = 0;
  int compression_level = 6;
  bool has_session_key = false;
  bool detects_modification = true;
};

struct PgpLiteral {
  char format = 'b';  // b: binary, t: text, u: UTF-8
  std::string data;
};

struct PgpEncryption {
  std::string_view password;
  PgpOptions options;
  uint32_t unix_time = 0;
  absl::FunctionRef<std::string(size_t)> random_bytes;
  std::optional<std::string_view> public_key = {};  // replaces the password
};

StatusOr<std::string> PgpEncrypt(const PgpLiteral& literal, const PgpEncryption& encryption);

struct PgpDecryption {
  std::string_view password;
  size_t bytes_max = 0;                             // of decompressed data; more: 54000
  std::optional<std::string_view> secret_key = {};  // if there is one, the password unlocks it
};

StatusOr<PgpLiteral> PgpDecrypt(std::string_view message, const PgpDecryption& decryption);

}  // namespace orrery::sql
