#include "replication/standby/standby_source.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/backup/manifest.h"
#include "orrery/base/hash.h"
#include "orrery/kv/api/counter.h"
#include "orrery/kv/api/export.h"
#include "orrery/kv/client/protection.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/types/password.h"
#include "replication/standby/standby_duties.h"

namespace orrery::replication {
namespace {

constexpr uint64_t kStandbyPageBytes = uint64_t{1} << 20;
constexpr Duration kStandbyLagMax = 24h;
constexpr Duration kStandbyCallTimeout = 1min;

StatusOr<uint64_t> ReadClusterCounter(const runtime::Context& context, kv::Database& database, std::string_view name) {
  kv::Batch read;
  read.Get(kv::ClusterKey(name));
  RETURN_IF_ERROR(database.Read(context, read));
  return kv::DecodeCounter(std::get<kv::GetResponse>(read.responses[0]).value);
}

Status ReadStandbyPage(const runtime::Context& context, const services::DataSources& sources,
                       const StandbyRequest& request, StandbyResponse& out) {
  const kv::ResolvedInterval interval(context, sources.database, sources.survey,
                                      {request.from, request.to, request.spans});
  for (const kv::Span& span : request.spans) {
    for (std::optional rest = span; rest;) {
      if (out.versions.bytes() >= kStandbyPageBytes) {
        out.resume = rest->start;
        return OkStatus();
      }
      ASSIGN_OR_RETURN(
          const kv::ExportedPart part,
          interval.Export(context, *rest, {.from = request.from, .to = request.to, .bytes_max = kStandbyPageBytes}));
      out.versions.AppendBlock(part.versions);
      rest = part.resume;
    }
  }
  return OkStatus();
}

Status DigestSpans(const StandbySource& source, const StandbyRequest& request, StandbyResponse& out) {
  const std::string catalog_end = sql::CopiedCatalogSpans().back().end;
  for (const kv::Span& span : request.spans) {
    uint64_t& digest = out.digests.emplace_back();
    RETURN_IF_ERROR(source.Read({span}, {}, request.to, [&](sql::CopiedRecords& page, const std::string&) -> Status {
      for (const auto& [key, value] : page) {
        ASSIGN_OR_RETURN(const std::string plain,
                         key < catalog_end ? sql::ComparableRecord(key, value.value_or("")) : value.value_or(""));
        digest += Hash64(key + plain);
      }
      out.keys += page.size();
      return OkStatus();
    }));
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::string> StandbyIdentity(const runtime::Context& context, kv::Database& database,
                                      const std::string& cluster_id) {
  ASSIGN_OR_RETURN(const uint64_t timeline, ReadClusterCounter(context, database, backup::kTimelineRecord));
  return cluster_id + "/" + std::to_string(std::max<uint64_t>(timeline, 1));
}

StatusOr<uint64_t> LastDescriptorId(const runtime::Context& context, kv::Database& database) {
  return ReadClusterCounter(context, database, kv::kNextDescriptorId);
}

void SkipTo(std::vector<kv::Span>& spans, const std::string& key) {
  std::erase_if(spans, [&](const kv::Span& span) { return span.end <= key; });
  if (!spans.empty()) spans[0].start = std::max(spans[0].start, key);
}

StatusOr<StandbyResponse> ServeStandby(const runtime::Context& context, const services::DataSources& sources,
                                       const StandbyRequest& request) {
  using enum StandbyRequest::Kind;
  StandbyResponse out{.cluster_version = sources.version.active()};
  const Timestamp now = sources.database.Now();
  out.readable = {now.wall_ns - (sources.clock_offset_max + 50ms).count(), 0};
  const auto is_invalid = [](const kv::Span& span) {
    return span.start < kv::kTableDataStart || span.end <= span.start || span.end > kv::kMaxKey;
  };
  if (request.from.wall_ns < 0 || request.to.wall_ns < 0 ||
      std::max(request.from, request.to).wall_ns > now.wall_ns + sources.clock_offset_max.count() ||
      std::ranges::any_of(request.spans, is_invalid))
    return InvalidArgumentError("the request of the standby is out of range");
  if (request.to > out.readable)
    RETURN_IF_ERROR(
        context.runtime().scheduler().SleepFor(context, Duration(request.to.wall_ns - out.readable.wall_ns)));
  if (request.kind == kRead) RETURN_IF_ERROR(ReadStandbyPage(context, sources, request, out));
  if (request.kind == kDigest) RETURN_IF_ERROR(DigestSpans(StandbySource::Local(context, sources), request, out));
  if (request.kind == kDuties) {
    ASSIGN_OR_RETURN(const StandbyDuties duties, ReadDuties(context, sources, request.to.IsZero() ? now : request.to));
    out.duties = wire::Encode(duties);
    return out;
  }
  const Status gone = FailedPreconditionError("the primary no longer has the changes that the standby needs")
                          .WithHint("Create a new standby.");
  const Timestamp since = request.kind == kRead && request.from.IsZero() ? request.to : request.from;
  const Duration left = kStandbyLagMax - Duration(since.IsZero() ? 0 : now.wall_ns - since.wall_ns);
  if (left <= Duration(0)) return gone;
  if (request.kind == kProtect) {
    const std::string owner = StandbyProtection(request.standby);
    if (since.IsZero()) out.readable = now;  // what was dropped earlier may be gone
    ASSIGN_OR_RETURN(const auto held, kv::ListProtections(context, sources.database));
    if (!since.IsZero() && std::ranges::count(held, owner, &kv::Protection::owner) == 0) return gone;
    RETURN_IF_ERROR(
        kv::Protect(context, sources.database, owner, (since.IsZero() ? now : since).Prev(), left + 1h).status());
  }
  ASSIGN_OR_RETURN(out.last_id, request.kind == kRead ? 0 : LastDescriptorId(context, sources.database));
  return out;
}

StandbySource StandbySource::Local(const runtime::Context& context, const services::DataSources& sources) {
  return StandbySource([&](const StandbyRequest& request) { return ServeStandby(context, sources, request); });
}

StatusOr<StandbySource> StandbySource::Remote(const runtime::Context& context, const ConnectToServer& connect,
                                              const StandbyRecord& record) {
  if (!connect) return UnsupportedError("a connection from this node");
  auto connected = connect(context.WithTimeout(10s), {record.connection, "standby"});
  if (!connected.ok()) return connected.status().Annotate("could not connect to the primary");
  const std::shared_ptr<RemoteServer> server = std::move(*connected);
  return StandbySource(
      [&context, server, own = record.own, peer = record.peer](StandbyRequest request) -> StatusOr<StandbyResponse> {
        request.standby = own;
        const runtime::Context limited =
            request.kind == StandbyRequest::Kind::kDigest ? context : context.WithTimeout(kStandbyCallTimeout);
        const auto text =
            server->Value(limited, "SELECT orrery.standby('serve', '" + sql::ToBase64(wire::Encode(request)) + "')");
        if (!text.ok()) return text.status().Annotate("primary");
        StandbyResponse response;
        RETURN_IF_ERROR(wire::Decode(sql::FromBase64(*text).value_or(""), response));
        if (!peer.empty() && response.identity != peer)
          return FailedPreconditionError("the primary is now cluster " + response.identity + " instead of " + peer);
        return response;
      });
}

Status StandbySource::Read(std::vector<kv::Span> spans, Timestamp from, Timestamp to, const TakePage& take) const {
  for (StandbyRequest request{StandbyRequest::Kind::kRead, from, to, std::move(spans)}; !request.spans.empty();) {
    ASSIGN_OR_RETURN(const StandbyResponse response, call_(request));
    sql::CopiedRecords page;
    for (auto pair = response.versions.Begin(); pair.Next();) {
      kv::ExportedVersion version;
      if (!kv::DecodeExportedVersion(pair.value(), version)) return DataLossError("malformed version in an export");
      page.emplace_hint(page.end(), pair.key(), version.value);
    }
    RETURN_IF_ERROR(take(page, response.resume));
    if (response.resume.empty()) break;
    SkipTo(request.spans, response.resume);
  }
  return OkStatus();
}

StatusOr<sql::CopiedRecords> StandbySource::ReadCatalog(Timestamp from, Timestamp to) const {
  sql::CopiedRecords records;
  RETURN_IF_ERROR(Read(sql::CopiedCatalogSpans(), from, to, [&](sql::CopiedRecords& page, const std::string&) {
    records.merge(page);
    return OkStatus();
  }));
  return records;
}

Status AddressedSpans::Apply(const sql::CopiedRecords& records) {
  const kv::Span descriptors = sql::AllDescriptors();
  for (const auto& [key, value] : records) {
    by_descriptor_.erase(key);
    if (!value || !descriptors.Contains(key)) continue;
    ASSIGN_OR_RETURN(const sql::TableDescriptor relation, sql::DecodeDescriptor(*value));
    ASSIGN_OR_RETURN(std::vector<kv::Span> spans, sql::CopiedSpansOf(relation));
    by_descriptor_[key] = {relation.name, std::move(spans)};
  }
  return OkStatus();
}

std::vector<kv::Span> AddressedSpans::Sorted() const {
  std::vector<kv::Span> spans;
  for (const auto& [key, relation] : by_descriptor_)
    spans.insert(spans.end(), relation.second.begin(), relation.second.end());
  std::ranges::sort(spans, {}, &kv::Span::start);
  return spans;
}

std::string AddressedSpans::Describe(const kv::Span& span) const {
  for (const auto& [key, relation] : by_descriptor_)
    if (std::ranges::count(relation.second, span.start, &kv::Span::start) > 0) return "relation " + relation.first;
  return "the catalog";
}

}  // namespace orrery::replication
