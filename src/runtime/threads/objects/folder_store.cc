#include "runtime/threads/objects/folder_store.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/runtime/kernel_wait.h"
#include "orrery/runtime/runtime.h"
#include "runtime/threads/fd.h"
#include "runtime/threads/posix_file_system.h"

namespace orrery::runtime {
namespace {

namespace fs = std::filesystem;

constexpr size_t kFolderPageMax = 1000;
constexpr int kPublishAttemptsMax = 10;
constexpr auto kLeftoverAge = std::chrono::hours(24);

// Whether a folder, whose name ends with a slash, may have objects that are asked for.
bool MayHave(std::string_view folder, std::string_view prefix, std::string_view after) {
  const bool has_prefix = folder.starts_with(prefix) || prefix.starts_with(folder);
  return has_prefix && (folder > after || after.starts_with(folder));
}

// It was deleted meanwhile, or is no regular file. Any other error must not hide an object from a listing.
bool IsNoObject(const std::error_code& error) {
  return error == std::errc::no_such_file_or_directory || error == std::errc::not_a_directory ||
         error == std::errc::is_a_directory || error == std::errc::not_supported;
}

class FolderStore final : public ObjectStore {
 public:
  explicit FolderStore(FolderLocation location) : folder_(std::move(location.folder)) {}

  Status Put(const Context& context, std::string_view name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    RETURN_IF_ERROR(context.Check());
    Random& random = context.runtime().random();
    const std::array<uint64_t, 2> unique = {random.Next(), random.Next()};
    const KernelWait sleeps;
    const std::string partial_folder = folder_ + "/.partial";
    const std::string partial =
        partial_folder + "/" + HexEncode({reinterpret_cast<const char*>(unique.data()), sizeof unique});
    RETURN_IF_ERROR(files_.CreateFolder(partial_folder));
    Status status = files_.WriteAtSync(partial, 0, bytes);
    if (status.ok()) {
      RemoveLeftovers(partial_folder, partial);
      status = Publish(partial, PathOf(name));
    }
    if (!status.ok()) std::remove(partial.c_str());
    return status;
  }

  StatusOr<std::string> Get(const Context& context, std::string_view name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    RETURN_IF_ERROR(context.Check());
    const KernelWait sleeps;
    return files_.ReadFile(PathOf(name));
  }

  StatusOr<ObjectPage> List(const Context& context, std::string_view prefix, std::string_view after) override {
    const KernelWait sleeps;
    ObjectPage page;
    std::vector<std::string> rest = {""};  // the next one is the last; folders end with a slash
    while (!rest.empty()) {
      std::string name = std::move(rest.back());
      rest.pop_back();
      if (name.empty() || name.ends_with('/')) {
        RETURN_IF_ERROR(context.Check());
        RETURN_IF_ERROR(Enter(name, prefix, after, rest));
        continue;
      }
      std::error_code error;
      const uint64_t bytes = fs::file_size(PathOf(name), error);
      if (IsNoObject(error)) continue;
      if (error) return ErrnoError(error.value(), "listing", PathOf(name));
      if (page.objects.size() == kFolderPageMax) {
        page.is_last = false;
        break;
      }
      page.objects.push_back({std::move(name), bytes});
    }
    return page;
  }

  Status Delete(const Context& context, std::string_view name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    RETURN_IF_ERROR(context.Check());
    const KernelWait sleeps;
    const std::string path = PathOf(name);
    if (::unlink(path.c_str()) != 0) {
      return errno == ENOENT || errno == ENOTDIR ? OkStatus() : ErrnoError(errno, "removing", path);
    }
    std::string folder = ParentOf(path);
    RETURN_IF_ERROR(SyncNames(folder));
    // Folders without objects are none of a store's.
    while (folder.size() > folder_.size() && ::rmdir(folder.c_str()) == 0) folder = ParentOf(folder);
    return OkStatus();
  }

  std::string name() const override { return StoreName(FolderLocation{folder_}); }

 private:
  std::string PathOf(std::string_view name) const { return folder_ + "/" + std::string(name); }

  // Whoever has removed the folder meanwhile found it empty.
  static Status SyncNames(const std::string& folder) {
    const Status status = SyncFolder(folder);
    return status.code() == Code::kNotFound ? OkStatus() : status;
  }

  // Gives a whole file its name.
  Status Publish(const std::string& partial, const std::string& path) {
    const std::string folder = ParentOf(path);
    for (int attempt = 1;; ++attempt) {
      Status status = files_.CreateFolder(folder);
      if (status.ok() && ::rename(partial.c_str(), path.c_str()) != 0) status = ErrnoError(errno, "renaming to", path);
      if (status.ok()) return SyncNames(folder);
      // Somebody has deleted the last other object of the folder, and the folder with it.
      if (status.code() != Code::kNotFound || attempt == kPublishAttemptsMax) return status;
    }
  }

  // What writers left that ended too early. Ages are told by the folder's own clock, which may be another machine's.
  static void RemoveLeftovers(const std::string& partial_folder, const std::string& newest) {
    std::error_code error;
    const auto now = fs::last_write_time(newest, error);
    if (error) return;
    for (fs::directory_iterator entry(partial_folder, error), end; !error && entry != end; entry.increment(error)) {
      std::error_code gone;
      const auto written = entry->last_write_time(gone);
      if (!gone && now - written > kLeftoverAge) fs::remove(entry->path(), gone);
    }
  }

  // Adds what is in a folder, in reverse order. A folder counts with its slash: so the names come in the order of their
  // bytes, as S3 has it.
  Status Enter(const std::string& folder, std::string_view prefix, std::string_view after,
               std::vector<std::string>& rest) const {
    const auto before = std::ptrdiff_t(rest.size());
    std::error_code error;
    const std::string path = PathOf(folder);
    for (fs::directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
      std::string name = folder + entry->path().filename().string();
      if (!CheckObjectName(name).ok()) continue;  // what is being written, and what others keep there
      std::error_code unknown;
      const bool is_folder = entry->is_directory(unknown);
      if (unknown && !IsNoObject(unknown) && MayHave(name + '/', prefix, after))
        return ErrnoError(unknown.value(), "listing", PathOf(name));
      if (is_folder) name += '/';
      if (is_folder ? MayHave(name, prefix, after) : name.starts_with(prefix) && name > after) {
        rest.push_back(std::move(name));
      }
    }
    if (error && error != std::errc::no_such_file_or_directory) return ErrnoError(error.value(), "listing", path);
    std::sort(rest.begin() + before, rest.end(), std::greater<>());
    return OkStatus();
  }

  const std::string folder_;
  PosixFileSystem files_;
};

}  // namespace

std::unique_ptr<ObjectStore> NewFolderStore(FolderLocation location) {
  return std::make_unique<FolderStore>(std::move(location));
}

}  // namespace orrery::runtime
