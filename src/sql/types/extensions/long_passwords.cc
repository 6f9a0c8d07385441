#include "sql/types/extensions/long_passwords.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <memory>

#include "orrery/base/work_limits.h"
#include "sql/types/extensions/legacy_ciphers.h"

namespace orrery::sql {
namespace {

constexpr size_t kMd5Bytes = 16;

StatusOr<std::string> Md5OfParts(std::initializer_list<std::string_view> parts) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> state(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  bool is_ok = state != nullptr && EVP_DigestInit_ex(state.get(), EVP_md5(), nullptr) == 1;
  for (const std::string_view part : parts) {
    SpendWork(part.size());
    is_ok = is_ok && EVP_DigestUpdate(state.get(), part.data(), part.size()) == 1;
  }
  std::string digest(kMd5Bytes, '\0');
  if (is_ok && EVP_DigestFinal_ex(state.get(), reinterpret_cast<uint8_t*>(digest.data()), nullptr) == 1) return digest;
  return InternalError("OpenSSL cannot compute an MD5 digest");
}

// The digest's bytes are written in groups of three, in a fixed permutation, with the lowest six bits first.
std::string Md5CryptText(std::string_view digest) {
  constexpr std::array<size_t, kMd5Bytes> kOrder = {0, 6, 12, 1, 7, 13, 2, 8, 14, 3, 9, 15, 4, 10, 5, 11};
  std::string out;
  for (size_t first = 0; first < kMd5Bytes; first += 3) {
    const size_t count = std::min<size_t>(3, kMd5Bytes - first);
    uint32_t bits = 0;
    for (size_t i = 0; i < count; ++i) bits = bits << 8 | uint8_t(digest[kOrder[first + i]]);
    for (size_t i = 0; i <= count; ++i, bits >>= 6) out += kSaltCharacters[bits & 63];
  }
  return out;
}

// Extended DES encrypts its key with itself before it adds the next eight characters, of seven bits each.
StatusOr<std::string> FoldExtendedDesPassword(std::string_view password) {
  constexpr int kKeyBytes = 8;
  ASSIGN_OR_RETURN(const EVP_CIPHER* const des, FindLegacyCipher("des-ecb"));
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> state(EVP_CIPHER_CTX_new(),
                                                                              &EVP_CIPHER_CTX_free);
  std::array<uint8_t, kKeyBytes> key{};
  for (size_t i = 0; i < password.size(); ++i) {
    if (i > 0 && i % kKeyBytes == 0) {
      constexpr size_t kBlockSteps = 1000;
      SpendWork(kBlockSteps);
      int written = 0;
      if (state == nullptr || EVP_EncryptInit_ex(state.get(), des, nullptr, key.data(), nullptr) != 1 ||
          EVP_EncryptUpdate(state.get(), key.data(), &written, key.data(), kKeyBytes) != 1)
        return InternalError("OpenSSL cannot encrypt with DES");
    }
    key[i % kKeyBytes] ^= uint8_t(uint8_t(password[i]) << 1);
  }
  std::string folded;
  for (const uint8_t byte : key) folded += char(byte >> 1 | 0x80);  // the ignored bit keeps a zero from ending it
  return folded;
}

}  // namespace

StatusOr<std::string> Md5Crypt(SaltedPassword input) {
  constexpr std::string_view kPrefix = "$1$";
  constexpr size_t kSaltBytesMax = 8;
  constexpr int kRounds = 1000;
  const std::string_view password = input.password;
  std::string_view salt = input.salt.substr(kPrefix.size(), kSaltBytesMax);
  salt = salt.substr(0, salt.find('$'));
  ASSIGN_OR_RETURN(std::string digest, Md5OfParts({password, salt, password}));
  std::string filler;
  while (filler.size() < password.size()) filler += digest;
  filler.resize(password.size());
  for (size_t bits = password.size(); bits != 0; bits >>= 1) filler += (bits & 1) != 0 ? '\0' : password[0];
  ASSIGN_OR_RETURN(digest, Md5OfParts({password, kPrefix, salt, filler}));
  for (int round = 0; round < kRounds; ++round) {
    const std::string_view previous = digest;
    const bool is_odd = round % 2 != 0;
    ASSIGN_OR_RETURN(digest,
                     Md5OfParts({is_odd ? password : previous, round % 3 != 0 ? salt : std::string_view(),
                                 round % 7 != 0 ? password : std::string_view(), is_odd ? previous : password}));
  }
  return std::string(kPrefix) + std::string(salt) + "$" + Md5CryptText(digest);
}

StatusOr<std::string> ShortenPassword(SaltedPassword input) {
  constexpr size_t kLibraryBytesMax = 511;
  if (input.password.size() > kLibraryBytesMax && input.salt.starts_with('_'))
    return FoldExtendedDesPassword(input.password);
  return std::string(input.password.substr(0, kLibraryBytesMax));  // DES uses 8 bytes, and Blowfish 72
}

}  // namespace orrery::sql
