#include "sql/types/extensions/legacy_ciphers.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>

#include <array>

namespace orrery::sql {
namespace {

constexpr std::array kLegacyCipherNames = {"bf-cbc",    "bf-cfb",    "bf-ecb",  "cast5-cbc",
                                           "cast5-cfb", "cast5-ecb", "des-cbc", "des-ecb"};

auto LoadLegacyCiphers() {
  std::array<const EVP_CIPHER*, kLegacyCipherNames.size()> ciphers{};
  OSSL_LIB_CTX* const library = OSSL_LIB_CTX_new();
  if (library != nullptr && OSSL_PROVIDER_load(library, "legacy") != nullptr) {
    for (size_t i = 0; i < ciphers.size(); ++i) ciphers[i] = EVP_CIPHER_fetch(library, kLegacyCipherNames[i], nullptr);
  } else {
    OSSL_LIB_CTX_free(library);
  }
  ERR_clear_error();
  return ciphers;
}

}  // namespace

StatusOr<const EVP_CIPHER*> FindLegacyCipher(const std::string& name) {
  static const auto kCiphers = LoadLegacyCiphers();
  for (size_t i = 0; i < kCiphers.size(); ++i)
    if (name == kLegacyCipherNames[i] && kCiphers[i] != nullptr) return kCiphers[i];
  return UnsupportedError("the cipher " + name + " without the legacy provider of OpenSSL");
}

}  // namespace orrery::sql
