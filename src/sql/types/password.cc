#include "orrery/sql/types/password.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <charconv>

#include "orrery/base/assert.h"
#include "sql/types/text/sasl_prepare.h"

namespace orrery::sql {
namespace {

constexpr size_t kKeyBytes = 32;  // of SHA-256
constexpr std::string_view kScheme = "SCRAM-SHA-256$";

const uint8_t* BytesOf(std::string_view text) { return reinterpret_cast<const uint8_t*>(text.data()); }

// Takes what stands before `end` off the front of `text`.
std::optional<std::string_view> Next(std::string_view& text, char end) {
  const size_t at = text.find(end);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view found = text.substr(0, at);
  text.remove_prefix(at + 1);
  return found;
}

}  // namespace

bool IsSameSecret(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string HmacSha256(std::string_view key, std::string_view text) {
  std::string out(kKeyBytes, '\0');
  unsigned size = 0;
  const uint8_t* const done = HMAC(EVP_sha256(), key.data(), int(key.size()), BytesOf(text), text.size(),
                                   reinterpret_cast<uint8_t*>(out.data()), &size);
  ORRERY_ASSERT(done != nullptr && size == kKeyBytes, "OpenSSL has HMAC-SHA-256");
  return out;
}

std::string Sha256(std::string_view text) {
  std::string out(kKeyBytes, '\0');
  const int done =
      EVP_Digest(text.data(), text.size(), reinterpret_cast<uint8_t*>(out.data()), nullptr, EVP_sha256(), nullptr);
  ORRERY_ASSERT(done == 1, "OpenSSL has SHA-256");
  return out;
}

std::string ToBase64(std::string_view bytes) {
  std::string out((bytes.size() + 2) / 3 * 4 + 1, '\0');  // OpenSSL ends it with a zero
  out.resize(size_t(EVP_EncodeBlock(reinterpret_cast<uint8_t*>(out.data()), BytesOf(bytes), int(bytes.size()))));
  return out;
}

std::optional<std::string> FromBase64(std::string_view text) {
  if (text.empty() || text.size() % 4 != 0) return std::nullopt;
  const size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  // OpenSSL would skip blanks and take padding anywhere.
  for (const char c : text.substr(0, text.size() - padding)) {
    const bool is_letter = (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
    if (!is_letter && !(c >= '0' && c <= '9') && c != '+' && c != '/') return std::nullopt;
  }
  std::string out(text.size() / 4 * 3, '\0');
  if (EVP_DecodeBlock(reinterpret_cast<uint8_t*>(out.data()), BytesOf(text), int(text.size())) < 0) return std::nullopt;
  out.resize(out.size() - padding);
  return out;
}

ScramVerifier MakeScramVerifier(std::string_view password, std::string_view salt, uint32_t iterations) {
  // Any role can store a verifier with any count. OpenSSL takes an int, and cannot be interrupted.
  constexpr uint32_t kComputedIterationsMax = 10'000'000;
  if (iterations > kComputedIterationsMax)
    return {.iterations = iterations, .salt = std::string(salt), .stored_key = {}, .server_key = {}};
  const std::string prepared = SaslPrepare(password);
  std::string salted(kKeyBytes, '\0');
  const int done =
      PKCS5_PBKDF2_HMAC(prepared.data(), int(prepared.size()), BytesOf(salt), int(salt.size()), int(iterations),
                        EVP_sha256(), int(kKeyBytes), reinterpret_cast<uint8_t*>(salted.data()));
  ORRERY_ASSERT(done == 1, "OpenSSL has PBKDF2");
  return {.iterations = iterations,
          .salt = std::string(salt),
          .stored_key = Sha256(HmacSha256(salted, "Client Key")),
          .server_key = HmacSha256(salted, "Server Key")};
}

std::string FormatScramVerifier(const ScramVerifier& verifier) {
  return std::string(kScheme) + std::to_string(verifier.iterations) + ":" + ToBase64(verifier.salt) + "$" +
         ToBase64(verifier.stored_key) + ":" + ToBase64(verifier.server_key);
}

std::optional<ScramVerifier> ParseScramVerifier(std::string_view text) {
  if (!text.starts_with(kScheme)) return std::nullopt;
  text.remove_prefix(kScheme.size());
  const auto iterations = Next(text, ':');
  const auto salt = Next(text, '$');
  const auto stored_key = Next(text, ':');
  if (!iterations || !salt || !stored_key) return std::nullopt;
  ScramVerifier out;
  const char* const end = iterations->data() + iterations->size();
  const auto [read, error] = std::from_chars(iterations->data(), end, out.iterations);
  if (error != std::errc() || read != end || out.iterations == 0) return std::nullopt;
  auto salt_bytes = FromBase64(*salt);
  auto stored = FromBase64(*stored_key);
  auto server = FromBase64(text);
  if (!salt_bytes || !stored || !server) return std::nullopt;
  if (stored->size() != kKeyBytes || server->size() != kKeyBytes) return std::nullopt;
  out.salt = std::move(*salt_bytes);
  out.stored_key = std::move(*stored);
  out.server_key = std::move(*server);
  return out;
}

}  // namespace orrery::sql
