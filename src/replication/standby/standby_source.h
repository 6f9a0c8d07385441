// StandbySource reads a cluster's raw keys for a standby: locally, or through a connection to the primary. Not
// thread-safe.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "orrery/replication/remote_server.h"
#include "orrery/services/data_sources.h"
#include "orrery/sql/catalog/standby_catalog.h"
#include "replication/standby/standby_records.h"

namespace orrery::replication {

// The cluster's ID and timeline.
StatusOr<std::string> StandbyIdentity(const runtime::Context& context, kv::Database& database,
                                      const std::string& cluster_id);
StatusOr<uint64_t> LastDescriptorId(const runtime::Context& context, kv::Database& database);
inline std::string StandbyProtection(const std::string& standby) { return "standby " + standby; }
// Removes what lies before the key from sorted spans.
void SkipTo(std::vector<kv::Span>& spans, const std::string& key);

// Leaves `identity` empty.
StatusOr<StandbyResponse> ServeStandby(const runtime::Context& context, const services::DataSources& sources,
                                       const StandbyRequest& request);

class StandbySource {
 public:
  using Call = std::function<StatusOr<StandbyResponse>(const StandbyRequest&)>;
  // The references must outlive the results.
  static StandbySource Local(const runtime::Context& context, const services::DataSources& sources);
  // Calls fail unless the server is the record's peer, if it has one.
  static StatusOr<StandbySource> Remote(const runtime::Context& context, const ConnectToServer& connect,
                                        const StandbyRecord& record);

  StatusOr<StandbyResponse> Ask(const StandbyRequest& request) const { return call_(request); }
  // `resume` is empty for the last page.
  using TakePage = std::function<Status(sql::CopiedRecords& page, const std::string& resume)>;
  Status Read(std::vector<kv::Span> spans, Timestamp from, Timestamp to, const TakePage& take) const;
  StatusOr<sql::CopiedRecords> ReadCatalog(Timestamp from, Timestamp to) const;

 private:
  explicit StandbySource(Call call) : call_(std::move(call)) {}

  Call call_;
};

// The spans of rows that a catalog addresses.
class AddressedSpans {
 public:
  Status Apply(const sql::CopiedRecords& records);
  std::vector<kv::Span> Sorted() const;
  // "relation t", or "the catalog".
  std::string Describe(const kv::Span& span) const;

 private:
  std::map<std::string, std::pair<std::string, std::vector<kv::Span>>> by_descriptor_;  // with the relation's name
};

}  // namespace orrery::replication
