#include "storage/engine/announced_reads.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/quota.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <optional>
#include <system_error>

#include "orrery/runtime/disk_waits.h"
#include "orrery/runtime/kernel_wait.h"
#include "storage/engine/rocksdb_errors.h"

namespace orrery::storage {
namespace {

// A compaction then fails without ending the node, and the replicas in the file are replaced (B58).
rocksdb::IOStatus AsCorruptionIfLost(const rocksdb::IOStatus& status) {
  return IsFileLost(status) ? rocksdb::IOStatus::Corruption("unreadable file", status.getState()) : status;
}

// The free space of a file system reflects project quotas, but not those of users and groups.
uint64_t BytesWithinQuotas(const std::string& directory) {
  constexpr uint64_t kQuotaBlockBytes = 1024;
  uint64_t left = UINT64_MAX;
  if (prctl(PR_GET_SECCOMP) != 0) return left;  // a filter such as systemd's would end the process for the query
  const int descriptor = open(directory.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return left;
  for (const auto& [kind, id] : {std::pair(USRQUOTA, geteuid()), std::pair(GRPQUOTA, getegid())}) {
    dqblk quota{};
    if (syscall(SYS_quotactl_fd, descriptor, QCMD(unsigned{Q_GETQUOTA}, kind), id, &quota) != 0) continue;  // none
    const uint64_t limit = kQuotaBlockBytes * (quota.dqb_bsoftlimit != 0 ? quota.dqb_bsoftlimit : quota.dqb_bhardlimit);
    if (limit != 0) left = std::min(left, limit - std::min<uint64_t>(limit, quota.dqb_curspace));
  }
  close(descriptor);
  return left;
}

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
    if (wait) runtime::NoteDiskWait();
    while (done < size) {
      const ssize_t bytes = pread(descriptor_, scratch + done, size - done, off_t(offset + done));
      if (bytes == 0) break;
      if (bytes > 0) done += size_t(bytes);
      else if (errno != EINTR)
        return AsCorruptionIfLost(rocksdb::IOStatus::IOError(name_, std::generic_category().message(errno)));
    }
    *result = rocksdb::Slice(scratch, done);
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus Prefetch(uint64_t offset, size_t size, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    posix_fadvise(descriptor_, off_t(offset), off_t(size), POSIX_FADV_WILLNEED);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    posix_fadvise(descriptor_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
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
    if (descriptor < 0)  // the file has another owner, or this fails too
      return AsCorruptionIfLost(target()->NewRandomAccessFile(name, options, file, debug));
    *file = std::make_unique<AnnouncingFile>(name, descriptor);
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options, uint64_t* free_bytes,
                                 rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->GetFreeSpace(path, options, free_bytes, debug);
    if (status.ok()) *free_bytes = std::min(*free_bytes, BytesWithinQuotas(path));
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> MakeAnnouncingFileSystem() { return std::make_shared<AnnouncingFileSystem>(); }

}  // namespace orrery::storage
