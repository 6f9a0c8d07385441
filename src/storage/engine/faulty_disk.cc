#include "orrery/storage/engine/faulty_disk.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <utility>

#include "rocksdb/file_system.h"
#include "storage/engine/announced_reads.h"
#include "storage/engine/rocksdb_store.h"

namespace orrery::storage {
namespace {

// Concurrent writes take turns in slices, as in a device's queue.
class WriteThrottle {
 public:
  explicit WriteThrottle(DiskFaults& faults) : faults_(faults) {}

  void Pass(uint64_t bytes) {
    constexpr uint64_t kSliceBytes = 64 << 10;
    rocksdb::Env& clock = *rocksdb::Env::Default();
    for (uint64_t rate = 0; bytes > 0 && (rate = faults_.write_rate) != 0; bytes -= std::min(bytes, kSliceBytes)) {
      const uint64_t now = clock.NowNanos() / 1000, takes = std::min(bytes, kSliceBytes) * 1'000'000 / rate;
      uint64_t free_at = free_at_us_;
      while (!free_at_us_.compare_exchange_weak(free_at, std::max(free_at, now) + takes)) {
      }
      clock.SleepForMicroseconds(int(std::max(free_at, now) + takes - now));
    }
  }

 private:
  DiskFaults& faults_;
  std::atomic<uint64_t> free_at_us_{0};
};

template <class File, class Wrapper>
class SlowSyncFile : public Wrapper {
 public:
  SlowSyncFile(std::unique_ptr<File> file, DiskFaults& faults) : Wrapper(std::move(file)), faults_(faults) {}

  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    Delay();
    return Wrapper::Sync(options, debug);
  }
  rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    Delay();
    return Wrapper::Fsync(options, debug);
  }

 private:
  void Delay() {
    const uint64_t delay_ms = faults_.sync_delay_ms;
    if (delay_ms == 0) return;
    ++faults_.delayed_syncs;
    rocksdb::Env::Default()->SleepForMicroseconds(int(delay_ms * 1000));
  }

  DiskFaults& faults_;
};

class SlowAppendedFile final : public SlowSyncFile<rocksdb::FSWritableFile, rocksdb::FSWritableFileOwnerWrapper> {
 public:
  SlowAppendedFile(std::unique_ptr<FSWritableFile> file, DiskFaults& faults, WriteThrottle& throttle)
      : SlowSyncFile(std::move(file), faults), throttle_(throttle) {}
  using SlowSyncFile::Append;
  using SlowSyncFile::PositionedAppend;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    throttle_.Pass(data.size());
    return SlowSyncFile::Append(data, options, debug);
  }
  rocksdb::IOStatus PositionedAppend(const rocksdb::Slice& data, uint64_t offset, const rocksdb::IOOptions& options,
                                     rocksdb::IODebugContext* debug) override {
    throttle_.Pass(data.size());
    return SlowSyncFile::PositionedAppend(data, offset, options, debug);
  }

 private:
  WriteThrottle& throttle_;
};

class SlowOverwrittenFile final : public SlowSyncFile<rocksdb::FSRandomRWFile, rocksdb::FSRandomRWFileOwnerWrapper> {
 public:
  SlowOverwrittenFile(std::unique_ptr<FSRandomRWFile> file, DiskFaults& faults, WriteThrottle& throttle)
      : SlowSyncFile(std::move(file), faults), throttle_(throttle) {}
  rocksdb::IOStatus Write(uint64_t offset, const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                          rocksdb::IODebugContext* debug) override {
    throttle_.Pass(data.size());
    return SlowSyncFile::Write(offset, data, options, debug);
  }

 private:
  WriteThrottle& throttle_;
};

class FaultyDisk final : public rocksdb::FileSystemWrapper {
 public:
  explicit FaultyDisk(DiskFaults& faults) : FileSystemWrapper(MakeAnnouncingFileSystem()), faults_(faults) {}
  const char* Name() const override { return "OrreryFaultyDisk"; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return Wrap<SlowAppendedFile>(target()->NewWritableFile(name, options, file, debug), *file);
  }
  rocksdb::IOStatus NewRandomRWFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSRandomRWFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return Wrap<SlowOverwrittenFile>(target()->NewRandomRWFile(name, options, file, debug), *file);
  }
  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options, uint64_t* free_bytes,
                                 rocksdb::IODebugContext* debug) override {
    *free_bytes = faults_.free_bytes;
    return *free_bytes != 0 ? rocksdb::IOStatus::OK() : target()->GetFreeSpace(path, options, free_bytes, debug);
  }

 private:
  template <class Wrapper, class File>
  rocksdb::IOStatus Wrap(rocksdb::IOStatus opened, std::unique_ptr<File>& file) {
    if (opened.ok()) file = std::make_unique<Wrapper>(std::move(file), faults_, throttle_);
    return opened;
  }

  DiskFaults& faults_;
  WriteThrottle throttle_{faults_};
};

}  // namespace

StatusOr<DiskFaults*> MapDiskFaults(const std::string& file) {
  const int descriptor = open(file.c_str(), O_RDWR | O_CLOEXEC);
  if (descriptor < 0) return InvalidArgumentError("cannot open " + file);
  const bool fits = lseek(descriptor, 0, SEEK_END) == off_t(sizeof(DiskFaults));
  void* const mapped =
      fits ? mmap(nullptr, sizeof(DiskFaults), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0) : nullptr;
  close(descriptor);
  if (!fits || mapped == MAP_FAILED) return InvalidArgumentError(file + " is not a disk fault file");
  return static_cast<DiskFaults*>(mapped);
}

StatusOr<std::unique_ptr<Engine>> OpenStoreOnFaultyDisk(const std::string& path, const StoreOptions& options,
                                                        DiskFaults& faults) {
  // Like RocksDB's default environment, this one is never freed.
  rocksdb::Env* const env = rocksdb::NewCompositeEnv(std::make_shared<FaultyDisk>(faults)).release();
  ASSIGN_OR_RETURN(auto engine, OpenStoreIn(*env, path, options));
  return std::unique_ptr<Engine>(std::move(engine));
}

}  // namespace orrery::storage
