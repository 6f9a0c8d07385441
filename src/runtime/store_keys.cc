#include "orrery/runtime/store_keys.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "orrery/base/assert.h"

namespace orrery::runtime {
namespace {

constexpr std::string_view kEncryptedMagic = "ORRYENC1";
constexpr std::string_view kKeysMagic = "ORRYKEY1";
constexpr size_t kAesKeyBytes = 32;
constexpr size_t kAesBlockBytes = 16;
constexpr size_t kKeyIdBytes = 8;

// RocksDB's threads use OpenSSL and end after the handlers of exit(), so the library must not be torn down by one.
[[maybe_unused]] const int kOpenSslOutlivesExit = OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);

const uint8_t* Unsigned(std::string_view bytes) { return reinterpret_cast<const uint8_t*>(bytes.data()); }
uint8_t* Writable(char* bytes) { return reinterpret_cast<uint8_t*>(bytes); }

std::string RandomKey() {
  std::string key(kAesKeyBytes, '\0');
  ORRERY_ASSERT(RAND_bytes(Writable(key.data()), int(key.size())) == 1, "the system has random numbers");
  return key;
}

std::string DeriveKey(std::string_view key, std::string_view purpose) {
  std::string out(kAesKeyBytes, '\0');
  ORRERY_ASSERT(HMAC(EVP_sha256(), key.data(), int(key.size()), Unsigned(purpose), purpose.size(), Writable(out.data()),
                     nullptr) != nullptr,
                "OpenSSL has SHA-256");
  return out;
}

std::string KeyId(std::string_view key) { return DeriveKey(key, "id").substr(0, kKeyIdBytes); }

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;
enum class Wrapping : uint8_t { kUnwrap = 0, kWrap = 1 };

// RFC 3394. The result is empty if the wrapped keys were changed.
std::string WrapKeys(Wrapping direction, std::string_view store_key, std::string_view keys) {
  const CipherContext context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  const std::string key = DeriveKey(store_key, "wrap");
  std::string out(keys.size() + kAesBlockBytes, '\0');
  int size = 0;
  const bool ok =
      EVP_CipherInit_ex(context.get(), EVP_aes_256_wrap(), nullptr, Unsigned(key), nullptr, int(direction)) == 1 &&
      EVP_CipherUpdate(context.get(), Writable(out.data()), &size, Unsigned(keys), int(keys.size())) == 1;
  out.resize(ok ? size_t(size) : 0);
  return out;
}

}  // namespace

bool FileCipher::IsEncrypted(std::string_view start_of_file) { return start_of_file.starts_with(kEncryptedMagic); }

FileCipher FileCipher::Ephemeral() { return FileCipher(RandomKey()); }

void FileCipher::Apply(uint64_t offset, std::string_view in, char* out) const {
  static const EVP_CIPHER* const kCipher = EVP_CIPHER_fetch(nullptr, "AES-256-CTR", nullptr);
  constexpr size_t kStepBytes = size_t{1} << 30;
  uint8_t counter[kAesBlockBytes] = {};
  for (size_t i = 0; i < sizeof offset; ++i)
    counter[kAesBlockBytes - 1 - i] = uint8_t(offset / kAesBlockBytes >> 8 * i);
  const CipherContext context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  uint8_t skipped[kAesBlockBytes] = {};
  int size = 0;
  bool ok = EVP_EncryptInit_ex(context.get(), kCipher, nullptr, Unsigned(key_), counter) == 1 &&
            EVP_EncryptUpdate(context.get(), skipped, &size, skipped, int(offset % kAesBlockBytes)) == 1;
  for (size_t done = 0; ok && done < in.size(); done += kStepBytes) {
    const std::string_view step = in.substr(done, kStepBytes);
    ok = EVP_EncryptUpdate(context.get(), Writable(out + done), &size, Unsigned(step), int(step.size())) == 1;
  }
  ORRERY_ASSERT(ok, "OpenSSL has AES");
}

StatusOr<std::vector<std::string>> StoreKeys::Parse(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  std::vector<std::string> keys;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(absl::string_view(text.data(), text.size()), '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#') continue;
    std::string& key = keys.emplace_back();
    if (line.size() == 2 * kAesKeyBytes && std::all_of(line.begin(), line.end(), absl::ascii_isxdigit)) {
      key = absl::HexStringToBytes(line);
    } else if (!absl::Base64Unescape(line, &key) || key.size() != kAesKeyBytes) {
      return InvalidArgumentError("line " + std::to_string(number) + " is not a 256-bit key in hexadecimal or base64")
          .WithHint("Create one with: openssl rand -hex 32");
    }
  }
  if (keys.empty()) return InvalidArgumentError("there is no key").WithHint("Create one with: openssl rand -hex 32");
  return keys;
}

std::string StoreKeys::Fingerprint(std::string_view store_key) { return absl::BytesToHexString(KeyId(store_key)); }

std::string StoreKeys::fingerprint() const {
  const MutexLock lock(mutex_);
  return fingerprint_;
}

StatusOr<bool> StoreKeys::Use(FileSystem& files, const std::vector<std::string>& store_keys) {
  const std::string path = directory_ + "/" + std::string(kFileName);
  const std::string wanted = Fingerprint(store_keys.front());
  std::string keys;
  ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (exists && fingerprint().empty()) {
    ASSIGN_OR_RETURN(const std::string file, files.ReadFile(path));
    const size_t keys_at = kKeysMagic.size() + wanted.size();
    if (!file.starts_with(kKeysMagic) || file.size() <= keys_at) return DataLossError(path + " is corrupt");
    const std::string needed = file.substr(kKeysMagic.size(), wanted.size());
    const auto key = std::ranges::find(store_keys, needed, Fingerprint);
    if (key == store_keys.end()) {
      return Status(Code::kPermissionDenied, "wrong encryption key: the store in " + directory_ + " needs the key " +
                                                 needed + ", and was given " + wanted)
          .WithHint("To change the key, give the new one on the first line and the current one on the second.");
    }
    keys = WrapKeys(Wrapping::kUnwrap, *key, std::string_view(file).substr(keys_at));
    if (keys.empty()) return DataLossError(path + " is corrupt");
    const MutexLock lock(mutex_);
    fingerprint_ = needed;
    data_keys_ = keys;
  } else {
    const MutexLock lock(mutex_);
    keys = data_keys_;
  }
  if (fingerprint() == wanted) return false;
  keys += RandomKey();
  const std::string wrapped = WrapKeys(Wrapping::kWrap, store_keys.front(), keys);
  ORRERY_ASSERT(!wrapped.empty(), "OpenSSL has AES key wrap");
  RETURN_IF_ERROR(files.WriteFileAtomic(path, std::string(kKeysMagic) + wanted + wrapped));
  const MutexLock lock(mutex_);
  fingerprint_ = wanted;
  data_keys_ = std::move(keys);  // only now, so that no file needs a key that a crash would lose
  return true;
}

std::string StoreKeys::NewHeader() const {
  const MutexLock lock(mutex_);
  ORRERY_ASSERT(!data_keys_.empty(), "the keys are read before files are written");
  return std::string(kEncryptedMagic) + KeyId(data_keys_.substr(data_keys_.size() - kAesKeyBytes)) + RandomKey();
}

StatusOr<FileCipher> StoreKeys::CipherFor(std::string_view header) const {
  header = header.substr(0, FileCipher::kHeaderBytes);
  if (header.size() < FileCipher::kHeaderBytes || !FileCipher::IsEncrypted(header))
    return DataLossError("the file has no encryption header");
  const MutexLock lock(mutex_);
  for (size_t end = data_keys_.size(); end >= kAesKeyBytes; end -= kAesKeyBytes) {
    const std::string_view key = std::string_view(data_keys_).substr(end - kAesKeyBytes, kAesKeyBytes);
    if (KeyId(key) == header.substr(kEncryptedMagic.size(), kKeyIdBytes)) return FileCipher(DeriveKey(key, header));
  }
  return DataLossError("the file is encrypted with an unknown data key");
}

}  // namespace orrery::runtime
