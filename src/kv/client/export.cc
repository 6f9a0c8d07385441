#include "kv/client/export.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "orrery/kv/client/halved_export.h"

namespace orrery::kv {
namespace {

// Of one part. Where little has changed, most answers are empty, and the caller wants to know how far it is.
constexpr int kRequestsMax = 64;

// Merges the parts of two adjacent intervals, up to `both.resume`.
Status MergeExportedHalves(const KvBlock& newer, const KvBlock& older, ExportedPart& both) {
  const auto advance = [&](KvBlock::Cursor& row) {
    return row.Next() && (!both.resume || row.key() < both.resume->start);
  };
  both.versions.Reserve(newer.bytes() + older.bytes());
  auto late = newer.Begin();
  auto early = older.Begin();
  for (bool has_late = advance(late), has_early = advance(early); has_late || has_early;) {
    const bool takes_late = has_late && (!has_early || late.key() <= early.key());
    KvBlock::Cursor& row = takes_late ? late : early;
    both.versions.Append(row.key(), row.value());
    (takes_late ? has_late : has_early) = advance(row);
  }
  return late.malformed() || early.malformed() ? DataLossError("malformed answer to an export") : OkStatus();
}

}  // namespace

StatusOr<ExportedPart> ExportPart(const runtime::Context& context, DistSender& sender, const Span& span,
                                  const ExportOptions& options) {
  ExportedPart part;
  part.resume = span;
  const uint64_t bytes_max = std::max<uint64_t>(options.bytes_max, 1);
  for (int i = 0; i < kRequestsMax && part.resume && part.versions.bytes() < bytes_max; ++i) {
    RETURN_IF_ERROR(context.Check());
    Span& rest = *part.resume;
    // One range at a time: a batch of many would be cut along the whole span for each part. Where it is not known the
    // sender looks further.
    Span here = rest;
    if (const auto range = sender.Locate(context, rest.start); range.ok()) {
      here.end = std::min(rest.end, range->descriptor->end);
    }
    BatchRequest request;
    request.header.ts = options.to;
    request.header.max_bytes = bytes_max - part.versions.bytes();
    request.requests.emplace_back(ExportRequest{.span = here, .from = options.from, .versions = options.versions});
    BatchResponse response = sender.Route(context, request, DistSender::Pieces::kMany);
    if (response.error) return ToStatus(*response.error);
    auto* answer = response.responses.empty() ? nullptr : std::get_if<ExportResponse>(&response.responses[0]);
    if (!answer) return DataLossError("malformed answer to an export");
    part.versions.AppendBlock(answer->versions);
    rest.start = answer->resume ? std::move(answer->resume->start) : std::move(here.end);
    if (rest.start >= rest.end) part.resume.reset();
  }
  return part;
}

StatusOr<ExportedPart> ExportInHalves(const runtime::Context& context, const ResolvedInterval& source, Span span,
                                      const ExportOptions& options, KvBlock* former) {
  StatusOr<ExportedPart> whole = source.Export(context, span, options, former);
  const Timestamp middle{std::midpoint(options.from.wall_ns, options.to.wall_ns), 0};
  const bool is_divisible =
      options.versions == ExportedVersions::kAll && !options.from.IsZero() && options.from < middle;
  if (whole.ok() || !NeedsShorterInterval(whole.status()) || !is_divisible) return whole;
  const std::string end = span.end;
  ASSIGN_OR_RETURN(const ExportedPart newer,
                   ExportInHalves(context, source, span, {middle, options.to, options.versions, options.bytes_max}));
  if (newer.resume) span.end = newer.resume->start;
  ASSIGN_OR_RETURN(const ExportedPart older,
                   ExportInHalves(context, source, span, {options.from, middle, options.versions, options.bytes_max}));
  if (older.resume) span.end = older.resume->start;
  ExportedPart both;
  if (span.end < end) both.resume = Span{span.end, end};
  RETURN_IF_ERROR(MergeExportedHalves(newer.versions, older.versions, both));
  return both;
}

}  // namespace orrery::kv
