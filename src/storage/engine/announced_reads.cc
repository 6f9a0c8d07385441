#include "storage/engine/announced_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <optional>
#include <system_error>

#include "orrery/runtime/kernel_wait.h"

namespace orrery::storage {
namespace {

class AnnouncingFile final : public rocksdb::FSRandomAccessFile {
 public:
  AnnouncingFile(std::string name, int descriptor) : name_(std::move(name)), descriptor_(descriptor) {}
  ~AnnouncingFile() override { close(descriptor_); }
  AnnouncingFile(const AnnouncingFile&) = delete;
  AnnouncingFile& operator=(const AnnouncingFile&) = delete;

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions&, rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    size_t done = 0;
    std::optional<runtime::KernelWait> wait;
    if (can_probe_.load(std::memory_order_relaxed)) {
      const iovec buffer{scratch, size};
      const ssize_t cached = preadv2(descriptor_, &buffer, 1, off_t(offset), RWF_NOWAIT);
      done = size_t(std::max<ssize_t>(cached, 0));
      if (cached < 0 && errno == EOPNOTSUPP) can_probe_ = false;
      else if (done < size) wait.emplace();
    }
    while (done < size) {
      const ssize_t bytes = pread(descriptor_, scratch + done, size - done, off_t(offset + done));
      if (bytes == 0) break;
      if (bytes > 0) done += size_t(bytes);
      else if (errno != EINTR) return rocksdb::IOStatus::IOError(name_, std::generic_category().message(errno));
    }
    *result = rocksdb::Slice(scratch, done);
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus Prefetch(uint64_t offset, size_t size, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    (void)posix_fadvise(descriptor_, off_t(offset), off_t(size), POSIX_FADV_WILLNEED);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    (void)posix_fadvise(descriptor_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

 private:
  const std::string name_;
  const int descriptor_;
  mutable std::atomic<bool> can_probe_{true};
};

class AnnouncingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  AnnouncingFileSystem() : FileSystemWrapper(FileSystem::Default()) {}
  const char* Name() const override { return "OrreryAnnouncingFileSystem"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    const int descriptor = open(name.c_str(), O_RDONLY | O_CLOEXEC | O_NOATIME);
    if (descriptor < 0) return target()->NewRandomAccessFile(name, options, file, debug);  // not ours, or an error
    *file = std::make_unique<AnnouncingFile>(name, descriptor);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MakeAnnouncingFileSystem() { return std::make_shared<AnnouncingFileSystem>(); }

}  // namespace orrery::storage
