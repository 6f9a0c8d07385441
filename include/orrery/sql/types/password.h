// What is kept of a password: a verifier as PostgreSQL writes it, "SCRAM-SHA-256$4096:salt$stored key:server key" (RFC
// 5803), from which nobody gets the password back. Pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace orrery::sql {

inline constexpr uint32_t kScramIterations = 4096;
inline constexpr size_t kScramSaltBytes = 16;

struct ScramVerifier {
  uint32_t iterations = kScramIterations;
  std::string salt;        // bytes
  std::string stored_key;  // 32 bytes
  std::string server_key;  // 32 bytes
};

// Applies SaslPrepare to `password`. Above 10 million iterations the keys are empty, so that they match no verifier.
ScramVerifier MakeScramVerifier(std::string_view password, std::string_view salt,
                                uint32_t iterations = kScramIterations);
std::string FormatScramVerifier(const ScramVerifier& verifier);
// Nothing if the text is no verifier, but a password then.
std::optional<ScramVerifier> ParseScramVerifier(std::string_view text);

// Compares secrets in a time that says nothing of where they differ.
bool IsSameSecret(std::string_view a, std::string_view b);
// 32 bytes each.
std::string HmacSha256(std::string_view key, std::string_view text);
std::string Sha256(std::string_view text);
std::string ToBase64(std::string_view bytes);
// Nothing but base64 with its padding.
std::optional<std::string> FromBase64(std::string_view text);

}  // namespace orrery::sql
