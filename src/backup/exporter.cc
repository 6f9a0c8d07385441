#include "backup/exporter.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "backup/row_counter.h"
#include "orrery/backup/objects.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/runtime/sync.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr size_t kExportTasks = 4;

// The payload of a piece (docs/formats/admin_messages.md).
struct ExportSpec {
  struct Part {
    kv::Span span;
    Timestamp from;
    template <class V>
    void Visit(V& v) {
      v(1, span);
      v(2, from);
    }
  };
  std::string manifest_id;
  std::vector<Part> parts;
  Timestamp to;
  kv::ExportedVersions versions = kv::ExportedVersions::kNewest;
  std::vector<StoredRelation> relations;
  bool has_objects_between = false;
  int64_t checkpoint_ns = 0;
  Place place;
  DataObject witness;  // an object that the coordinator has just written
  template <class V>
  void Visit(V& v) {
    v(1, manifest_id);
    v(2, parts);
    v(3, to);
    v(4, versions);
    v(5, relations);
    v(6, has_objects_between);
    v(7, checkpoint_ns);
    v(8, place);
    v(9, witness);
  }
};

// Exports one piece. Its results are FinishedPortions without spans.
class PieceExport {
 public:
  PieceExport(const Context& context, kv::Database& database, Repository& repository, const ExportSpec& spec,
              jobs::SpanAttempt& attempt)
      : context_(context),
        database_(database),
        repository_(repository),
        spec_(spec),
        attempt_(attempt),
        counter_(database, spec.relations) {}

  StatusOr<std::string> Run(const kv::ResolvedInterval& source) {
    std::vector<kv::Span> whole;
    for (const ExportSpec::Part& part : spec_.parts)
      if (part.from.IsZero()) whole.push_back(part.span);
    RETURN_IF_ERROR(kv::CheckCounts(context_, database_, std::move(whole)));
    std::string_view reached;
    for (const ExportSpec::Part& part : spec_.parts) {
      const kv::Span& span = part.span;
      if (std::exchange(reached, span.end) != span.start && spec_.has_objects_between) RETURN_IF_ERROR(Write());
      RETURN_IF_ERROR(ExportAll(context_, source, span, {.from = part.from, .to = spec_.to, .versions = spec_.versions},
                                [&](const KvBlock& page) { return Take(page, part.from); }));
    }
    RETURN_IF_ERROR(Write());
    return TakeResult();
  }

 private:
  MonoTime Now() const { return context_.runtime().clock().MonoNow(); }

  Status Take(const KvBlock& page, Timestamp from) {
    RETURN_IF_ERROR(counter_.Take(context_, page, from, versions_));
    RETURN_IF_ERROR(attempt_.Report(context_, {.bytes = page.bytes(), .rows = page.count()}));
    if (versions_.bytes() < kObjectBytes) return OkStatus();
    RETURN_IF_ERROR(Write());
    if (Now() - checkpoint_at_ < Duration(spec_.checkpoint_ns)) return OkStatus();
    checkpoint_at_ = Now();
    std::string end = objects_.back().span.end;
    return attempt_.Checkpoint(context_, std::move(end), TakeResult());
  }

  Status Write() {
    auto version = versions_.Begin();
    if (!version.Next()) return OkStatus();
    kv::Span span = {std::string(version.key()), ""};
    std::string_view last = version.key();
    while (version.Next()) last = version.key();
    span.end = std::string(last) + '\0';
    ASSIGN_OR_RETURN(DataObject object, repository_.Write(context_, spec_.manifest_id, span, versions_));
    versions_.Clear();
    objects_.push_back(std::move(object));
    return OkStatus();
  }

  std::string TakeResult() {
    FinishedPortion portion{.objects = std::exchange(objects_, {})};
    const std::vector<RowSum> sums = counter_.TakeSums();
    for (size_t i = 0; i < sums.size(); ++i) {
      if (sums[i].rows != 0 || sums[i].checksum != 0)
        portion.sums.push_back(
            {.id = spec_.relations[i].id.value(), .rows = sums[i].rows, .checksum = sums[i].checksum});
    }
    return wire::Encode(portion);
  }

  const Context& context_;
  kv::Database& database_;
  Repository& repository_;
  const ExportSpec& spec_;
  jobs::SpanAttempt& attempt_;
  RowCounter counter_;
  KvBlock versions_;
  std::vector<DataObject> objects_;  // since the last checkpoint
  MonoTime checkpoint_at_ = Now();
};

ExportSpec SpecOf(const ServiceDeps& deps, const ExportWork& work, const std::vector<kv::Span>& spans) {
  ExportSpec spec{.manifest_id = work.manifest_id,
                  .to = work.to,
                  .versions = work.versions,
                  .has_objects_between = work.has_objects_between,
                  .checkpoint_ns = deps.noted_every.count()};
  for (const kv::Span& span : spans) spec.parts.push_back({span, work.start_of(span)});
  if (work.relations == nullptr) return spec;
  const kv::Span all{spans.front().start, spans.back().end};
  std::ranges::copy_if(*work.relations, std::back_inserter(spec.relations),
                       [&](const StoredRelation& relation) { return relation.storage.Overlaps(all); });
  return spec;
}

// The same URL may be another directory or service on another node, where a write would succeed and be lost. Only a
// node that can read this new object may write. It also learns the salt from it.
StatusOr<DataObject> WriteWitness(const Context& context, Repository& repository, const std::string& manifest_id) {
  const std::string key = "witness " + std::to_string(context.runtime().random().Next());
  std::string deletion;
  kv::AppendExportedVersion(deletion, {.ts = {1, 0}});
  KvBlock block;
  block.Append(key, deletion);
  return repository.Write(context, manifest_id, {key, key + '\0'}, block);
}

}  // namespace

std::vector<kv::Span> WithoutUnchanged(const Context& context, const ServiceDeps& deps,
                                       const std::vector<kv::Span>& spans, Timestamp from, Timestamp to) {
  if (!deps.survey) return spans;
  std::vector<kv::Span> unchanged;
  for (kv::ResolvedChanges& store : deps.survey(context, {from, to}))
    std::ranges::move(store.unchanged, std::back_inserter(unchanged));
  return WithoutSpans(spans, unchanged);
}

StatusOr<std::vector<DataObject>> ExportToObjects(const Context& context, const ServiceDeps& deps,
                                                  Repository& repository, const ExportWork& work) {
  const jobs::SpanCoordinator coordinator(deps.database, work.place != nullptr ? deps.workers : nullptr);
  jobs::SpanWork shared{.kind = std::string(kExportWork), .tasks_per_node = kExportTasks};
  ASSIGN_OR_RETURN(shared.pieces, coordinator.Divide(context, WithoutSpans(work.spans, {})));
  DataObject witness;
  if (jobs::IsShared(shared.pieces)) {
    ASSIGN_OR_RETURN(witness, WriteWitness(context, repository, work.manifest_id));
  }
  const kv::ResolvedInterval from_ranges(deps.database);
  shared.run_here = [&](const Context& c, jobs::SpanAttempt& attempt) {
    const ExportSpec spec = SpecOf(deps, work, attempt.spans());
    return PieceExport(c, deps.database, repository, spec, attempt)
        .Run(work.resolved != nullptr ? *work.resolved : from_ranges);
  };
  shared.describe = [&](const Context&, const std::vector<kv::Span>& spans) -> StatusOr<std::string> {
    ExportSpec spec = SpecOf(deps, work, spans);
    spec.place = *work.place;
    spec.witness = witness;
    return wire::Encode(spec);
  };
  runtime::Mutex mutex{"backup_exporter"};
  std::vector<DataObject> objects;
  shared.finish = [&](const Context& c, const std::vector<kv::Span>& spans, std::string_view result) -> Status {
    FinishedPortion portion;
    RETURN_IF_ERROR(wire::Decode(result, portion));
    portion.spans = spans;
    if (work.on_finished) RETURN_IF_ERROR(work.on_finished(c, portion));
    const runtime::MutexLock lock(mutex);
    std::ranges::move(portion.objects, std::back_inserter(objects));
    return OkStatus();
  };
  shared.observe = [&](jobs::SpanProgress done) {
    if (work.observer) work.observer({.phase = "reading", .bytes_done = done.bytes});
  };
  RETURN_IF_ERROR(coordinator.Run(context, shared));
  std::ranges::stable_sort(objects, {}, [](const DataObject& object) { return object.span.start; });
  return objects;
}

StatusOr<std::string> ServeExport(const Context& context, kv::Database& database, std::string_view payload,
                                  jobs::SpanAttempt& attempt) {
  ExportSpec spec;
  RETURN_IF_ERROR(wire::Decode(payload, spec));
  if (!IsManifestId(spec.manifest_id)) return InvalidArgumentError("a part of a backup has no valid ID");
  ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, spec.place));
  RETURN_IF_ERROR(repository->Read(context, spec.witness).status().Annotate("the node does not share the location"));
  return PieceExport(context, database, *repository, spec, attempt).Run(kv::ResolvedInterval(database));
}

}  // namespace orrery::backup
