// SignedToken is a JSON Web Token (RFC 7519) with an RSA or ECDSA signature. Its errors are PermissionDenied. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/pgwire/gatekeeper.h"

namespace orrery::server {

// Empty unless `object` has such a string.
std::string StringMember(const nlohmann::json& object, const std::string& name);

class SignedToken {
 public:
  static StatusOr<SignedToken> Parse(std::string_view text);

  // `keys`: the array of a JSON Web Key Set (RFC 7517).
  bool IsSignedBy(const nlohmann::json& keys) const;
  // Checks the issuer, the audience, the times and the user, but not the signature.
  Status CheckClaims(const sql::pgwire::DirectoryLogin& login, int64_t unix_seconds) const;
  // A claim that is a string or an array of them.
  std::vector<std::string> Strings(const std::string& claim) const;

 private:
  std::string algorithm_, key_id_, signed_text_, signature_;
  nlohmann::json claims_;
};

}  // namespace orrery::server
