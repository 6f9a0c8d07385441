#include "storage/engine/bulk/bulk_iterator.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <span>
#include <utility>

#include "orrery/base/knobs.h"
#include "storage/engine/bulk/table_blocks.h"

namespace orrery::storage {
namespace {

// The newest entry of each key in some entries and the files that follow them. Where the cursor cannot tell what they
// mean, it lowers the view's limit, but never to a key that it has already been on.
class RunCursor {
 public:
  RunCursor(rocksdb::FileSystem& files, BulkView& view, std::string_view entries, std::span<const TableFile> tables)
      : files_(files), view_(view), tables_(tables), entries_(entries) {
    do Next();
    while (is_valid_ && key() < view.lower);
  }

  bool is_valid() const { return is_valid_; }
  std::string_view key() const { return {tagged_.data(), key_bytes_}; }
  std::string_view value() const { return value_; }
  bool is_deletion() const { return tagged_[key_bytes_] == kDeletionEntry; }
  bool Precedes(const RunCursor& other) const {
    return key() != other.key() ? key() < other.key() : sequence() > other.sequence();
  }

  // True if it is on a put of the same block, so that the limit has not changed.
  bool Next() {
    for (bool is_same_block = true;;) {
      if (entries_.empty()) {
        is_same_block = false;
        if (!NextBlock()) return false;
      }
      BlockEntry entry;
      if (!TakeBlockEntry(entries_, entry) || entry.shared > tagged_.size() ||
          entry.shared + entry.suffix.size() <= kEntryTagBytes)
        return Fail();
      const size_t bytes = entry.shared + entry.suffix.size() - kEntryTagBytes;
      const char kind = bytes < entry.shared ? tagged_[bytes] : entry.suffix[bytes - entry.shared];
      if (kind != kPutEntry && kind != kDeletionEntry) return Fail();
      const bool is_older = bytes == key_bytes_ && RepeatsKey(entry);
      if (tagged_.size() < bytes + kEntryTagBytes) tagged_.resize(bytes + kEntryTagBytes);
      entry.suffix.copy(tagged_.data() + entry.shared, entry.suffix.size());
      if (is_older) continue;
      key_bytes_ = bytes;
      value_ = entry.value;
      return is_same_block && kind == kPutEntry;
    }
  }

 private:
  uint64_t sequence() const {
    uint64_t tag = 0;
    std::memcpy(&tag, tagged_.data() + key_bytes_, sizeof tag);
    return std::max(tag >> 8, first_sequence_);
  }

  // Precondition: its key is as long as the present one.
  bool RepeatsKey(const BlockEntry& entry) const {
    return entry.shared >= key_bytes_ ||
           (entry.suffix[0] == tagged_[entry.shared] && entry.suffix.starts_with(key().substr(entry.shared)));
  }

  bool NextBlock() {
    for (;; tables_ = tables_.subspan(1)) {
      const std::optional<std::string_view> block = blocks_ ? blocks_->Next() : std::string_view();
      if (!block) return Fail();
      entries_ = *block;
      if (!entries_.empty()) return true;
      is_valid_ = !tables_.empty() && tables_[0].lowest < view_.limit;
      if (!is_valid_) return false;
      std::unique_ptr<rocksdb::FSRandomAccessFile> file;
      if (!files_.NewRandomAccessFile(tables_[0].path, {}, &file, nullptr).ok()) return Fail();
      blocks_ = std::make_unique<TableBlocks>(std::move(file), tables_[0].bytes, view_.lower);
      first_sequence_ = tables_[0].first_sequence;
      if (!blocks_->Open()) return Fail();
      if (const std::optional<std::string>& erased = blocks_->first_erased()) LimitTo(*erased);
    }
  }

  void LimitTo(const std::string& limit) {
    view_.limit = std::min(view_.limit, std::max({limit, view_.lower, std::string(key()) + '\0'}));
  }
  bool Fail() {
    LimitTo("");
    is_valid_ = false;
    return false;
  }

  rocksdb::FileSystem& files_;
  BulkView& view_;
  std::span<const TableFile> tables_;  // that are not open yet
  std::unique_ptr<TableBlocks> blocks_;
  uint64_t first_sequence_ = UINT64_MAX;  // of its file; the given entries are the newest
  std::string_view entries_;              // the rest of the block
  std::string tagged_;                    // begins with the key and its tag
  size_t key_bytes_ = 0;
  std::string_view value_;
  bool is_valid_ = true;
};

class BulkIterator final : public Iterator {
 public:
  BulkIterator(rocksdb::FileSystem& files, BulkView view) : files_(files), view_(std::move(view)) {}

  void SeekToFirst() override {
    if (view_.limit <= view_.lower) return General().SeekToFirst();
    cursors_.clear();
    cursors_.emplace_back(files_, view_, view_.puts, std::span<const TableFile>());
    for (const FileRun& run : *view_.runs) {
      const auto first = std::ranges::lower_bound(run, view_.lower, {}, &TableFile::highest);
      if (!cursors_.emplace_back(files_, view_, "", std::span(first, run.end())).is_valid()) cursors_.pop_back();
    }
    Choose();
  }
  void Next() override {
    if (current_ == nullptr) return view_.general->Next();
    if (!current_->Next() || current_->key() >= bound_) Choose();
  }
  void Seek(std::string_view target) override {
    const std::string wanted(target);  // it may be a part of the present key
    for (int steps = 0; steps < Knob<int>("engine.bulk_seek_steps_max") && current_ != nullptr && key() < wanted;
         ++steps) {
      Next();
      if (current_ != nullptr && key() >= wanted) return;
    }
    General().Seek(wanted);
  }
  void SeekForPrev(std::string_view target) override { General().SeekForPrev(target); }
  void SeekToLast() override { General().SeekToLast(); }
  void Prev() override {
    if (current_ != nullptr) SeekForPrev(key());
    if (Valid()) view_.general->Prev();
  }
  bool Valid() const override { return current_ != nullptr || view_.general->Valid(); }
  std::string_view key() const override { return current_ != nullptr ? current_->key() : view_.general->key(); }
  std::string_view value() const override { return current_ != nullptr ? current_->value() : view_.general->value(); }
  Status status() const override { return current_ != nullptr ? OkStatus() : view_.general->status(); }

 private:
  Iterator& General() {
    current_ = nullptr;
    return *view_.general;
  }

  // Finds the lowest key whose newest entry is a put, and moves the other cursors past it.
  void Choose() {
    while (true) {
      current_ = nullptr;
      for (RunCursor& cursor : cursors_)
        if (cursor.is_valid() && (current_ == nullptr || cursor.Precedes(*current_))) current_ = &cursor;
      if (current_ == nullptr || current_->key() >= view_.limit) return General().Seek(view_.limit);
      for (RunCursor& cursor : cursors_)
        if (&cursor != current_ && cursor.is_valid() && cursor.key() == current_->key()) cursor.Next();
      if (!current_->is_deletion()) break;
      current_->Next();
    }
    bound_ = view_.limit;
    for (const RunCursor& cursor : cursors_)
      if (&cursor != current_ && cursor.is_valid()) bound_ = std::min(bound_, cursor.key());
  }

  rocksdb::FileSystem& files_;
  BulkView view_;
  std::deque<RunCursor> cursors_;
  RunCursor* current_ = nullptr;  // null: the general iterator has the position
  std::string_view bound_;        // below it, only the current cursor has entries
};

}  // namespace

void AppendBlockPut(std::string& entries, std::string_view key, std::string_view value) {
  for (const size_t number : {size_t{0}, key.size() + kEntryTagBytes, value.size()})
    wire::AppendVarint(entries, number);
  entries.append(key).append(kEntryTagBytes, kPutEntry).append(value);
}

std::unique_ptr<Iterator> MakeBulkIterator(rocksdb::FileSystem& files, BulkView view) {
  return std::make_unique<BulkIterator>(files, std::move(view));
}

}  // namespace orrery::storage
