// What orrery.cache and orrery.cache_keys show, and metrics tell: rows in memory, and who reads them.
#include <algorithm>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/changes/span_images.h"
#include "orrery/server/cache_messages.h"
#include "orrery/sql/catalog/provided_view.h"
#include "orrery/sql/exec/query_engine.h"
#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/mvcc.h"
#include "server/node.h"

namespace orrery::server {

namespace cell = sql::cell;

using runtime::Context;

namespace {

constexpr Duration kCacheTimeout = 2s;
constexpr size_t kHottestKeys = 100;  // of each node

// None in a node whose engine keeps nothing.
storage::CachedEngineMetrics MetricsOf(const storage::Engine& engine) {
  const auto* const cached = dynamic_cast<const storage::CachedEngine*>(&engine);
  return cached != nullptr ? cached->metrics() : storage::CachedEngineMetrics();
}

}  // namespace

void NodeImpl::RegisterCacheMetrics() {
  using Metrics = storage::CachedEngineMetrics;
  const auto total = [this](const char* name, const char* help, uint64_t Metrics::*field) {
    metrics_.AddCallbackCounter(name, help, [this, field] { return MetricsOf(engine_).*field; });
  };
  const auto now = [this](const char* name, const char* help, uint64_t Metrics::*field) {
    metrics_.AddCallbackGauge(name, help, [this, field] { return double(MetricsOf(engine_).*field); });
  };
  total("orrery_cache_hits_total", "Key lookups served from memory.", &Metrics::hits);
  total("orrery_cache_misses_total", "Key lookups that had to read the store.", &Metrics::misses);
  now("orrery_cache_rows", "Keys whose newest version is in memory.", &Metrics::entries);
  now("orrery_cache_bytes", "Memory used by the cached rows.", &Metrics::bytes);
  metrics_.AddCallbackGauge("orrery_cache_lent_bytes", "Memory used by cached rows that have no local replica.",
                            [this] { return double(client_->sender().lent_bytes()); });
}

CacheReport NodeImpl::ReportCache(const Context& context) {
  const storage::CachedEngineMetrics cached = MetricsOf(engine_);
  const kv::ReadCounts reads = client_->sender().read_counts();
  CacheReport report{.node = self_.node, .rows = cached.entries, .bytes = cached.bytes, .keys = {}};
  report.lent_bytes = client_->sender().lent_bytes();
  report.reads_lent = reads.lent;
  report.reads_asked = reads.asked;
  if (!resp_) return report;
  const cache::RespCounts counts = resp_->counts();
  report.clients = counts.clients;
  report.hits = counts.hits;
  report.misses = counts.misses;
  for (cache::HotKey& hot : resp_->HottestKeys(context, kHottestKeys)) {
    CachedKeyReport& key = report.keys.emplace_back(CachedKeyReport{.name = std::move(hot.name), .hits = hot.reads});
    if (hot.row.empty() || !store_->Follows(hot.row)) continue;
    const auto version = storage::MvccGet(engine_, hot.row, clock_->Peek());
    if (!version.ok() || !*version) continue;  // it is being written, or there is none
    key.written_ns = (*version)->ts.wall_ns;
    key.bytes = (*version)->value.size();
  }
  return report;
}

// Of this node and all others that live; who does not answer is left out.
std::vector<CacheReport> NodeImpl::ReportCaches(const Context& context) {
  std::vector<CacheReport> all = {ReportCache(context)};
  for (const kv::NodeState& node : membership_->Nodes()) {
    if (!node.live || node.descriptor.node == self_.node) continue;
    CacheReport report;
    const auto bytes = runtime_.transport().Call(context.WithTimeout(kCacheTimeout), node.descriptor.node,
                                                 runtime::Method::kCache, "");
    if (bytes.ok() && wire::Decode(*bytes, report).ok()) all.push_back(std::move(report));
  }
  std::ranges::sort(all, [](const CacheReport& a, const CacheReport& b) { return a.node < b.node; });
  return all;
}

void NodeImpl::AddCacheViews(std::vector<sql::TablePtr>& views) {
  constexpr sql::ViewShape kCacheView{15906, "cache",
                                      "node int8, clients int8, hits int8, misses int8, rows int8, bytes int8, "
                                      "lent_bytes int8, reads_lent int8, reads_asked int8"};
  views.push_back(sql::ProvideView(kCacheView, [this](sql::ViewRead& read) {
    for (const CacheReport& r : ReportCaches(read.context)) {
      sql::ViewRow& row = read.rows.emplace_back(1, cell::Int(r.node.value()));
      for (const uint64_t value :
           {r.clients, r.hits, r.misses, r.rows, r.bytes, r.lent_bytes, r.reads_lent, r.reads_asked})
        row.push_back(cell::Int(value));
    }
    return OkStatus();
  }));
  constexpr sql::ViewShape kCacheKeysView{15907, "cache_keys",
                                          "node int8, key text, hits int8, age interval, bytes int8"};
  views.push_back(sql::ProvideView(kCacheKeysView, [this](sql::ViewRead& read) {
    const int64_t now_ns = runtime_.clock().WallNowNs();
    for (const CacheReport& report : ReportCaches(read.context)) {
      for (const CachedKeyReport& key : report.keys) {
        const Duration age(std::max<int64_t>(0, now_ns - key.written_ns));
        const bool is_cached = key.written_ns != 0;
        read.rows.push_back({cell::Int(report.node.value()), sql::Datum::Bytes(key.name), cell::Int(key.hits),
                             is_cached ? cell::Elapsed(age) : sql::Datum(),
                             is_cached ? cell::Int(key.bytes) : sql::Datum()});
      }
    }
    return OkStatus();
  }));
}

sql::QueryEngine* NodeImpl::BuildQueryEngine(runtime::TaskGroup& group) {
  const uint64_t image_bytes = sql::QueryEngine::ImageBytesMax(options_.column_cache_bytes);
  query_engine_ = std::make_shared<sql::QueryEngine>(
      sql::QueryEngineOptions{.node = self_.node,
                              .runtime = runtime_,
                              .database = client_->database(),
                              .sender = client_->sender(),
                              .version = version_,
                              .functions = *functions_,
                              .time_zones = *time_zones_,
                              .memory = sql_memory_,
                              .metrics = metrics_,
                              .images = kv::NewImageSource(engine_, image_bytes),
                              .cache_bytes = options_.column_cache_bytes,
                              .file_bytes = options_.column_file_bytes,
                              .workers = options_.query_workers,
                              .cluster_id = identity_->identity()->cluster_id,
                              .temp_directory = options_.store_folder,
                              .check_disk_space = [this] { return engine_.CheckSpace().status; },
                              .stored_until = kept_bound_,
                              .planted = options_.store.planted});
  group.Spawn({.name = "column files"}, [this](const Context& context) {
    query_engine_->MaintainColumnFiles(context);
    return OkStatus();
  });
  return query_engine_.get();
}

}  // namespace orrery::server
