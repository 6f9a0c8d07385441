// The client's side of SCRAM-SHA-256, for tests.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/sql/types/password.h"

namespace orrery::sql::pgwire {

// client-final-message. `binding`: "n,," without one.
inline std::string ClientFinal(std::string_view password, std::string_view first_bare, std::string_view server_first,
                               std::string_view binding = "n,,") {
  const auto attribute = [&](std::string_view name) {
    const size_t begin = server_first.find(name) + name.size();
    return server_first.substr(begin, server_first.find(',', begin) - begin);
  };
  const std::string salt = *FromBase64(attribute(",s="));
  const int iterations = std::stoi(std::string(attribute(",i=")));
  std::string block = HmacSha256(password, salt + std::string("\0\0\0\1", 4));
  std::string salted = block;
  const auto mix = [](std::string& into, std::string_view other) {
    for (size_t i = 0; i < into.size(); ++i) into[i] = char(uint8_t(into[i]) ^ uint8_t(other[i]));
  };
  for (int i = 1; i < iterations; ++i) {
    block = HmacSha256(password, block);
    mix(salted, block);
  }
  const std::string without_proof = "c=" + ToBase64(binding) + ",r=" + std::string(attribute("r="));
  const std::string signed_text = std::string(first_bare) + "," + std::string(server_first) + "," + without_proof;
  const std::string client_key = HmacSha256(salted, "Client Key");
  std::string proof = HmacSha256(Sha256(client_key), signed_text);
  mix(proof, client_key);
  return without_proof + ",p=" + ToBase64(proof);
}

}  // namespace orrery::sql::pgwire
