#include "orrery/runtime/disposable_files.h"

#include <string>

namespace orrery::runtime {

Status WriteDisposable(FileSystem& files, std::string_view path, std::string_view contents) {
  auto* const fast = dynamic_cast<DisposableFiles*>(&files);
  return fast != nullptr ? fast->WriteUnsynced(path, contents) : files.WriteFileAtomic(path, contents);
}

Status ReadDisposable(FileSystem& files, std::string_view path, uint64_t offset, std::span<char> out) {
  if (auto* const fast = dynamic_cast<DisposableFiles*>(&files)) return fast->ReadPart(path, offset, out);
  ASSIGN_OR_RETURN(const std::string contents, files.ReadFile(path));
  if (offset > contents.size() || out.size() > contents.size() - offset)
    return DataLossError(std::string(path) + " is too short");
  contents.copy(out.data(), out.size(), offset);
  return OkStatus();
}

Status RemoveDisposable(FileSystem& files, std::string_view path) {
  auto* const fast = dynamic_cast<DisposableFiles*>(&files);
  return fast != nullptr ? fast->RemoveUnsynced(path) : files.Remove(path);
}

}  // namespace orrery::runtime
