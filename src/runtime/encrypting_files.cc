#include <optional>
#include <utility>

#include "orrery/runtime/disposable_files.h"
#include "orrery/runtime/store_keys.h"

namespace orrery::runtime {
namespace {

std::string Crypted(const FileCipher& cipher, uint64_t offset, std::string_view bytes) {
  std::string out(bytes.size(), '\0');
  cipher.Apply(offset, bytes, out.data());
  return out;
}

class EncryptingFiles final : public FileSystem, public DisposableFiles {
 public:
  EncryptingFiles(FileSystem& base, std::shared_ptr<const StoreKeys> keys) : base_(base), keys_(std::move(keys)) {}

  StatusOr<std::string> ReadFile(std::string_view path) override {
    ASSIGN_OR_RETURN(std::string bytes, base_.ReadFile(path));
    if (!Covers(path) || !FileCipher::IsEncrypted(bytes)) return bytes;
    ASSIGN_OR_RETURN(const FileCipher cipher, keys_->CipherFor(bytes));
    return Crypted(cipher, 0, std::string_view(bytes).substr(FileCipher::kHeaderBytes));
  }

  Status WriteFileAtomic(std::string_view path, std::string_view contents) override {
    if (!Covers(path)) return base_.WriteFileAtomic(path, contents);
    const std::string header = keys_->NewHeader();
    ASSIGN_OR_RETURN(const FileCipher cipher, keys_->CipherFor(header));
    ExchangeTail(path, std::nullopt);
    RETURN_IF_ERROR(base_.WriteFileAtomic(path, header + Crypted(cipher, 0, contents)));
    ExchangeTail(path, Tail{cipher, contents.size()});
    return OkStatus();
  }

  // Only an append is certain to get an unused key stream. Any other write replaces the file.
  Status WriteAtSync(std::string_view path, uint64_t offset, std::string_view bytes) override {
    if (!Covers(path)) return base_.WriteAtSync(path, offset, bytes);
    if (const auto tail = ExchangeTail(path, std::nullopt); tail && tail->offset == offset) {
      RETURN_IF_ERROR(base_.WriteAtSync(path, FileCipher::kHeaderBytes + offset, Crypted(tail->cipher, offset, bytes)));
      ExchangeTail(path, Tail{tail->cipher, offset + bytes.size()});
      return OkStatus();
    }
    StatusOr<std::string> contents = ReadFile(path);
    if (contents.status().code() == Code::kNotFound) contents = std::string();
    RETURN_IF_ERROR(contents.status());
    if (contents->size() < offset) contents->resize(offset);
    return WriteFileAtomic(path, contents->replace(offset, bytes.size(), bytes));
  }

  Status Remove(std::string_view path) override {
    ExchangeTail(path, std::nullopt);
    return base_.Remove(path);
  }
  StatusOr<std::unique_ptr<TemporaryFile>> CreateTemporary(std::string_view directory) override {
    return base_.CreateTemporary(directory);  // these are always encrypted
  }
  Status CreateFolder(std::string_view path) override { return base_.CreateFolder(path); }
  StatusOr<std::vector<std::string>> List(std::string_view path) override { return base_.List(path); }
  StatusOr<bool> Exists(std::string_view path) override { return base_.Exists(path); }
  StatusOr<std::unique_ptr<FileLock>> Lock(std::string_view path) override { return base_.Lock(path); }

  Status WriteUnsynced(std::string_view path, std::string_view contents) override {
    const std::string header = keys_->NewHeader();
    ASSIGN_OR_RETURN(const FileCipher cipher, keys_->CipherFor(header));
    return WriteDisposable(base_, path, header + Crypted(cipher, 0, contents));
  }
  Status ReadPart(std::string_view path, uint64_t offset, std::span<char> out) override {
    std::string header(FileCipher::kHeaderBytes, '\0');
    RETURN_IF_ERROR(ReadDisposable(base_, path, 0, header));
    ASSIGN_OR_RETURN(const FileCipher cipher, keys_->CipherFor(header));
    RETURN_IF_ERROR(ReadDisposable(base_, path, header.size() + offset, out));
    cipher.Apply(offset, {out.data(), out.size()}, out.data());
    return OkStatus();
  }
  Status RemoveUnsynced(std::string_view path) override { return RemoveDisposable(base_, path); }

 private:
  struct Tail {
    FileCipher cipher;
    uint64_t offset;
  };

  bool Covers(std::string_view path) const { return path == events_ || path.starts_with(metrics_); }
  std::optional<Tail> ExchangeTail(std::string_view path, std::optional<Tail> tail) {
    const MutexLock lock(mutex_);
    return path == events_ ? std::exchange(events_tail_, std::move(tail)) : std::nullopt;
  }

  FileSystem& base_;
  const std::shared_ptr<const StoreKeys> keys_;
  const std::string events_ = keys_->directory() + "/events";
  const std::string metrics_ = keys_->directory() + "/metrics/";

  Mutex mutex_{"encrypting_files"};
  std::optional<Tail> events_tail_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<FileSystem> NewEncryptingFiles(FileSystem& base, std::shared_ptr<const StoreKeys> keys) {
  return std::make_unique<EncryptingFiles>(base, std::move(keys));
}

}  // namespace orrery::runtime
