#include "backup/row_restore.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "backup/extent.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr size_t kSharedPiecesMin = 4;  // fewer do not repay the splits and moves

kv::Span SpanOfPrefix(const std::string& prefix) { return {prefix, ordered::PrefixEnd(prefix)}; }

uint64_t UnpackedBytesOf(const DataObject& object) { return std::max(object.read_bytes, object.bytes); }

// What is read if each of the ascending spans reads the objects that overlap it.
struct ReadCost {
  uint64_t unpacked = 0;
  uint64_t stored = 0;
  uint64_t stored_once = 0;  // counting each object once
};
ReadCost CostOf(const std::vector<Manifest>& chain, const std::vector<kv::Span>& spans) {
  ReadCost cost;
  for (const Manifest& manifest : chain) {
    for (const DataObject& object : manifest.objects) {
      const auto first = std::ranges::upper_bound(spans, object.span.start, {}, &kv::Span::end);
      const auto last = std::ranges::lower_bound(spans, object.span.end, {}, &kv::Span::start);
      const auto readers = uint64_t(std::max<ptrdiff_t>(last - first, 0));
      cost.unpacked += readers * UnpackedBytesOf(object);
      cost.stored += readers * object.bytes;
      if (readers > 0) cost.stored_once += object.bytes;
    }
  }
  return cost;
}

std::vector<kv::Span> SpansOf(const std::vector<jobs::SpanPiece>& pieces) {
  std::vector<kv::Span> spans;
  for (const jobs::SpanPiece& piece : pieces) std::ranges::copy(piece.spans, std::back_inserter(spans));
  return spans;
}

}  // namespace

std::vector<RowTarget> RowRestore::TargetsIn(const std::vector<kv::Span>& spans, Prefix prefix) const {
  const kv::Span all{spans.front().start, spans.back().end};
  std::vector<RowTarget> targets;
  for (StorageCopy& copy : copies_) {
    const sql::RestoredStorage& storage = copy.storage;
    if (!all.Contains(storage.*prefix) && !all.start.starts_with(storage.*prefix)) continue;
    targets.push_back({storage.from_storage, storage.from_prefix, storage.to_prefix,
                       StorageTotals(*storage.table).prefixes(), storage.translator, &copy.translated});
  }
  if (prefix == &sql::RestoredStorage::to_prefix) std::ranges::sort(targets, {}, &RowTarget::to_prefix);
  return targets;
}

RestoreSpec RowRestore::SpecOf(const std::vector<kv::Span>& spans) const {
  RestoreSpec spec{.targets = TargetsIn(spans, &sql::RestoredStorage::from_prefix),
                   .place = source_.place,
                   .to = source_.to,
                   .dry_run = is_dry_run_,
                   .is_resumed = is_resumed_,
                   .checkpoint_ns = deps_.noted_every.count()};
  const kv::Span all{spans.front().start, spans.back().end};
  for (const Manifest& manifest : source_.chain) {
    Manifest part;
    std::ranges::copy_if(manifest.objects, std::back_inserter(part.objects),
                         [&](const DataObject& object) { return object.span.Overlaps(all); });
    if (!part.objects.empty()) spec.chain.push_back(std::move(part));
  }
  return spec;
}

bool RowRestore::IsWithinTranslated(const std::string& key) const {
  const auto prefix_of = [](const StorageCopy& copy) -> const std::string& { return copy.storage.from_prefix; };
  const auto next = std::ranges::upper_bound(copies_, key, {}, prefix_of);
  return next != copies_.begin() && next[-1].storage.translator && key.starts_with(prefix_of(next[-1]));
}

// Cuts only where an object of the largest backup begins, so that most objects are read once.
std::vector<jobs::SpanPiece> RowRestore::Cut(const std::vector<kv::Span>& spans, uint64_t piece_bytes) const {
  const auto count_of = [](const Manifest& manifest) { return manifest.objects.size(); };
  const std::vector<DataObject>& objects = std::ranges::max_element(source_.chain, {}, count_of)->objects;
  std::vector<jobs::SpanPiece> pieces;
  auto object = objects.begin();
  for (const kv::Span& span : spans) {
    pieces.push_back({.spans = {span}});
    for (; object != objects.end() && object->span.start < span.end; ++object) {
      if (object->span.end <= span.start) continue;
      const std::string& key = object->span.start;
      if (pieces.back().bytes >= piece_bytes && key > pieces.back().spans[0].start && !IsWithinTranslated(key)) {
        pieces.back().spans[0].end = key;
        pieces.push_back({.spans = {{key, span.end}}});
      }
      pieces.back().bytes += UnpackedBytesOf(*object);
    }
  }
  return pieces;
}

// An object of the archive may overlap every piece, so a long chain gets fewer pieces.
std::vector<jobs::SpanPiece> RowRestore::Divide(const std::vector<kv::Span>& spans) const {
  const uint64_t total = CostOf(source_.chain, spans).unpacked;
  for (uint64_t bytes = std::max(jobs::PieceBytesFor(total), coordinator_.shared_bytes_min());; bytes *= 2) {
    std::vector<jobs::SpanPiece> pieces = Cut(spans, bytes);
    if (bytes > total || CostOf(source_.chain, SpansOf(pieces)).unpacked <= 2 * total) return pieces;
  }
}

void RowRestore::ChooseNodes(std::vector<jobs::SpanPiece>& pieces) const {
  if (is_dry_run_ || pieces.size() < kSharedPiecesMin || !coordinator_.has_helpers()) return;
  std::vector<jobs::SpanPiece*> shared;
  std::vector<std::string> keys;
  for (jobs::SpanPiece& piece : pieces) {
    const std::vector<RowTarget> targets = TargetsIn(piece.spans, &sql::RestoredStorage::from_prefix);
    if (targets.empty() || std::ranges::any_of(targets, [](const RowTarget& t) { return t.translator != nullptr; }))
      continue;
    const std::string& start = std::max(piece.spans[0].start, targets[0].from_prefix);
    keys.push_back(targets[0].to_prefix + start.substr(targets[0].from_prefix.size()));
    shared.push_back(&piece);
  }
  if (shared.empty()) return;
  const auto [first, last] = std::ranges::minmax_element(
      copies_, {}, [](const StorageCopy& copy) -> const std::string& { return copy.storage.to_prefix; });
  if (!is_resumed_)
    coordinator_.Spread(context_, {first->storage.to_prefix, ordered::PrefixEnd(last->storage.to_prefix)}, keys);
  std::vector<std::vector<NodeId>> nodes = coordinator_.Locate(context_, keys);
  for (size_t i = 0; i < shared.size(); ++i) shared[i]->nodes = std::move(nodes[i]);
}

Status RowRestore::AddSums(const std::vector<TableTotals>& sums, StorageTotals StorageCopy::*totals) {
  const runtime::MutexLock lock(mutex_);
  for (const TableTotals& sum : sums) {
    const auto copy = std::ranges::lower_bound(copies_, DescriptorId(sum.id), {},
                                               [](const StorageCopy& each) { return each.storage.from_storage; });
    if (copy == copies_.end() || copy->storage.from_storage != DescriptorId(sum.id) ||
        !((*copy).*totals).AddCounted(sum.name, sum.rows, sum.checksum))
      return DataLossError("a part of the restore has rows of an unknown table");
  }
  return OkStatus();
}

Status RowRestore::Load(const std::vector<kv::Span>& spans, RestoreProgress* progress, const Observer& observer) {
  is_dry_run_ = progress == nullptr;
  std::vector<kv::Span> finished;
  jobs::SpanWork work{.kind = std::string(kLoadWork)};
  if (progress != nullptr) {
    is_resumed_ = progress->is_resumed();
    work.limit = [progress] { return progress->OwnedUntil(); };
    for (const FinishedPortion& portion : progress->finished()) {
      std::ranges::copy(portion.spans, std::back_inserter(finished));
      RETURN_IF_ERROR(AddSums(portion.sums, &StorageCopy::read));
    }
  }
  const std::vector<kv::Span> rest = WithoutSpans(spans, std::move(finished));
  work.pieces = Divide(rest);
  ChooseNodes(work.pieces);
  const ReadCost cost = CostOf(source_.chain, SpansOf(work.pieces));
  const uint64_t before = CostOf(source_.chain, spans).stored_once - cost.stored_once;
  work.observe = [&](jobs::SpanProgress done) {
    observer({.bytes_done = before + std::min(done.bytes, cost.stored), .bytes_total = before + cost.stored});
  };
  work.observe({});
  work.run_here = [&](const Context& c, jobs::SpanAttempt& attempt) {
    return LoadRows(c, source_.repository, SpecOf(attempt.spans()), attempt);
  };
  work.describe = [&](const Context&, const std::vector<kv::Span>& own) { return wire::Encode(SpecOf(own)); };
  work.finish = [&](const Context& c, const std::vector<kv::Span>& own, std::string_view result) -> Status {
    FinishedPortion portion;
    RETURN_IF_ERROR(wire::Decode(result, portion));
    portion.spans = own;
    RETURN_IF_ERROR(AddSums(portion.sums, &StorageCopy::read));
    return progress != nullptr ? NotePortion(c, deps_.database, progress->restore().id(), portion) : OkStatus();
  };
  return coordinator_.Run(context_, work);
}

Status RowRestore::ReadBack(const std::function<void()>& pace) {
  std::vector<kv::Span> spans;
  spans.reserve(copies_.size());
  for (const StorageCopy& copy : copies_) spans.push_back(SpanOfPrefix(copy.storage.to_prefix));
  std::ranges::sort(spans, {}, &kv::Span::start);
  const auto spec_of = [&](const std::vector<kv::Span>& own) {
    return RestoreSpec{.targets = TargetsIn(own, &sql::RestoredStorage::to_prefix)};
  };
  jobs::SpanWork work{.kind = std::string(kCountWork)};
  ASSIGN_OR_RETURN(work.pieces, coordinator_.Divide(context_, spans));
  work.run_here = [&](const Context& c, jobs::SpanAttempt& attempt) {
    return CountRestoredRows(c, deps_.database, spec_of(attempt.spans()), attempt);
  };
  work.describe = [&](const Context&, const std::vector<kv::Span>& own) { return wire::Encode(spec_of(own)); };
  work.finish = [&](const Context&, const std::vector<kv::Span>&, std::string_view result) -> Status {
    FinishedPortion portion;
    RETURN_IF_ERROR(wire::Decode(result, portion));
    return AddSums(portion.sums, &StorageCopy::stored);
  };
  work.observe = [&](jobs::SpanProgress) { pace(); };
  return coordinator_.Run(context_, work);
}

}  // namespace orrery::backup
