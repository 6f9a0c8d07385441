// The merge of a chain: a run is the objects of one manifest, by key, of which one is held at a time. Where too many
// of them would be held at once, the smallest are merged into runs of their own first, which are written to the
// repository as a backup's objects are, without a manifest, and deleted when the reader ends.
#include <algorithm>
#include <optional>

#include "orrery/backup/objects.h"
#include "orrery/backup/repository.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/export.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr uint64_t kHeldBytesMax = 256ull << 20;
constexpr uint64_t kBlockBytes = 4ull << 20;  // of an answer
// The objects of one manifest, as far as they are of the span.
class Run {
 public:
  explicit Run(std::vector<DataObject> objects) : objects_(std::move(objects)) {}

  // What it takes of memory while it is read, and how much there is to read in all.
  uint64_t held_bytes() const {
    uint64_t most = 0;
    for (const DataObject& object : objects_) most = std::max(most, object.read_bytes);
    return most;
  }
  uint64_t bytes() const {
    uint64_t sum = 0;
    for (const DataObject& object : objects_) sum += object.read_bytes;
    return sum;
  }

  // Goes to the next version within the span, not later than `to`. False: there is none.
  StatusOr<bool> Next(const Context& context, Repository& repository, const kv::Span& span, Timestamp to) {
    while (true) {
      while (cursor_ && cursor_->Next()) {
        if (!span.Contains(cursor_->key())) continue;
        if (!kv::DecodeExportedVersion(cursor_->value(), version_))
          return DataLossError("malformed version in a backup");
        if (version_.ts <= to) return true;
      }
      cursor_.reset();
      if (next_ == objects_.size()) {
        block_ = {};
        return false;
      }
      ASSIGN_OR_RETURN(block_, repository.Read(context, objects_[next_++]));
      cursor_ = block_.Begin();
    }
  }
  std::string_view key() const { return cursor_->key(); }
  const kv::ExportedVersion& version() const { return version_; }
  std::string_view encoded() const { return cursor_->value(); }

 private:
  std::vector<DataObject> objects_;
  size_t next_ = 0;
  KvBlock block_;
  std::optional<KvBlock::Cursor> cursor_;
  kv::ExportedVersion version_;
};

// The newest version of each key out of several runs, by key.
class Merge {
 public:
  Merge(Repository& repository, const kv::Span& span, Timestamp to) : repository_(repository), span_(span), to_(to) {}

  Status Start(const Context& context, std::vector<std::unique_ptr<Run>> runs) {
    runs_ = std::move(runs);
    for (const auto& run : runs_) {
      ASSIGN_OR_RETURN(const bool has_version, run->Next(context, repository_, span_, to_));
      if (has_version) heap_.push_back(run.get());
    }
    std::ranges::make_heap(heap_, IsBehind);
    return OkStatus();
  }
  // Calls `take` with the newest version of each key, until it returns false or there is no more.
  template <class Take>
  Status ForEach(const Context& context, const Take& take) {
    while (!heap_.empty()) {
      // The run that has it stands still until it is taken.
      Run* const newest = heap_.front();
      std::ranges::pop_heap(heap_, IsBehind);
      heap_.pop_back();
      while (!heap_.empty() && heap_.front()->key() == newest->key()) RETURN_IF_ERROR(Advance(context));
      const bool go_on = take(newest->key(), *newest);
      key_ = newest->key();
      ASSIGN_OR_RETURN(bool has_version, newest->Next(context, repository_, span_, to_));
      while (has_version && newest->key() == key_) {
        ASSIGN_OR_RETURN(has_version, newest->Next(context, repository_, span_, to_));
      }
      if (has_version) Push(newest);
      if (!go_on) break;
    }
    return OkStatus();
  }

 private:
  // Of the heap: the first key stands in front, and of a key the newest version.
  static bool IsBehind(const Run* a, const Run* b) {
    return a->key() != b->key() ? a->key() > b->key() : a->version().ts < b->version().ts;
  }
  void Push(Run* run) {
    heap_.push_back(run);
    std::ranges::push_heap(heap_, IsBehind);
  }
  // The run in front goes to its next version.
  Status Advance(const Context& context) {
    Run* const run = heap_.front();
    std::ranges::pop_heap(heap_, IsBehind);
    heap_.pop_back();
    ASSIGN_OR_RETURN(const bool has_version, run->Next(context, repository_, span_, to_));
    if (has_version) Push(run);
    return OkStatus();
  }

  Repository& repository_;
  const kv::Span& span_;
  const Timestamp to_;
  std::vector<std::unique_ptr<Run>> runs_;
  std::vector<Run*> heap_;
  std::string key_;  // the one taken last
};

class MergingReader final : public ChainReader {
 public:
  MergingReader(Repository& repository, const std::vector<Manifest>& chain, kv::Span span, Timestamp to)
      : repository_(repository), span_(std::move(span)), to_(to), merge_(repository, span_, to) {
    for (const Manifest& manifest : chain) {
      // A run must be in key order, but earlier releases wrote overlapping objects when they resumed a backup.
      std::vector<std::vector<DataObject>> runs;
      for (const DataObject& object : manifest.objects) {
        if (!object.span.Overlaps(span_)) continue;
        const auto run =
            std::ranges::find_if(runs, [&](const auto& before) { return before.back().span.end <= object.span.start; });
        (run == runs.end() ? runs.emplace_back() : *run).push_back(object);
      }
      for (std::vector<DataObject>& run : runs) runs_.push_back(std::make_unique<Run>(std::move(run)));
    }
  }

  ~MergingReader() override { DeleteScratch(); }

  StatusOr<KvBlock> Next(const Context& context) override {
    if (!context_) {
      context_ = context;
      status_ = Start(context);
    }
    RETURN_IF_ERROR(status_);  // after an error nothing is known of what comes next
    KvBlock rows;
    status_ = merge_.ForEach(context, [&](std::string_view key, const Run& run) {
      if (run.version().value) rows.Append(key, *run.version().value);
      return rows.bytes() < kBlockBytes;
    });
    RETURN_IF_ERROR(status_);
    if (rows.empty()) DeleteScratch();
    return rows;
  }

 private:
  // What is left over where this fails costs room, and no more: no manifest names it.
  void DeleteScratch() {
    if (scratch_.empty()) return;
    IgnoreError(repository_.Delete(context_->Detached().WithTimeout(kCleaningTimeout), scratch_),
                "no manifest refers to what remains");
    scratch_.clear();
  }
  Status Start(const Context& context) {
    while (true) {
      uint64_t held = 0;
      for (const auto& run : runs_) held += run->held_bytes();
      if (held <= kHeldBytesMax || runs_.size() <= 2) return merge_.Start(context, std::move(runs_));
      RETURN_IF_ERROR(MergeSmallest(context));
    }
  }
  // As many as can be held at once become one.
  Status MergeSmallest(const Context& context) {
    std::ranges::sort(runs_, {}, [](const auto& run) { return run->bytes(); });
    size_t count = 0;
    for (uint64_t held = 0; count < runs_.size() && (count < 2 || held <= kHeldBytesMax); ++count) {
      held += runs_[count]->held_bytes();
    }
    std::vector<std::unique_ptr<Run>> some(std::make_move_iterator(runs_.begin()),
                                           std::make_move_iterator(runs_.begin() + ptrdiff_t(count)));
    runs_.erase(runs_.begin(), runs_.begin() + ptrdiff_t(count));
    Merge merge(repository_, span_, to_);
    RETURN_IF_ERROR(merge.Start(context, std::move(some)));
    if (scratch_.empty()) scratch_ = "merge-" + ManifestId(to_, context.runtime().random().Next());
    std::vector<DataObject> merged;
    while (true) {
      KvBlock versions;
      std::string first;
      std::string last;
      RETURN_IF_ERROR(merge.ForEach(context, [&](std::string_view key, const Run& run) {
        if (versions.empty()) first = key;
        last = key;
        versions.Append(key, run.encoded());
        return versions.bytes() < kObjectBytes;
      }));
      if (versions.empty()) break;
      ASSIGN_OR_RETURN(DataObject object, repository_.Write(context, scratch_, {first, last + '\0'}, versions));
      merged.push_back(std::move(object));
    }
    if (!merged.empty()) runs_.push_back(std::make_unique<Run>(std::move(merged)));
    return OkStatus();
  }

  Repository& repository_;
  const kv::Span span_;
  const Timestamp to_;
  std::vector<std::unique_ptr<Run>> runs_;  // before the last round
  Merge merge_;                             // the last round
  std::string scratch_;                     // what is written between rounds is below this name
  std::optional<Context> context_;          // of the first call
  Status status_;
};

}  // namespace

std::unique_ptr<ChainReader> ChainReader::Create(Repository& repository, std::vector<Manifest> chain, kv::Span span,
                                                 Timestamp to) {
  if (to.IsZero() && !chain.empty()) to = chain.back().to;
  return std::make_unique<MergingReader>(repository, chain, std::move(span), to);
}

}  // namespace orrery::backup
