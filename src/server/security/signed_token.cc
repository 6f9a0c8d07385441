#include "server/security/signed_token.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

#include <algorithm>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"

namespace orrery::server {
namespace {

template <class T>
using SslOwned = std::unique_ptr<T, void (*)(T*)>;

struct TokenAlgorithm {
  std::string_view name;
  const char* digest;
  const char* curve = nullptr;  // null: RSA
};
// Neither "none" nor HMAC, whose secret would be the public key.
constexpr TokenAlgorithm kTokenAlgorithms[] = {{"RS256", "SHA256"},
                                               {"RS384", "SHA384"},
                                               {"RS512", "SHA512"},
                                               {"ES256", "SHA256", "P-256"},
                                               {"ES384", "SHA384", "P-384"}};

Status BadToken(const std::string& fault) { return {Code::kPermissionDenied, "28P01", "the token " + fault}; }

const uint8_t* Octets(std::string_view bytes) { return reinterpret_cast<const uint8_t*>(bytes.data()); }
BIGNUM* NewNumber(std::string_view bytes) { return BN_bin2bn(Octets(bytes), int(bytes.size()), nullptr); }

// Empty if it is malformed.
std::string FromBase64Url(const std::string& text) {
  std::string bytes;
  return absl::WebSafeBase64Unescape(text, &bytes) ? bytes : "";
}

// Null if it is not a key for that algorithm.
SslOwned<EVP_PKEY> ImportWebKey(const nlohmann::json& key, const TokenAlgorithm& algorithm) {
  constexpr int kRsaBitsMin = 2048;
  const auto bytes_of = [&](const char* name) { return FromBase64Url(StringMember(key, name)); };
  const SslOwned<BIGNUM> modulus(NewNumber(bytes_of("n")), BN_free), exponent(NewNumber(bytes_of("e")), BN_free);
  const std::string point = "\x04" + bytes_of("x") + bytes_of("y");
  const char* const type = algorithm.curve != nullptr ? "EC" : "RSA";
  const SslOwned<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  bool is_valid = builder && modulus && exponent && StringMember(key, "kty") == type;
  if (algorithm.curve != nullptr) {
    is_valid =
        is_valid &&
        OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, algorithm.curve, 0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size()) == 1;
  } else {
    is_valid = is_valid && BN_num_bits(modulus.get()) >= kRsaBitsMin &&
               OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, modulus.get()) == 1 &&
               OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, exponent.get()) == 1;
  }
  const SslOwned<OSSL_PARAM> parameters(is_valid ? OSSL_PARAM_BLD_to_param(builder.get()) : nullptr, OSSL_PARAM_free);
  const SslOwned<EVP_PKEY_CTX> context(EVP_PKEY_CTX_new_from_name(nullptr, type, nullptr), EVP_PKEY_CTX_free);
  EVP_PKEY* imported = nullptr;
  is_valid = parameters && context && EVP_PKEY_fromdata_init(context.get()) == 1 &&
             EVP_PKEY_fromdata(context.get(), &imported, EVP_PKEY_PUBLIC_KEY, parameters.get()) == 1;
  return {is_valid ? imported : nullptr, EVP_PKEY_free};
}

// A token has the two numbers of an ECDSA signature side by side, whereas OpenSSL reads DER.
std::string ToDerSignature(std::string_view pair) {
  const SslOwned<ECDSA_SIG> signature(ECDSA_SIG_new(), ECDSA_SIG_free);
  const size_t half = pair.size() / 2;
  if (!signature || ECDSA_SIG_set0(signature.get(), NewNumber(pair.substr(0, half)), NewNumber(pair.substr(half))) != 1)
    return "";
  std::string der(size_t(std::max(i2d_ECDSA_SIG(signature.get(), nullptr), 0)), '\0');
  auto* out = reinterpret_cast<uint8_t*>(der.data());
  return !der.empty() && i2d_ECDSA_SIG(signature.get(), &out) > 0 ? der : "";
}

}  // namespace

std::string StringMember(const nlohmann::json& object, const std::string& name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

StatusOr<SignedToken> SignedToken::Parse(std::string_view text) {
  constexpr size_t kTokenBytesMax = 16384;
  if (text.size() > kTokenBytesMax) return BadToken("is too long");
  const std::vector<std::string> parts = absl::StrSplit(std::string(text), '.');
  if (parts.size() != 3) return BadToken("is malformed");
  const auto header = nlohmann::json::parse(FromBase64Url(parts[0]), nullptr, /*allow_exceptions=*/false);
  SignedToken token;
  token.claims_ = nlohmann::json::parse(FromBase64Url(parts[1]), nullptr, /*allow_exceptions=*/false);
  if (!header.is_object() || !token.claims_.is_object()) return BadToken("is malformed");
  if (header.contains("crit")) return BadToken("requires an extension");
  token.algorithm_ = StringMember(header, "alg");
  if (std::ranges::count(kTokenAlgorithms, token.algorithm_, &TokenAlgorithm::name) == 0)
    return BadToken("is unsigned, or has an unsupported algorithm");
  token.key_id_ = StringMember(header, "kid");
  token.signed_text_ = parts[0] + "." + parts[1];
  token.signature_ = FromBase64Url(parts[2]);
  return token;
}

bool SignedToken::IsSignedBy(const nlohmann::json& keys) const {
  const TokenAlgorithm& algorithm = *std::ranges::find(kTokenAlgorithms, algorithm_, &TokenAlgorithm::name);
  const std::string signature = algorithm.curve != nullptr ? ToDerSignature(signature_) : signature_;
  const bool is_signed = std::any_of(keys.begin(), keys.end(), [&](const nlohmann::json& key) {
    const auto allows = [&](const char* name, const std::string& value) {
      return !key.contains(name) || StringMember(key, name) == value;
    };
    if (!allows("use", "sig") || !allows("alg", algorithm_) || !(key_id_.empty() || allows("kid", key_id_)))
      return false;
    const SslOwned<EVP_PKEY> imported = ImportWebKey(key, algorithm);
    const SslOwned<EVP_MD_CTX> check(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    return imported && check &&
           EVP_DigestVerifyInit_ex(check.get(), nullptr, algorithm.digest, nullptr, nullptr, imported.get(), nullptr) ==
               1 &&
           EVP_DigestVerify(check.get(), Octets(signature), signature.size(), Octets(signed_text_),
                            signed_text_.size()) == 1;
  });
  ERR_clear_error();  // the thread's TLS sessions would see them
  return is_signed;
}

Status SignedToken::CheckClaims(const sql::pgwire::DirectoryLogin& login, int64_t unix_seconds) const {
  constexpr int64_t kEarlySecondsMax = 60;  // the provider's clock may be ahead
  if (StringMember(claims_, "iss") != login.rule.Option("issuer")) return BadToken("has another issuer");
  if (std::ranges::count(Strings("aud"), login.rule.Option("audience")) == 0) return BadToken("has another audience");
  const auto end = claims_.find("exp"), start = claims_.find("nbf");
  if (end == claims_.end() || !end->is_number()) return BadToken("has no expiry time");
  if (end->get<double>() <= double(unix_seconds)) return BadToken("has expired");
  if (start != claims_.end() && (!start->is_number() || start->get<double>() > double(unix_seconds + kEarlySecondsMax)))
    return BadToken("is not valid yet");
  const std::string claim = login.rule.Option("user_claim", "sub");
  if (login.user.empty() || StringMember(claims_, claim) != login.user) return BadToken("names another user");
  const auto verified = claims_.find("email_verified");
  if (claim == "email" && verified != claims_.end() && *verified != true && *verified != "true")
    return BadToken("has an unverified address");
  return OkStatus();
}

std::vector<std::string> SignedToken::Strings(const std::string& claim) const {
  std::vector<std::string> strings;
  const auto found = claims_.find(claim);
  if (found == claims_.end() || found->is_object()) return strings;
  for (const nlohmann::json& value : *found)  // a scalar is its own only element
    if (value.is_string()) strings.push_back(value.get<std::string>());
  return strings;
}

}  // namespace orrery::server
