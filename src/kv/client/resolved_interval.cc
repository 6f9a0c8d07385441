#include "orrery/kv/client/resolved_interval.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/export.h"

namespace orrery::kv {
namespace {

Status SelectVersions(const KvBlock& all, const Span& span, const ExportOptions& options, KvBlock& out,
                      KvBlock* former) {
  std::optional<std::string_view> selected;  // the last key, until its former version is found
  for (auto row = all.Begin(); row.Next() && row.key() < span.end;) {
    ExportedVersion version;
    if (!DecodeExportedVersion(row.value(), version)) return DataLossError("malformed version in an export");
    if (row.key() < span.start || version.ts > options.to) continue;
    if (version.ts > options.from) {
      if (std::exchange(selected, row.key()) != row.key() || options.versions == ExportedVersions::kAll)
        out.Append(row.key(), row.value());
    } else if (std::exchange(selected, std::nullopt) == row.key() && former != nullptr) {
      former->Append(row.key(), row.value());
    }
  }
  return OkStatus();
}

// Only an ordinary export replaces an anchor with the rows that it stands for.
bool HasColdAnchor(const ChangedSpan& changed) {
  if (changed.span.end <= kColdKeysStart) return false;
  for (auto row = changed.versions.Begin(); row.Next();)
    if (!ColdAnchorOf(row.key()).empty()) return true;
  return false;
}

}  // namespace

ResolvedInterval::ResolvedInterval(const runtime::Context& context, Database& database, const SurveyChanges& survey,
                                   ResolveChangesRequest request)
    : database_(&database), request_(std::move(request)) {
  constexpr uint64_t kBytesPerStore = uint64_t{4} << 20;
  if (!survey || request_.from.IsZero() || request_.from >= request_.to || request_.spans.empty()) return;
  std::ranges::sort(request_.spans, {}, &Span::start);
  request_.bytes_max = kBytesPerStore;
  std::vector<ChangedSpan> all;
  for (ResolvedChanges& store : survey(context, request_)) {
    for (Span& span : store.unchanged) all.push_back({std::move(span), {}});
    std::erase_if(store.changed, HasColdAnchor);
    std::ranges::move(store.changed, std::back_inserter(all));
  }
  std::ranges::stable_sort(all, [](const auto& a, const auto& b) { return a.span.start < b.span.start; });
  for (ChangedSpan& next : all) {  // two stores report a range whose lease has moved between them
    if (!spans_.empty()) next.span.start = std::max(next.span.start, spans_.back().span.end);
    if (next.span.start < next.span.end) spans_.push_back(std::move(next));
  }
}

StatusOr<ExportedPart> ResolvedInterval::Export(const runtime::Context& context, const Span& span,
                                                const ExportOptions& options, KvBlock* former) const {
  if (options.from < request_.from || options.to > request_.to) return database_->Export(context, span, options);
  auto known = std::ranges::partition_point(spans_, [&](const ChangedSpan& one) { return one.span.end <= span.start; });
  ExportedPart part;
  std::string reached = span.start;
  if (known == spans_.end() || known->span.start > reached) {
    reached = known == spans_.end() ? span.end : std::min(span.end, known->span.start);
    ASSIGN_OR_RETURN(part, database_->Export(context, {span.start, reached}, options));
    if (part.resume) reached = std::exchange(part.resume, std::nullopt).value_or(Span()).start;
  } else {
    do {
      const Span here{reached, std::min(span.end, known->span.end)};
      RETURN_IF_ERROR(
          SelectVersions(known->versions, here, options, part.versions, request_.wants_former != 0 ? former : nullptr));
      reached = here.end;
    } while (++known != spans_.end() && known->span.start == reached && part.versions.bytes() < options.bytes_max);
  }
  if (reached < span.end) part.resume = Span{reached, span.end};
  return part;
}

std::vector<Span> ResolvedInterval::Unchanged() const {
  std::vector<Span> spans;
  for (const ChangedSpan& one : spans_)
    if (one.versions.empty()) spans.push_back(one.span);
  return spans;
}

}  // namespace orrery::kv
