// PosixFileSystem: the FileSystem over the operating system's files.
#pragma once

#include <string>

#include "orrery/runtime/disposable_files.h"
#include "orrery/runtime/file_system.h"

namespace orrery::runtime {

// The folder that a path is in.
std::string ParentOf(const std::string& path);
// Makes what was created, renamed or removed in a folder durable.
Status SyncFolder(const std::string& folder);

class PosixFileSystem final : public FileSystem, public DisposableFiles {
 public:
  StatusOr<std::string> ReadFile(std::string_view path) override;
  Status WriteFileAtomic(std::string_view path, std::string_view contents) override;
  Status WriteAtSync(std::string_view path, uint64_t offset, std::string_view bytes) override;
  Status CreateFolder(std::string_view path) override;
  StatusOr<std::vector<std::string>> List(std::string_view path) override;
  Status Remove(std::string_view path) override;
  StatusOr<bool> Exists(std::string_view path) override;
  StatusOr<std::unique_ptr<FileLock>> Lock(std::string_view path) override;
  StatusOr<std::unique_ptr<TemporaryFile>> CreateTemporary(std::string_view directory) override;
  Status WriteUnsynced(std::string_view path, std::string_view contents) override;
  Status ReadPart(std::string_view path, uint64_t offset, std::span<char> out) override;
  Status RemoveUnsynced(std::string_view path) override;
};

}  // namespace orrery::runtime
