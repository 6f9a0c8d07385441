// Access to files that can be computed again. Nothing is synced, so after a crash such a file may be missing or
// corrupt, or may exist although it was removed. All functions are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "orrery/base/status.h"
#include "orrery/runtime/file_system.h"

namespace orrery::runtime {

// For a FileSystem that can do better than whole, durable files. Callers use the functions below.
class DisposableFiles {
 public:
  virtual ~DisposableFiles() = default;
  virtual Status WriteUnsynced(std::string_view path, std::string_view contents) = 0;
  virtual Status ReadPart(std::string_view path, uint64_t offset, std::span<char> out) = 0;
  virtual Status RemoveUnsynced(std::string_view path) = 0;
};

// The file must not be read before this returns.
Status WriteDisposable(FileSystem& files, std::string_view path, std::string_view contents);
// Fills `out`. NotFound if there is no such file, and DataLoss if it is too short.
Status ReadDisposable(FileSystem& files, std::string_view path, uint64_t offset, std::span<char> out);
Status RemoveDisposable(FileSystem& files, std::string_view path);  // OK if it is absent

}  // namespace orrery::runtime
