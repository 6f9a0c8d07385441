#include "orrery/runtime/threads_runtime.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/runtime/relay.h"
#include "orrery/runtime/store_keys.h"
#include "runtime/object_location.h"
#include "runtime/seeded_random.h"
#include "runtime/threads/objects/folder_store.h"
#include "runtime/threads/objects/http_client.h"
#include "runtime/threads/objects/s3_credential_cache.h"
#include "runtime/threads/objects/s3_credential_sources.h"
#include "runtime/threads/objects/s3_store.h"
#include "runtime/threads/posix_file_system.h"
#include "runtime/threads/rpc/grpc_transport.h"
#include "runtime/threads/scheduler.h"
#include "runtime/threads/socket_network.h"

namespace orrery::runtime {
namespace {

int64_t ReadClockNs(clockid_t id) {
  timespec now;
  clock_gettime(id, &now);
  return int64_t(now.tv_sec) * 1'000'000'000 + now.tv_nsec;
}

class SystemClock final : public Clock {
 public:
  explicit SystemClock(const std::string& offset_file) {
    if (offset_file.empty()) return;
    const int file = open(offset_file.c_str(), O_RDONLY | O_CLOEXEC);
    ORRERY_ASSERT(file >= 0, "the file of the clock's offset can be read");
    void* const mapped = mmap(nullptr, sizeof(int64_t), PROT_READ, MAP_SHARED, file, 0);
    ORRERY_ASSERT(mapped != MAP_FAILED, "the file of the clock's offset can be mapped");
    close(file);
    offset_ns_ = static_cast<const std::atomic<int64_t>*>(mapped);  // as long as the process lives
  }
  // CLOCK_MONOTONIC stands still while the machine is suspended, which would prolong leases (T27).
  MonoTime MonoNow() const override { return {ReadClockNs(CLOCK_BOOTTIME)}; }
  int64_t WallNowNs() const override {
    return ReadClockNs(CLOCK_REALTIME) + (offset_ns_ ? offset_ns_->load(std::memory_order_relaxed) : 0);
  }

 private:
  const std::atomic<int64_t>* offset_ns_ = nullptr;
};

uint64_t SystemSeed() {
  uint64_t seed = 0;
  const ssize_t n = getrandom(&seed, sizeof seed, 0);
  ORRERY_ASSERT(n == ssize_t(sizeof seed), "the system gives random bytes");
  return seed;
}

// What nobody can foresee: secrets are made of it. Streams of components need not be secret.
class SystemRandom final : public Random {
 public:
  explicit SystemRandom(std::optional<uint64_t> seed) : is_seeded_(seed.has_value()), streams_(seed ? *seed : SystemSeed()) {}
  uint64_t Next() override { return is_seeded_ ? streams_.Next() : SystemSeed(); }
  std::unique_ptr<Random> Fork(std::string_view label) override { return streams_.Fork(label); }

 private:
  const bool is_seeded_;  // a test's
  SeededRandom streams_;
};

class ThreadsRuntimeImpl final : public ThreadsRuntime {
 public:
  explicit ThreadsRuntimeImpl(const ThreadsRuntimeOptions& options)
      : clock_(options.wall_offset_file),
        random_(options.random_seed),
        encrypting_(options.store_keys ? NewEncryptingFiles(file_system_, options.store_keys) : nullptr),
        network_(std::static_pointer_cast<CertificateFolder>(options.certificates)),
        http_client_(FindHttpSettings({.variables = options.s3_environment}, file_system_)),
        s3_variables_(options.s3_environment),
        s3_keys_{options.s3_access_key, options.s3_secret_key, options.s3_session_token},
        s3_sources_({.variables = options.s3_environment, .instance_metadata = options.s3_instance_metadata},
                    file_system_, http_client_),
        s3_credentials_([this](const Context& context) { return s3_sources_.Fetch(context); }),
        scheduler_(options.stack_bytes, options.idle_threads_max),
        compression_(options.compression),
        transport_(NewGrpcTransport(*this, options)) {
    if (compression_) transport_ = compression_->Wrap(std::move(transport_));
    relaying_ = NewRelayingTransport(*transport_, clock_);
    ORRERY_ASSERT(ProcessMode() == Mode::kThreads, "ThreadsRuntime: not in a simulation's process");
  }
  ~ThreadsRuntimeImpl() override { transport_->Stop(); }

  Clock& clock() override { return clock_; }
  Random& random() override { return random_; }
  Scheduler& scheduler() override { return scheduler_; }
  FileSystem& file_system() override { return encrypting_ ? *encrypting_ : file_system_; }
  Transport& transport() override { return *relaying_; }
  Network& network() override { return network_; }
  ProbeRegistry& probes() override { return probes_; }

  StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreAddress& address) override {
    const S3Defaults defaults = FindS3Defaults(s3_variables_, file_system_);
    ASSIGN_OR_RETURN(ObjectLocation location, ParseObjectAddress(address.url, defaults));
    if (auto* const folder = std::get_if<FolderLocation>(&location)) return NewFolderStore(std::move(*folder));
    S3Credentials credentials{address.access_key, address.secret_key, address.session_token};
    if (address.access_key.empty() && address.secret_key.empty()) credentials = s3_keys_;
    if (credentials.access_key.empty() && credentials.secret_key.empty()) {
      ASSIGN_OR_RETURN(const bool has_source, s3_sources_.HasAny());
      if (has_source) return OpenS3Store(http_client_, std::get<BucketLocation>(std::move(location)), s3_credentials_);
    }
    return OpenS3Store(http_client_, std::get<BucketLocation>(std::move(location)), std::move(credentials));
  }

 private:
  SystemClock clock_;
  SystemRandom random_;
  ProbeRegistry probes_;
  PosixFileSystem file_system_;
  const std::unique_ptr<FileSystem> encrypting_;
  SocketNetwork network_;
  HttpClient http_client_;  // one for all stores, so that connections are used again
  const std::vector<std::string> s3_variables_;
  const S3Credentials s3_keys_;
  const S3CredentialSources s3_sources_;
  S3CredentialCache s3_credentials_;
  ThreadsScheduler scheduler_;
  const std::shared_ptr<WireCompression> compression_;
  std::unique_ptr<Transport> relaying_;
  std::unique_ptr<Transport> transport_;  // last: its tasks end before the scheduler
};

}  // namespace

std::unique_ptr<ThreadsRuntime> ThreadsRuntime::Create(ThreadsRuntimeOptions options) {
  return std::make_unique<ThreadsRuntimeImpl>(options);
}

static std::atomic<size_t> given_processor_count{0};

void SetProcessorCount(size_t count) { given_processor_count = count; }

size_t ProcessorCount() {
  if (const size_t given = given_processor_count; given > 0) return given;
  cpu_set_t set;
  return sched_getaffinity(0, sizeof set, &set) == 0 ? size_t(std::max(1, CPU_COUNT(&set))) : 1;
}

}  // namespace orrery::runtime
