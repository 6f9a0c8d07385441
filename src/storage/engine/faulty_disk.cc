#include "orrery/storage/engine/faulty_disk.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <utility>

#include "rocksdb/file_system.h"
#include "storage/engine/rocksdb_store.h"

namespace orrery::storage {
namespace {

template <class File, class Wrapper>
class SlowSyncFile final : public Wrapper {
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

class FaultyDisk final : public rocksdb::FileSystemWrapper {
 public:
  explicit FaultyDisk(DiskFaults& faults) : FileSystemWrapper(rocksdb::FileSystem::Default()), faults_(faults) {}
  const char* Name() const override { return "OrreryFaultyDisk"; }

  rocksdb::IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return Wrap<rocksdb::FSWritableFileOwnerWrapper>(target()->NewWritableFile(name, options, file, debug), *file);
  }
  rocksdb::IOStatus NewRandomRWFile(const std::string& name, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSRandomRWFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    return Wrap<rocksdb::FSRandomRWFileOwnerWrapper>(target()->NewRandomRWFile(name, options, file, debug), *file);
  }
  rocksdb::IOStatus GetFreeSpace(const std::string& path, const rocksdb::IOOptions& options, uint64_t* free_bytes,
                                 rocksdb::IODebugContext* debug) override {
    *free_bytes = faults_.free_bytes;
    return *free_bytes != 0 ? rocksdb::IOStatus::OK() : target()->GetFreeSpace(path, options, free_bytes, debug);
  }

 private:
  template <class Wrapper, class File>
  rocksdb::IOStatus Wrap(rocksdb::IOStatus opened, std::unique_ptr<File>& file) {
    if (opened.ok()) file = std::make_unique<SlowSyncFile<File, Wrapper>>(std::move(file), faults_);
    return opened;
  }

  DiskFaults& faults_;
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
