// What feeds, cold data and replication share: the parts of the node that they use, and views over their records.
#pragma once

#include <functional>
#include <vector>

#include "orrery/jobs/registry.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/resolved_interval.h"
#include "orrery/observability/log.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/provided_view.h"

namespace orrery::services {

// Whether something outside the cluster may be used after a recovery.
enum class Ownership : uint8_t { kOwn, kUndecided, kForeign };

struct DataSources {
  kv::Database& database;
  sql::Catalog& catalog;
  jobs::Registry& jobs;
  observability::Logger& log;
  const kv::ClusterVersion& version;
  Duration clock_offset_max;
  kv::SurveyChanges survey = {};
  std::function<void()> update_conditions = {};  // soon, because their records have changed. DataServices sets it
  // Of a subscription's slot or a directory of cold objects, by the name of its cluster record. Likewise.
  std::function<StatusOr<Ownership>(const runtime::Context&, const std::string& record)> ownership = {};
};

// The committed descriptor, without a lease. Null if there is none.
StatusOr<sql::TablePtr> ReadTable(const runtime::Context& context, kv::Database& database, const sql::Access& access,
                                  DescriptorId id);
// "public.t", quoted as necessary.
std::string QualifiedName(const sql::Table& table);

struct RecordViewRead : sql::ViewRead {
  kv::Database& database;
};
// ProvideView for a function that reads cluster records.
sql::TablePtr MakeRecordView(kv::Database& database, const sql::ViewShape& shape, Status (*fill)(RecordViewRead&));

}  // namespace orrery::services
