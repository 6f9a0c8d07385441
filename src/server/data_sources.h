// What cold data and logical replication share: the parts of the node that they use, and views over their records.
#pragma once

#include <functional>
#include <vector>

#include "orrery/jobs/registry.h"
#include "orrery/kv/client/database.h"
#include "orrery/observability/log.h"
#include "orrery/sql/catalog/catalog.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::server {

struct DataSources {
  kv::Database& database;
  sql::Catalog& catalog;
  jobs::Registry& jobs;
  observability::Logger& log;
  const kv::ClusterVersion& version;
  Duration clock_offset_max;
  std::function<void()> update_conditions = {};  // soon, because their records have changed. DataServices sets it
};

// The committed descriptor, without a lease. Null if there is none.
StatusOr<sql::TablePtr> ReadTable(const runtime::Context& context, kv::Database& database, const sql::Access& access,
                                  DescriptorId id);
// "public.t", quoted as necessary.
std::string QualifiedName(const sql::Table& table);

struct RecordViewRead {
  const runtime::Context& context;
  kv::Database& database;
  sql::VirtualContext& source;
  const sql::Access& access;
  std::vector<sql::Row> rows = {};
};
// A view of schema `orrery`; or, if `relation` has only a name, the relation of pg_catalog.
sql::TablePtr MakeRecordView(kv::Database& database, sql::RelationSpec relation, Status (*fill)(RecordViewRead&));

}  // namespace orrery::server
