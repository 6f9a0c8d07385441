#include "storage/engine/encrypted_files.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/storage/engine/rocksdb_engine.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {
namespace {

using rocksdb::FileOptions;
using rocksdb::FSRandomAccessFile;
using rocksdb::FSSequentialFile;
using rocksdb::FSWritableFile;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;
using runtime::FileCipher;

constexpr uint64_t kCipherHeader = FileCipher::kHeaderBytes;
constexpr size_t kCipherStepBytes = size_t{1} << 20;

void DecryptInto(const FileCipher& cipher, uint64_t offset, Slice& bytes, char* scratch) {
  cipher.Apply(offset, bytes.ToStringView(), scratch);
  bytes = Slice(scratch, bytes.size());
}

class DecryptingStream final : public FSSequentialFile {
 public:
  // Without a cipher the file is empty.
  DecryptingStream(std::unique_ptr<FSSequentialFile> file, std::optional<FileCipher> cipher)
      : file_(std::move(file)), cipher_(std::move(cipher)) {}

  IOStatus Read(size_t size, const IOOptions& options, Slice* result, char* scratch, IODebugContext* debug) override {
    result->clear();
    if (!cipher_) return IOStatus::OK();
    IOStatus status = file_->Read(size, options, result, scratch, debug);
    DecryptInto(*cipher_, offset_, *result, scratch);
    offset_ += result->size();
    return status;
  }
  IOStatus Skip(uint64_t size) override {
    offset_ += size;
    return file_->Skip(size);
  }

 private:
  const std::unique_ptr<FSSequentialFile> file_;
  const std::optional<FileCipher> cipher_;
  uint64_t offset_ = 0;
};

class DecryptingFile final : public FSRandomAccessFile {
 public:
  DecryptingFile(std::unique_ptr<FSRandomAccessFile> file, FileCipher cipher)
      : file_(std::move(file)), cipher_(std::move(cipher)) {}

  IOStatus Read(uint64_t offset, size_t size, const IOOptions& options, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    IOStatus status = file_->Read(kCipherHeader + offset, size, options, result, scratch, debug);
    if (status.ok()) DecryptInto(cipher_, offset, *result, scratch);
    return status;
  }
  IOStatus Prefetch(uint64_t offset, size_t size, const IOOptions& options, IODebugContext* debug) override {
    return file_->Prefetch(kCipherHeader + offset, size, options, debug);
  }
  void Hint(AccessPattern pattern) override { file_->Hint(pattern); }

 private:
  const std::unique_ptr<FSRandomAccessFile> file_;
  const FileCipher cipher_;
};

// It has no cipher when it was reopened or truncated, or a write has failed: an append might reuse the key stream.
class EncryptingFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  EncryptingFile(std::unique_ptr<FSWritableFile> file, std::optional<FileCipher> cipher)
      : FSWritableFileOwnerWrapper(std::move(file)), cipher_(std::move(cipher)) {}

  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    if (!cipher_) return refusal_;
    for (size_t done = 0; done < data.size(); done += kCipherStepBytes) {
      const std::string_view step = data.ToStringView().substr(done, kCipherStepBytes);
      if (buffer_.size() < step.size()) buffer_.resize(step.size());
      cipher_->Apply(offset_, step, buffer_.data());
      offset_ += step.size();
      if (IOStatus status = target()->Append({buffer_.data(), step.size()}, options, debug); !status.ok()) {
        cipher_.reset();
        return refusal_ = status;
      }
    }
    return IOStatus::OK();
  }
  IOStatus Append(const Slice& data, const IOOptions& options, const rocksdb::DataVerificationInfo&,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }
  IOStatus PositionedAppend(const Slice&, uint64_t, const IOOptions&, IODebugContext*) override { return refusal_; }
  IOStatus PositionedAppend(const Slice&, uint64_t, const IOOptions&, const rocksdb::DataVerificationInfo&,
                            IODebugContext*) override {
    return refusal_;
  }
  IOStatus Truncate(uint64_t size, const IOOptions& options, IODebugContext* debug) override {
    cipher_.reset();
    return target()->Truncate(size == 0 ? 0 : kCipherHeader + size, options, debug);
  }
  uint64_t GetFileSize(const IOOptions& options, IODebugContext* debug) override {
    return std::max(target()->GetFileSize(options, debug), kCipherHeader) - kCipherHeader;
  }

 private:
  std::optional<FileCipher> cipher_;
  IOStatus refusal_ = IOStatus::NotSupported("an encrypted file is written only once");
  uint64_t offset_ = 0;
  std::string buffer_;
};

class SilentLogger final : public rocksdb::Logger {
 public:
  using Logger::Logv;
  void Logv(const char*, va_list) override {}
  size_t GetLogFileSize() const override { return 0; }

 private:
  rocksdb::Status CloseImpl() override { return {}; }
};

class EncryptedFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  EncryptedFileSystem(const std::shared_ptr<FileSystem>& base, std::shared_ptr<const runtime::StoreKeys> keys)
      : FileSystemWrapper(base), keys_(std::move(keys)) {}
  const char* Name() const override { return "OrreryEncryptedFileSystem"; }

  IOStatus NewSequentialFile(const std::string& name, const FileOptions& options,
                             std::unique_ptr<FSSequentialFile>* file, IODebugContext* debug) override {
    char scratch[kCipherHeader];
    Slice header;
    IOStatus status = target()->NewSequentialFile(name, options, file, debug);
    if (status.ok()) status = (*file)->Read(kCipherHeader, options.io_options, &header, scratch, debug);
    std::optional<FileCipher> cipher;
    if (status.ok() && header.size() == kCipherHeader) status = FindCipher(name, header, cipher);
    if (status.ok()) *file = std::make_unique<DecryptingStream>(std::move(*file), std::move(cipher));
    return status;
  }

  IOStatus NewRandomAccessFile(const std::string& name, const FileOptions& options,
                               std::unique_ptr<FSRandomAccessFile>* file, IODebugContext* debug) override {
    char scratch[kCipherHeader];
    Slice header;
    IOStatus status = target()->NewRandomAccessFile(name, options, file, debug);
    if (status.ok()) status = (*file)->Read(0, kCipherHeader, options.io_options, &header, scratch, debug);
    std::optional<FileCipher> cipher;
    if (status.ok()) status = FindCipher(name, header, cipher);
    if (status.ok()) *file = std::make_unique<DecryptingFile>(std::move(*file), std::move(*cipher));
    return status;
  }

  IOStatus NewWritableFile(const std::string& name, const FileOptions& options, std::unique_ptr<FSWritableFile>* file,
                           IODebugContext* debug) override {
    const std::string header = keys_->NewHeader();
    std::optional<FileCipher> cipher;
    IOStatus status = FindCipher(name, header, cipher);
    if (status.ok()) status = target()->NewWritableFile(name, options, file, debug);
    if (status.ok()) status = (*file)->Append(header, options.io_options, debug);
    if (status.ok()) *file = std::make_unique<EncryptingFile>(std::move(*file), std::move(cipher));
    return status;
  }

  // RocksDB reopens a file only to sync or truncate it.
  IOStatus ReopenWritableFile(const std::string& name, const FileOptions& options,
                              std::unique_ptr<FSWritableFile>* file, IODebugContext* debug) override {
    IOStatus status = target()->ReopenWritableFile(name, options, file, debug);
    if (status.ok()) *file = std::make_unique<EncryptingFile>(std::move(*file), std::nullopt);
    return status;
  }
  IOStatus ReuseWritableFile(const std::string&, const std::string&, const FileOptions&,
                             std::unique_ptr<FSWritableFile>*, IODebugContext*) override {
    return IOStatus::NotSupported("reusing an encrypted file");
  }
  IOStatus NewRandomRWFile(const std::string&, const FileOptions&, std::unique_ptr<rocksdb::FSRandomRWFile>*,
                           IODebugContext*) override {
    return IOStatus::NotSupported("overwriting an encrypted file");
  }

  IOStatus GetFileSize(const std::string& name, const IOOptions& options, uint64_t* size,
                       IODebugContext* debug) override {
    IOStatus status = target()->GetFileSize(name, options, size, debug);
    if (status.ok()) *size -= std::min(*size, kCipherHeader);
    return status;
  }
  IOStatus GetChildrenFileAttributes(const std::string& directory, const IOOptions& options,
                                     std::vector<rocksdb::FileAttributes>* files, IODebugContext* debug) override {
    IOStatus status = target()->GetChildrenFileAttributes(directory, options, files, debug);
    for (rocksdb::FileAttributes& file : *files) file.size_bytes -= std::min(file.size_bytes, kCipherHeader);
    return status;
  }

  // RocksDB's informational log quotes keys.
  IOStatus NewLogger(const std::string&, const IOOptions&, std::shared_ptr<rocksdb::Logger>* logger,
                     IODebugContext*) override {
    *logger = std::make_shared<SilentLogger>();
    return IOStatus::OK();
  }

 private:
  IOStatus FindCipher(const std::string& name, const Slice& header, std::optional<FileCipher>& cipher) const {
    auto found = keys_->CipherFor(header.ToStringView());
    if (!found.ok()) return IOStatus::Corruption(name, std::string(found.status().message()));
    cipher = std::move(*found);
    return IOStatus::OK();
  }

  const std::shared_ptr<const runtime::StoreKeys> keys_;
};

constexpr std::string_view kUnfinishedSuffix = ".encrypting";

// This runs at every start, so a file on a bad sector is left to its reader, which repairs or discards it (B58).
IOStatus EncryptFile(EncryptedFileSystem& files, const std::string& name, const std::function<void()>& on_begin) {
  std::unique_ptr<FSSequentialFile> in;
  std::string buffer(kCipherHeader, '\0');
  Slice bytes;
  IOStatus status = files.target()->NewSequentialFile(name, {}, &in, nullptr);
  if (status.ok()) status = in->Read(buffer.size(), {}, &bytes, buffer.data(), nullptr);
  if (IsFileLost(status)) return IOStatus::OK();
  if (!status.ok() || bytes.empty() || FileCipher::IsEncrypted(bytes.ToStringView())) return status;
  on_begin();
  const std::string copy = name + std::string(kUnfinishedSuffix);
  std::unique_ptr<FSWritableFile> out;
  status = files.NewWritableFile(copy, {}, &out, nullptr);
  while (status.ok() && !bytes.empty()) {
    status = out->Append(bytes, {}, nullptr);
    buffer.resize(kCipherStepBytes);
    if (status.ok()) status = in->Read(buffer.size(), {}, &bytes, buffer.data(), nullptr);
  }
  if (status.ok()) status = out->Fsync({}, nullptr);
  if (status.ok()) status = out->Close({}, nullptr);
  return status.ok() ? files.RenameFile(copy, name, {}, nullptr) : status;
}

IOStatus EncryptDirectory(EncryptedFileSystem& files, const std::string& path, const EncryptionProgress& progress) {
  std::vector<std::string> names;
  IOStatus status = files.GetChildren(path, {}, &names, nullptr);
  std::ranges::sort(names, std::greater());  // an unfinished copy is removed before its original is copied again
  for (size_t i = 0; status.ok() && i < names.size(); ++i) {
    const std::string name = path + "/" + names[i];
    bool is_directory = false;
    status = files.IsDirectory(name, {}, &is_directory, nullptr);
    if (!status.ok() && !IsFileLost(status)) break;
    if (is_directory) status = EncryptDirectory(files, name, progress);
    else if (names[i].starts_with("LOG") || name.ends_with(kUnfinishedSuffix))
      status = files.DeleteFile(name, {}, nullptr);
    else status = EncryptFile(files, name, [&] { progress(i, names.size()); });
  }
  return status;
}

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MakeEncryptedFileSystem(std::shared_ptr<rocksdb::FileSystem> base,
                                                             std::shared_ptr<const runtime::StoreKeys> keys) {
  return keys ? std::make_shared<EncryptedFileSystem>(base, std::move(keys)) : std::move(base);
}

// Neither a lost rename nor a log's trailing zeros matter: the next start repeats the one, and TrimLogs cuts the other.
Status EncryptFiles(const std::string& path, std::shared_ptr<const runtime::StoreKeys> keys,
                    const EncryptionProgress& progress) {
  EncryptedFileSystem files(rocksdb::FileSystem::Default(), std::move(keys));
  const IOStatus status = EncryptDirectory(files, path, progress);
  return status.ok() ? OkStatus() : Status(Code::kInternal, "58030", "encrypting " + path + ": " + status.ToString());
}

}  // namespace orrery::storage
