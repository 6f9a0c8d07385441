#include "orrery/sql/types/row_handles.h"

#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {

StatusOr<int64_t> RowHandles::Add(std::span<const Oid> types, std::span<const Datum> key) {
  constexpr size_t kBytesMax = size_t{64} << 20, kEntryBytes = 96;
  std::string bytes;
  for (size_t i = 0; i < key.size(); ++i) {
    if (key[i].is_null()) continue;
    ordered::AppendUint(bytes, types[i]);
    AppendKeyColumn(bytes, types[i], key[i]);
  }
  if (const auto found = handles_.find(bytes); found != handles_.end()) return found->second;
  if (bytes_ > kBytesMax) {
    return Status(Code::kResourceExhausted, "54000", "the transaction has read the ctid of too many rows")
        .WithHint("Identify the rows by their primary key.");
  }
  bytes_ += bytes.size() + kEntryBytes;
  const auto added = handles_.emplace(std::move(bytes), first_ + int64_t(keys_.size())).first;
  keys_.push_back(&added->first);
  return added->second;
}

StatusOr<Datum> RowHandles::Column(int64_t handle, size_t position, Oid type) const {
  if (handle < kFirst) return Datum();
  if (handle < first_ || handle - first_ >= int64_t(keys_.size())) {
    return Status(Code::kFailedPrecondition, "55000", "the ctid was not read in this transaction")
        .WithHint("Identify the row by its primary key.");
  }
  std::string_view rest = *keys_[size_t(handle - first_)];
  for (uint64_t own = 0; ordered::ReadUint(rest, own); --position) {
    Datum value;
    RETURN_IF_ERROR(ReadKeyColumn(rest, Oid(own), ordered::Direction::kAscending, value));
    if (position == 0) return own == type ? value.Owned() : Datum();
  }
  return Datum();
}

void RowHandles::Trim() {
  if (bytes_ <= size_t{1} << 20) return;
  first_ += int64_t(std::exchange(keys_, {}).size());
  handles_.clear();
  bytes_ = 0;
}

}  // namespace orrery::sql
