// Preloaded into a server, this library simulates a disk that answers any number of reads half a millisecond later,
// and a page cache that keeps only what was read ahead: on advice, or because a file is read sequentially.
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/uio.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <mutex>
#include <optional>
#include <thread>

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::microseconds kLatency{500};
constexpr off_t kReadAheadBytes = off_t{128} << 10;  // the kernel's default
constexpr size_t kFilesMax = 4096;

class PageCache {
 public:
  // When the byte at `at` is in memory, if it is there or on its way.
  std::optional<Clock::time_point> Find(int file, off_t at) {
    const std::lock_guard lock(mutex_);
    for (const Window& window : windows_) {
      if (window.file == file && window.begin <= at && at < window.end) return window.ready;
    }
    return std::nullopt;
  }
  void ReadAhead(int file, off_t at, off_t size) {
    const std::lock_guard lock(mutex_);
    windows_[next_++ % windows_.size()] = {file, at, at + size, Clock::now() + kLatency};
  }
  void SetRandom(int file, bool is_random) {
    const std::lock_guard lock(mutex_);
    files_[size_t(file) % kFilesMax].is_random = is_random;
  }
  // Notes a read, and returns whether the kernel would read ahead of it.
  bool IsSequential(int file, off_t at, off_t size) {
    const std::lock_guard lock(mutex_);
    File& state = files_[size_t(file) % kFilesMax];
    const bool follows = state.end == at && !state.is_random;
    state.end = at + size;
    return follows;
  }

 private:
  struct Window {
    int file = -1;
    off_t begin = 0;
    off_t end = 0;
    Clock::time_point ready;
  };
  struct File {
    off_t end = 0;  // of the last read
    bool is_random = false;
  };

  std::mutex mutex_;
  std::array<Window, 64> windows_;
  size_t next_ = 0;
  std::array<File, kFilesMax> files_;
};

PageCache cache;

template <class Result, class... Arguments>
Result CallLibc(const char* name, Arguments... arguments) {
  return reinterpret_cast<Result (*)(Arguments...)>(dlsym(RTLD_NEXT, name))(arguments...);
}

}  // namespace

ssize_t ReadAt(int file, void* to, size_t size, off_t at) asm("pread");
ssize_t ReadAt(int file, void* to, size_t size, off_t at) {
  const auto ready = cache.Find(file, at);
  if (cache.IsSequential(file, at, off_t(size)) && !ready) cache.ReadAhead(file, at, kReadAheadBytes);
  std::this_thread::sleep_until(ready.value_or(Clock::now() + kLatency));
  return CallLibc<ssize_t>("pread", file, to, size, at);
}

ssize_t ReadParts(int file, const iovec* parts, int count, off_t at, int flags) asm("preadv2");
ssize_t ReadParts(int file, const iovec* parts, int count, off_t at, int flags) {
  const auto ready = cache.Find(file, at);
  if ((flags & RWF_NOWAIT) != 0 && (!ready || *ready > Clock::now())) {
    errno = EAGAIN;
    return -1;
  }
  return preadv(file, parts, count, at);
}

int Advise(int file, off_t at, off_t size, int advice) asm("posix_fadvise");
int Advise(int file, off_t at, off_t size, int advice) {
  if (advice == POSIX_FADV_WILLNEED) cache.ReadAhead(file, at, size);
  if (advice == POSIX_FADV_RANDOM || advice == POSIX_FADV_NORMAL) cache.SetRandom(file, advice == POSIX_FADV_RANDOM);
  return 0;
}
