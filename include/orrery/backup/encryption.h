// Keyring: the keys made of one passphrase, and what is encrypted with them (docs/formats/backup.md). The salt stands
// in all that is written: so nobody has to agree on one, and nothing is lost with a file of keys. Thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/runtime/sync.h"

namespace orrery::backup {

inline constexpr size_t kSaltBytes = 16;
inline constexpr size_t kKeyCheckBytes = 8;
inline constexpr size_t kNonceBytes = 12;
inline constexpr size_t kTagBytes = 16;

std::string Sha256(std::string_view bytes);

// PermissionDenied for an object that is intact, but not encrypted the way its reader expects. It can be told apart
// from a refusal by the store.
Status PassphraseMismatch(std::string_view message);
bool IsPassphraseMismatch(const Status& status);

class Keyring {
 public:
  // Whether objects that are not encrypted may be read although there is a passphrase.
  enum class Unencrypted : uint8_t { kRefused, kAccepted };

  // An empty passphrase: nothing is encrypted. `salt`: random, for what this one writes, unless it reads something
  // before: then it goes on with the salt of that. A key takes a tenth of a second to make, and a place where each
  // writer had another salt would need as many keys as it has backups.
  Keyring(std::string_view passphrase, std::string_view salt, Unencrypted unencrypted = Unencrypted::kRefused)
      : passphrase_(passphrase), unencrypted_(unencrypted), salt_(salt) {}

  bool encrypts() const { return !passphrase_.empty(); }
  bool accepts_unencrypted() const { return !encrypts() || unencrypted_ == Unencrypted::kAccepted; }
  // Of the keys that this one writes with: tells whether a passphrase is the right one. Empty if nothing is encrypted.
  std::string KeyCheck();
  // Appends salt, check, nonce, the encrypted bytes and their tag to `out`, all of which the tag vouches for.
  void Seal(std::string_view plain, std::string& out);
  // `bytes`: what Seal has left in `out`; `at`: where it began. PermissionDenied if the passphrase is another one, or
  // missing; DataLoss if the bytes have changed.
  StatusOr<std::string> Open(std::string_view bytes, size_t at);

 private:
  struct Keys {
    std::string cipher;  // of AES-256-GCM
    std::string nonces;
    std::string check;
  };
  const Keys& KeysFor(std::string_view salt);
  void GoOnWith(std::string_view salt);
  std::string SaltToWriteWith();

  const std::string passphrase_;
  const Unencrypted unencrypted_;
  runtime::Mutex mutex_{"backup_keys"};
  std::string salt_ ABSL_GUARDED_BY(mutex_);
  bool has_settled_ ABSL_GUARDED_BY(mutex_) = false;                       // on that salt
  std::map<std::string, Keys, std::less<>> keys_ ABSL_GUARDED_BY(mutex_);  // by salt; never erased
};

}  // namespace orrery::backup
