#include "sql/exec/spill/row_sorter.h"

#include <algorithm>
#include <boost/sort/pdqsort/pdqsort.hpp>
#include <utility>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/alike.h"
#include "sql/exec/checkpoint.h"

namespace orrery::sql {

uint64_t AbbreviateSortKey(const RowSorter::Key& key, const Datum& value) {
  if (value.is_null()) return key.nulls == NullsOrder::kLast ? UINT64_MAX : 0;
  uint64_t bits = 0;
  switch (key.comparator.type()) {
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8:
    case oid::kDate:
    case oid::kTimestamp:
    case oid::kTimestamptz: bits = uint64_t(value.as_int()) ^ uint64_t { 1 } << 63; break;
    case oid::kText:
    case oid::kVarchar:
    case oid::kBpchar:
    case oid::kBytea:
    case oid::kUuid: {
      std::string_view bytes = value.as_bytes();
      const bool padded = key.comparator.type() == oid::kBpchar;
      while (padded && !bytes.empty() && bytes.back() == ' ') bytes.remove_suffix(1);
      for (size_t i = 0; i < sizeof bits; ++i) bits = bits << 8 | (i < bytes.size() ? uint8_t(bytes[i]) : 0);
      break;
    }
    default: return 1;  // between the NULLs of both kinds
  }
  return key.direction == SortDirection::kAscending ? bits : ~bits;
}

RowSorter::RowSorter(ExecState& state, std::vector<Key> keys, uint64_t top)
    : state_(state), keys_(std::move(keys)), top_(top), budget_(state.env.memory, state.env.workspace) {
  constexpr Oid kExact[] = {oid::kInt2, oid::kInt4, oid::kInt8, oid::kDate, oid::kTimestamp, oid::kTimestamptz};
  while (exact_keys_ < std::min<size_t>(2, keys_.size()) &&
         std::ranges::count(kExact, keys_[exact_keys_].comparator.type()) > 0)
    ++exact_keys_;
  may_be_unlike_ = std::ranges::any_of(keys_, [](const Key& key) { return MayBeUnlike(key.comparator.type()); });
}

RowSorter::Abbreviations RowSorter::AbbreviationsOf(const Datum* cells) {
  Abbreviations out{};
  for (size_t i = 0; i < std::min(out.size(), keys_.size()); ++i) {
    const Datum& value = cells[keys_[i].cell];
    out[i] = AbbreviateSortKey(keys_[i], value);
    const bool looks_null = !value.is_null() && (out[i] == 0 || out[i] == UINT64_MAX);
    if (looks_null) exact_keys_ = std::min(exact_keys_, i);
  }
  return out;
}

template <class Row>
[[gnu::always_inline]] inline std::strong_ordering RowSorter::Compare(const Row& a, const Row& b) const {
  if (a.abbreviations[0] != b.abbreviations[0]) return a.abbreviations[0] <=> b.abbreviations[0];
  if (exact_keys_ > 0 && a.abbreviations[1] != b.abbreviations[1]) return a.abbreviations[1] <=> b.abbreviations[1];
  for (const Key& key : std::span(keys_).subspan(exact_keys_)) {
    const auto order = key.comparator.Order(CellsOf(a)[key.cell], CellsOf(b)[key.cell], key.direction, key.nulls);
    if (order != 0) return order;
  }
  return std::strong_ordering::equal;
}

auto RowSorter::ItemOrder() const {
  return [this](const Item& a, const Item& b) {
    const auto order = Compare(a, b);
    return order != 0 ? order < 0 : a.number < b.number;
  };
}

// Reversed, so that the first row is at the top of the heap.
auto RowSorter::ReaderOrder() const {
  return [this](size_t a, size_t b) {
    const auto order = Compare(readers_[a], readers_[b]);
    return order != 0 ? order > 0 : a > b;
  };
}

Status RowSorter::Add(std::span<const Datum> head, std::span<const Datum> tail, KeptPins::Cells cells) {
  if (top_ == 0) return OkStatus();
  if (budget_.IsExceeded()) RETURN_IF_ERROR(WriteRun());
  width_ = head.size() + tail.size();
  if (cells_.size() < (spare_row_ + 1) * width_) cells_.resize((spare_row_ + 16) * width_);
  const std::span<Datum> mine = std::span(cells_).subspan(spare_row_ * width_, width_);
  std::ranges::copy(tail, std::ranges::copy(head, mine.begin()).out);
  const Item item{AbbreviationsOf(mine.data()), arrived_++, spare_row_};
  uint64_t bytes = budget_.bytes();
  if (items_.size() < top_) {
    items_.push_back(item);
    ++spare_row_;
    bytes += sizeof item;
    if (items_.size() == top_) std::make_heap(items_.begin(), items_.end(), ItemOrder());
  } else {
    if (!ItemOrder()(item, items_.front())) return OkStatus();
    std::pop_heap(items_.begin(), items_.end(), ItemOrder());
    bytes -= BytesOf({CellsOf(items_.back()), width_});
    spare_row_ = std::exchange(items_.back(), item).row;
    std::push_heap(items_.begin(), items_.end(), ItemOrder());
  }
  for (Datum& cell : mine.first(cells == KeptPins::Cells::kPinned ? head.size() : width_))
    if (cell.borrows()) cell = cell.Owned();
  return budget_.Resize(bytes + BytesOf(mine));
}

Status RowSorter::SortItems() {
  if (exact_keys_ < keys_.size()) {
    return Interruptibly(items_.size(), [&] {  // a collation reports the work of its comparisons
      boost::sort::pdqsort(items_.begin(), items_.end(), ItemOrder());
      return OkStatus();
    });
  }
  boost::sort::pdqsort_branchless(items_.begin(), items_.end(), [](const Item& a, const Item& b) {
    const auto key = [](const Item& item) { return __uint128_t(item.abbreviations[0]) << 64 | item.abbreviations[1]; };
    return (int(key(a) < key(b)) | (int(key(a) == key(b)) & int(a.number < b.number))) != 0;
  });
  return OkStatus();
}

Status RowSorter::WriteRun() {
  RETURN_IF_ERROR(Checkpoint(*state_.context));
  if (!file_) file_ = std::make_unique<SpillFile>(budget_.workspace());
  RETURN_IF_ERROR(SortItems());
  for (const Item& item : items_) RETURN_IF_ERROR(file_->Add({CellsOf(item), width_}));
  ASSIGN_OR_RETURN(runs_.emplace_back(), file_->Finish());
  items_ = std::vector<Item>();
  cells_ = std::vector<Datum>();
  spare_row_ = 0;
  budget_.Release();
  return OkStatus();
}

Status RowSorter::Finish() {
  constexpr uint64_t kMergeBytes = uint64_t{2} << 20;
  if (!file_) {
    RETURN_IF_ERROR(SortItems());
    for (size_t i = 1; may_be_unlike_ && i < items_.size(); ++i)
      RETURN_IF_ERROR(CheckKeys(CellsOf(items_[i - 1]), CellsOf(items_[i])));
    return OkStatus();
  }
  RETURN_IF_ERROR(WriteRun());
  const uint64_t bytes = std::max(kMergeBytes, state_.env.memory.spare_bytes() / 4);
  const size_t ways = budget_.workspace().settings.seed != 0 ? 4 : 2 + bytes / file_->block_bytes_max();
  while (runs_.size() > ways) {
    auto merged = std::make_unique<SpillFile>(budget_.workspace());
    std::vector<Run> longer;
    for (size_t first = 0; first < runs_.size(); first += ways) {
      RETURN_IF_ERROR(StartMerge(std::span(runs_).subspan(first, std::min(ways, runs_.size() - first))));
      while (!ended()) {
        RETURN_IF_ERROR(merged->Add(row()));
        RETURN_IF_ERROR(AdvanceMerge());
      }
      ASSIGN_OR_RETURN(longer.emplace_back(), merged->Finish());
    }
    file_ = std::move(merged);
    runs_ = std::move(longer);
  }
  return StartMerge(runs_);
}

Status RowSorter::StartMerge(std::span<const Run> runs) {
  RETURN_IF_ERROR(budget_.Resize(runs.size() * file_->block_bytes_max()));
  readers_.assign(runs.size(), {});
  for (size_t i = 0; i < runs.size(); ++i) {
    readers_[i].blocks = runs[i];
    RETURN_IF_ERROR(Enqueue(i));
  }
  return OkStatus();
}

Status RowSorter::Enqueue(size_t number) {
  Reader& reader = readers_[number];
  if (reader.blocks.empty()) return OkStatus();
  if (reader.row == 0) {
    RETURN_IF_ERROR(Checkpoint(*state_.context));
    RETURN_IF_ERROR(file_->Read(reader.blocks.front(), reader.cells));
  }
  reader.abbreviations = AbbreviationsOf(CellsOf(reader));
  heap_.push_back(number);
  std::push_heap(heap_.begin(), heap_.end(), ReaderOrder());
  return OkStatus();
}

Status RowSorter::AdvanceMerge() {
  const size_t number = heap_.front();
  std::pop_heap(heap_.begin(), heap_.end(), ReaderOrder());
  heap_.pop_back();
  if (Reader& reader = readers_[number]; ++reader.row == reader.blocks.front().rows) {
    reader.blocks = reader.blocks.subspan(1);
    reader.row = 0;
  }
  return Enqueue(number);
}

Status RowSorter::Advance() {
  constexpr size_t kPrefetchDistance = 12;
  if (!file_) {
    if (++next_ + kPrefetchDistance < items_.size()) __builtin_prefetch(CellsOf(items_[next_ + kPrefetchDistance]));
    return OkStatus();
  }
  if (!may_be_unlike_) return AdvanceMerge();
  const OwnedRow before = CopyOwned(row());
  RETURN_IF_ERROR(AdvanceMerge());
  return ended() ? OkStatus() : CheckKeys(before.data(), row().data());
}

Status RowSorter::CheckKeys(const Datum* a, const Datum* b) const {
  std::vector<Comparator> types;
  OwnedRow first;
  OwnedRow second;
  for (const Key& key : keys_) {
    types.push_back(key.comparator);
    first.push_back(a[key.cell]);
    second.push_back(b[key.cell]);
  }
  return CheckAlike(types, first, second);
}

Status TakeHashSegment(RowSorter& sorter, size_t rows, const std::function<Status(std::span<const Datum>)>& take) {
  constexpr uint64_t kSegmentBytes = uint64_t{256} << 10;
  int64_t hash = 0;
  for (uint64_t taken = 0, bytes = 0; !sorter.ended(); ++taken) {
    if ((taken >= rows || bytes >= kSegmentBytes) && sorter.row()[0].as_int() != hash) break;
    hash = sorter.row()[0].as_int();
    bytes += BytesOf(sorter.row());
    RETURN_IF_ERROR(take(sorter.row().subspan(1)));
    RETURN_IF_ERROR(sorter.Advance());
  }
  return OkStatus();
}

}  // namespace orrery::sql
