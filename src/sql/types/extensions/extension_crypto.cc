// pgcrypto: digests, ciphers and random bytes, by OpenSSL.
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/legacy_ciphers.h"

namespace orrery::sql {

namespace {

const uint8_t* CryptoBytes(std::string_view text) { return reinterpret_cast<const uint8_t*>(text.data()); }

Status CannotUse(std::string_view name, std::string_view why) {
  ERR_clear_error();
  return InvalidParameter("Cannot use \"" + std::string(name) + "\": " + std::string(why));
}
Status CryptoFailed(std::string_view what) {
  ERR_clear_error();
  return {Code::kInvalidArgument, "39000", what};
}

std::string LowerAlgorithm(std::string_view name) {
  std::string out(name);
  std::ranges::transform(out, out.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c; });
  return out;
}

StatusOr<const EVP_MD*> FindDigest(std::string_view name) {
  const EVP_MD* const found = EVP_get_digestbyname(LowerAlgorithm(name).c_str());
  if (found == nullptr) return CannotUse(name, "No such hash algorithm");
  return found;
}

Status PlainDigest(EvalContext&, Args a, Datum* out) {
  const std::string_view data = a[0].as_bytes();
  ASSIGN_OR_RETURN(const EVP_MD* const type, FindDigest(a[1].as_bytes()));
  uint8_t hash[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (EVP_Digest(data.data(), data.size(), hash, &size, type, nullptr) != 1) {
    return CannotUse(a[1].as_bytes(), "Cipher cannot be initialized");  // of OpenSSL's legacy ones
  }
  return SetText({reinterpret_cast<const char*>(hash), size}, out);
}

Status KeyedDigest(EvalContext&, Args a, Datum* out) {
  const std::string_view data = a[0].as_bytes();
  const std::string_view key = a[1].as_bytes();
  ASSIGN_OR_RETURN(const EVP_MD* const type, FindDigest(a[2].as_bytes()));
  uint8_t hash[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  if (HMAC(type, key.data(), int(key.size()), CryptoBytes(data), data.size(), hash, &size) == nullptr) {
    return CannotUse(a[2].as_bytes(), "Cipher cannot be initialized");
  }
  return SetText({reinterpret_cast<const char*>(hash), size}, out);
}

// "aes-cbc/pad:pkcs" taken apart.
struct CipherChoice {
  const EVP_CIPHER* type = nullptr;
  size_t key_bytes = 0;
  bool pads = true;
};

const EVP_CIPHER* AesOf(size_t key_bytes, bool by_block) {
  if (key_bytes == 16) return by_block ? EVP_aes_128_ecb() : EVP_aes_128_cbc();
  if (key_bytes == 24) return by_block ? EVP_aes_192_ecb() : EVP_aes_192_cbc();
  return by_block ? EVP_aes_256_ecb() : EVP_aes_256_cbc();
}

StatusOr<CipherChoice> ChooseCipher(std::string_view name, size_t key_bytes) {
  CipherChoice out;
  std::string rest = LowerAlgorithm(name);
  if (const size_t slash = rest.find('/'); slash != std::string::npos) {
    const std::string option = rest.substr(slash + 1);
    if (option != "pad:pkcs" && option != "pad:none") return CannotUse(name, "Unknown option");
    out.pads = option == "pad:pkcs";
    rest.resize(slash);
  }
  const bool by_block = rest.ends_with("-ecb");
  if (by_block || rest.ends_with("-cbc")) rest.resize(rest.size() - 4);
  if (rest == "aes" || rest == "rijndael") {
    out.key_bytes = key_bytes <= 16 ? 16 : key_bytes <= 24 ? 24 : 32;
    out.type = AesOf(out.key_bytes, by_block);
  } else if (rest == "3des" || rest == "des3") {
    out.key_bytes = 24;
    out.type = by_block ? EVP_des_ede3_ecb() : EVP_des_ede3_cbc();
  } else if (rest == "bf" || rest == "blowfish" || rest == "des" || rest == "cast5") {
    if (rest == "blowfish") rest = "bf";
    out.key_bytes = rest == "des" ? 8 : std::clamp<size_t>(key_bytes, 1, rest == "bf" ? 56 : 16);
    ASSIGN_OR_RETURN(out.type, FindLegacyCipher(rest + (by_block ? "-ecb" : "-cbc")));
  } else {
    return CannotUse(name, "No such cipher algorithm");
  }
  return out;
}

enum class Way : uint8_t { kEncrypt = 1, kDecrypt = 0 };

struct FreeCipher {
  void operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }
};

// Nothing: it does not fit.
std::optional<std::string> RunCipher(const CipherChoice& choice, Way way, std::string_view data, std::string_view key,
                                     std::string_view start) {
  const std::unique_ptr<EVP_CIPHER_CTX, FreeCipher> context(EVP_CIPHER_CTX_new());
  std::string padded_key(key.substr(0, choice.key_bytes));
  padded_key.resize(choice.key_bytes, '\0');
  const auto block = size_t(EVP_CIPHER_get_block_size(choice.type));
  std::string padded_start(start.substr(0, block));
  padded_start.resize(block, '\0');
  if (!context || EVP_CipherInit_ex(context.get(), choice.type, nullptr, nullptr, nullptr, int(way)) != 1 ||
      EVP_CIPHER_CTX_set_key_length(context.get(), int(choice.key_bytes)) != 1 ||
      EVP_CipherInit_ex(context.get(), nullptr, nullptr, CryptoBytes(padded_key), CryptoBytes(padded_start), -1) != 1)
    return std::nullopt;
  EVP_CIPHER_CTX_set_padding(context.get(), choice.pads ? 1 : 0);
  std::string out(data.size() + block, '\0');
  auto* const at = reinterpret_cast<uint8_t*>(out.data());
  int first = 0;
  int last = 0;
  const bool done = EVP_CipherUpdate(context.get(), at, &first, CryptoBytes(data), int(data.size())) == 1 &&
                    EVP_CipherFinal_ex(context.get(), at + first, &last) == 1;
  if (!done) return std::nullopt;
  out.resize(size_t(first) + size_t(last));
  return out;
}

// Arguments: data, key, perhaps what the first block is mixed with, and the cipher.
template <Way kWay>
Status Cipher(EvalContext&, Args a, Datum* out) {
  const std::string what = kWay == Way::kEncrypt ? "encrypt" : "decrypt";
  const std::string_view key = a[1].as_bytes();
  ASSIGN_OR_RETURN(const CipherChoice choice, ChooseCipher(a.back().as_bytes(), key.size()));
  const auto done = RunCipher(choice, kWay, a[0].as_bytes(), key, a.size() > 3 ? a[2].as_bytes() : "");
  if (!done) return CryptoFailed(what + " error: " + (kWay == Way::kEncrypt ? "Encryption" : "Decryption") + " failed");
  return SetText(*done, out);
}

Status RandomBytes(EvalContext& c, Args a, Datum* out) {
  constexpr int64_t kBytesMax = 1024;
  if (c.volatile_source == nullptr) return InternalError("gen_random_bytes: no source");
  const int64_t count = a[0].as_int();
  if (count < 1 || count > kBytesMax) return CryptoFailed("Length not in range");
  std::string bytes;
  while (int64_t(bytes.size()) < count) {
    const uint64_t word = c.volatile_source->NextSecret();
    bytes.append(reinterpret_cast<const char*>(&word), sizeof word);
  }
  return SetText(std::string_view(bytes).substr(0, size_t(count)), out);
}

constexpr FunctionRow kCryptoFunctions[] = {
    {14470, "digest", "pg_digest", "25 25", 17, 'f', 'i', true, false, 0},
    {14471, "digest", "pg_digest", "17 25", 17, 'f', 'i', true, false, 0},
    {14472, "hmac", "pg_hmac", "25 25 25", 17, 'f', 'i', true, false, 0},
    {14473, "hmac", "pg_hmac", "17 17 25", 17, 'f', 'i', true, false, 0},
    {14474, "crypt", "pg_crypt", "25 25", 25, 'f', 'i', true, false, 0},
    {14475, "gen_salt", "pg_gen_salt", "25", 25, 'f', 'v', true, false, 0},
    {14476, "gen_salt", "pg_gen_salt_rounds", "25 23", 25, 'f', 'v', true, false, 0},
    {14477, "encrypt", "pg_encrypt", "17 17 25", 17, 'f', 'i', true, false, 0},
    {14478, "decrypt", "pg_decrypt", "17 17 25", 17, 'f', 'i', true, false, 0},
    {14479, "encrypt_iv", "pg_encrypt_iv", "17 17 17 25", 17, 'f', 'i', true, false, 0},
    {14480, "decrypt_iv", "pg_decrypt_iv", "17 17 17 25", 17, 'f', 'i', true, false, 0},
    {14481, "gen_random_bytes", "pg_random_bytes", "23", 17, 'f', 'v', true, false, 0},
    {14482, "pgp_sym_encrypt", "pgp_sym_encrypt_text", "25 25", 17, 'f', 'v', true, false, 0, 26},
    {14483, "pgp_sym_decrypt", "pgp_sym_decrypt_text", "17 25", 25, 'f', 'i', true, false, 0, 26},
    {14484, "pgp_sym_encrypt_bytea", "pgp_sym_encrypt_bytea", "17 25", 17, 'f', 'v', true, false, 0, 26},
    {14485, "pgp_sym_decrypt_bytea", "pgp_sym_decrypt_bytea", "17 25", 17, 'f', 'i', true, false, 0, 26},
    {14486, "pgp_pub_encrypt", "pgp_pub_encrypt_text", "25 17", 17, 'f', 'v', true, false, 0, 26},
    {14487, "pgp_pub_decrypt", "pgp_pub_decrypt_text", "17 17", 25, 'f', 'i', true, false, 0, 26},
    {14488, "pgp_pub_encrypt_bytea", "pgp_pub_encrypt_bytea", "17 17", 17, 'f', 'v', true, false, 0, 26},
    {14489, "pgp_pub_decrypt_bytea", "pgp_pub_decrypt_bytea", "17 17", 17, 'f', 'i', true, false, 0, 26},
    {14490, "pgp_key_id", "pgp_key_id_w", "17", 25, 'f', 'i', true, false, 0, 26},
    {14491, "armor", "pg_armor", "17", 25, 'f', 'i', true, false, 0, 26},
    {14492, "dearmor", "pg_dearmor", "25", 17, 'f', 'i', true, false, 0, 26},
    {14494, "armor", "pg_armor", "17 1009 1009", 25, 'f', 'i', true, false, 0, 26},
    {14495, "pgp_sym_encrypt", "pgp_sym_encrypt_text", "25 25 25", 17, 'f', 'v', true, false, 0, 26},
    {14496, "pgp_sym_decrypt", "pgp_sym_decrypt_text", "17 25 25", 25, 'f', 'i', true, false, 0, 26},
    {14497, "pgp_sym_encrypt_bytea", "pgp_sym_encrypt_bytea", "17 25 25", 17, 'f', 'v', true, false, 0, 26},
    {14498, "pgp_sym_decrypt_bytea", "pgp_sym_decrypt_bytea", "17 25 25", 17, 'f', 'i', true, false, 0, 26},
    {14503, "pgp_pub_encrypt", "pgp_pub_encrypt_text", "25 17 25", 17, 'f', 'v', true, false, 0, 26},
    {14504, "pgp_pub_encrypt_bytea", "pgp_pub_encrypt_bytea", "17 17 25", 17, 'f', 'v', true, false, 0, 26},
    {14505, "pgp_pub_decrypt", "pgp_pub_decrypt_text", "17 17 25", 25, 'f', 'i', true, false, 0, 26},
    {14506, "pgp_pub_decrypt", "pgp_pub_decrypt_text", "17 17 25 25", 25, 'f', 'i', true, false, 0, 26},
    {14507, "pgp_pub_decrypt_bytea", "pgp_pub_decrypt_bytea", "17 17 25", 17, 'f', 'i', true, false, 0, 26},
    {14508, "pgp_pub_decrypt_bytea", "pgp_pub_decrypt_bytea", "17 17 25 25", 17, 'f', 'i', true, false, 0, 26},
};
constexpr SetFunctionRow kCryptoSetFunctions[] = {
    {14493, "pgp_armor_headers", "25", 2249, 'i', true, 0, true, "key:25 value:25", 26}};

void RegisterCrypto(EvaluatorTable& table) {
  table.Add("pg_digest", &PlainDigest);
  table.Add("pg_hmac", &KeyedDigest);
  table.Add("pg_encrypt", &Cipher<Way::kEncrypt>);
  table.Add("pg_decrypt", &Cipher<Way::kDecrypt>);
  table.Add("pg_encrypt_iv", &Cipher<Way::kEncrypt>);
  table.Add("pg_decrypt_iv", &Cipher<Way::kDecrypt>);
  table.Add("pg_random_bytes", &RandomBytes);
  RegisterPasswordHashes(table);
  RegisterPgpFunctions(table);
}

}  // namespace

ExtensionContents CryptoContents() {
  return {kCryptoExtension, kCryptoFunctions, {}, &RegisterCrypto, {}, kCryptoSetFunctions};
}

}  // namespace orrery::sql
