// Preloaded into a node, this library simulates a failing disk. A regular file whose mode has the sticky bit cannot be
// read, and one that others may execute but its owner may not cannot be opened. Both fail with EIO.
//
// A directory with a file named "quota" has a user quota, of which that file's size is left.
#include <dlfcn.h>
#include <sys/quota.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <cerrno>
#include <cstdint>
#include <cstdio>

namespace {

bool FailsIf(bool is_bad) {
  if (is_bad) errno = EIO;
  return is_bad;
}
bool CannotRead(int descriptor) {
  struct stat file {};
  return FailsIf(fstat(descriptor, &file) == 0 && S_ISREG(file.st_mode) && (file.st_mode & S_ISVTX) != 0);
}
bool CannotOpen(const char* path) {
  struct stat file {};
  return FailsIf(stat(path, &file) == 0 && S_ISREG(file.st_mode) && (file.st_mode & (S_IXOTH | S_IXUSR)) == S_IXOTH);
}

template <class Result, class... Arguments>
Result CallLibc(const char* name, Arguments... arguments) {
  return reinterpret_cast<Result (*)(Arguments...)>(dlsym(RTLD_NEXT, name))(arguments...);
}

}  // namespace

int Open(const char* path, int flags, int mode) asm("open");
int Open(const char* path, int flags, int mode) {
  return CannotOpen(path) ? -1 : CallLibc<int>("open", path, flags, mode);
}

ssize_t Read(int file, void* to, size_t size) asm("read");
ssize_t Read(int file, void* to, size_t size) {
  return CannotRead(file) ? -1 : CallLibc<ssize_t>("read", file, to, size);
}

ssize_t ReadAt(int file, void* to, size_t size, off_t at) asm("pread");
ssize_t ReadAt(int file, void* to, size_t size, off_t at) {
  return CannotRead(file) ? -1 : CallLibc<ssize_t>("pread", file, to, size, at);
}

ssize_t ReadParts(int file, void* parts, int count, off_t at, int flags) asm("preadv2");
ssize_t ReadParts(int file, void* parts, int count, off_t at, int flags) {
  return CannotRead(file) ? -1 : CallLibc<ssize_t>("preadv2", file, parts, count, at, flags);
}

size_t ReadStream(void* to, size_t size, size_t count, FILE* file) asm("fread_unlocked");
size_t ReadStream(void* to, size_t size, size_t count, FILE* file) {
  return CannotRead(fileno(file)) ? 0 : fread(to, size, count, file);
}

int64_t SystemCall(int64_t number, int64_t a, int64_t b, int64_t c, void* d, int64_t e, int64_t f) asm("syscall");
int64_t SystemCall(int64_t number, int64_t a, int64_t b, int64_t c, void* d, int64_t e, int64_t f) {
  struct stat quota {};
  if (number != SYS_quotactl_fd || fstatat(int(a), "quota", &quota, 0) != 0)
    return CallLibc<int64_t>("syscall", number, a, b, c, d, e, f);
  *static_cast<dqblk*>(d) = {.dqb_bhardlimit = 1 + uint64_t(quota.st_size) / 1024, .dqb_curspace = 1024};
  return 0;
}
