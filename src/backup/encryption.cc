#include "orrery/backup/encryption.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <atomic>
#include <memory>
#include <utility>

#include "orrery/base/assert.h"

namespace orrery::backup {
namespace {

constexpr size_t kKeyBytes = 32;
// scrypt's costs: 32 MiB and about a tenth of a second for every guess at the passphrase.
constexpr uint64_t kScryptRounds = 1 << 15;
constexpr uint64_t kScryptBlocks = 8;
constexpr uint64_t kScryptMemoryMax = 64ull << 20;

const uint8_t* BytesOf(std::string_view text) { return reinterpret_cast<const uint8_t*>(text.data()); }
uint8_t* BytesOf(std::string& text) { return reinterpret_cast<uint8_t*>(text.data()); }

struct CipherDeleter {
  void operator()(EVP_CIPHER_CTX* context) const { EVP_CIPHER_CTX_free(context); }
};
using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, CipherDeleter>;

// A key is dear on purpose, and a process opens the same place again and again, for each backup of a schedule: the
// latest ones stay in it, by a digest of what they are made of. Never changed in place, so readers need no lock.
constexpr size_t kKeysKeptMax = 16;
using KeptKeys = std::map<std::string, std::string>;
std::atomic<std::shared_ptr<const KeptKeys>>& Kept() {
  static auto& kept = *new std::atomic<std::shared_ptr<const KeptKeys>>(std::make_shared<KeptKeys>());
  return kept;
}

std::string MakeKeys(std::string_view passphrase, std::string_view salt) {
  const std::string digest = Sha256(std::string(salt).append(passphrase));  // a salt has one length
  const std::shared_ptr<const KeptKeys> kept = Kept().load();
  if (const auto found = kept->find(digest); found != kept->end()) return found->second;
  std::string made(2 * kKeyBytes + kKeyCheckBytes, '\0');
  const int done = EVP_PBE_scrypt(passphrase.data(), passphrase.size(), BytesOf(salt), salt.size(), kScryptRounds,
                                  kScryptBlocks, 1, kScryptMemoryMax, BytesOf(made), made.size());
  ORRERY_ASSERT(done == 1, "OpenSSL has scrypt");
  KeptKeys more = kept->size() < kKeysKeptMax ? *kept : KeptKeys();
  more[digest] = made;
  Kept().store(std::make_shared<const KeptKeys>(std::move(more)));
  return made;
}

// The same bytes get the same nonce, and so the same name; others get another one. It needs no good source of
// randomness.
std::string NonceOf(std::string_view key, std::string_view plain) {
  std::string out(kKeyBytes, '\0');
  unsigned size = 0;
  const uint8_t* const done =
      HMAC(EVP_sha256(), key.data(), int(key.size()), BytesOf(plain), plain.size(), BytesOf(out), &size);
  ORRERY_ASSERT(done != nullptr && size == kKeyBytes, "OpenSSL has HMAC-SHA-256");
  out.resize(kNonceBytes);
  return out;
}

struct MismatchPayload final : ErrorPayload {
  std::string DebugString() const override { return "passphrase mismatch"; }
};

}  // namespace

Status PassphraseMismatch(std::string_view message) {
  return Status(Code::kPermissionDenied, message).WithPayload(std::make_shared<MismatchPayload>());
}

bool IsPassphraseMismatch(const Status& status) { return status.payload<MismatchPayload>() != nullptr; }

std::string Sha256(std::string_view bytes) {
  std::string out(32, '\0');
  const int done = EVP_Digest(bytes.data(), bytes.size(), BytesOf(out), nullptr, EVP_sha256(), nullptr);
  ORRERY_ASSERT(done == 1, "OpenSSL has SHA-256");
  return out;
}

const Keyring::Keys& Keyring::KeysFor(std::string_view salt) {
  runtime::MutexLock lock(mutex_);  // whoever needs the same key waits for it, rather than making it too
  if (const auto found = keys_.find(salt); found != keys_.end()) return found->second;
  const std::string made = MakeKeys(passphrase_, salt);
  return keys_
      .emplace(std::string(salt),
               Keys{made.substr(0, kKeyBytes), made.substr(kKeyBytes, kKeyBytes), made.substr(2 * kKeyBytes)})
      .first->second;
}

void Keyring::GoOnWith(std::string_view salt) {
  runtime::MutexLock lock(mutex_);
  if (!std::exchange(has_settled_, true)) salt_ = salt;
}

std::string Keyring::SaltToWriteWith() {
  runtime::MutexLock lock(mutex_);
  has_settled_ = true;
  return salt_;
}

std::string Keyring::KeyCheck() { return encrypts() ? KeysFor(SaltToWriteWith()).check : std::string(); }

void Keyring::Seal(std::string_view plain, std::string& out) {
  const std::string salt = SaltToWriteWith();
  const Keys& keys = KeysFor(salt);
  const std::string nonce = NonceOf(keys.nonces, plain);
  out.append(salt).append(keys.check).append(nonce);
  const size_t body = out.size();
  out.resize(body + plain.size() + kTagBytes);
  const CipherContext context(EVP_CIPHER_CTX_new());
  int size = 0;
  bool done = EVP_EncryptInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, BytesOf(std::string_view(keys.cipher)),
                                 BytesOf(std::string_view(nonce))) == 1;
  done = done && EVP_EncryptUpdate(context.get(), nullptr, &size, BytesOf(std::string_view(out)), int(body)) == 1;
  done = done && EVP_EncryptUpdate(context.get(), BytesOf(out) + body, &size, BytesOf(plain), int(plain.size())) == 1;
  done = done && size_t(size) == plain.size();
  done = done && EVP_EncryptFinal_ex(context.get(), BytesOf(out) + body + plain.size(), &size) == 1;
  done = done && EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_GET_TAG, int(kTagBytes),
                                     BytesOf(out) + body + plain.size()) == 1;
  ORRERY_ASSERT(done, "OpenSSL has AES-256-GCM");
}

StatusOr<std::string> Keyring::Open(std::string_view bytes, size_t at) {
  const size_t body = at + kSaltBytes + kKeyCheckBytes + kNonceBytes;
  if (bytes.size() < body + kTagBytes) return DataLossError("it is truncated");
  if (!encrypts()) return PassphraseMismatch("it is encrypted, and there is no passphrase");
  const Keys& keys = KeysFor(bytes.substr(at, kSaltBytes));
  if (bytes.substr(at + kSaltBytes, kKeyCheckBytes) != keys.check) {
    return PassphraseMismatch("it is encrypted with another passphrase");
  }
  GoOnWith(bytes.substr(at, kSaltBytes));
  const std::string_view nonce = bytes.substr(at + kSaltBytes + kKeyCheckBytes, kNonceBytes);
  const std::string_view sealed = bytes.substr(body, bytes.size() - body - kTagBytes);
  std::string tag(bytes.substr(bytes.size() - kTagBytes));
  std::string plain(sealed.size(), '\0');
  const CipherContext context(EVP_CIPHER_CTX_new());
  int size = 0;
  bool done = EVP_DecryptInit_ex(context.get(), EVP_aes_256_gcm(), nullptr, BytesOf(std::string_view(keys.cipher)),
                                 BytesOf(nonce)) == 1;
  done = done && EVP_DecryptUpdate(context.get(), nullptr, &size, BytesOf(bytes), int(body)) == 1;
  done = done && EVP_DecryptUpdate(context.get(), BytesOf(plain), &size, BytesOf(sealed), int(sealed.size())) == 1;
  done = done && EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_GCM_SET_TAG, int(kTagBytes), tag.data()) == 1;
  done = done && EVP_DecryptFinal_ex(context.get(), BytesOf(plain) + plain.size(), &size) == 1;
  if (!done) return DataLossError("its bytes have changed since they were encrypted");
  return plain;
}

}  // namespace orrery::backup
