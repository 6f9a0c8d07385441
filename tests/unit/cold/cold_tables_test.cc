// Which directories of cold objects count as unused, over a database in memory.
#include "orrery/cold/cold_tables.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "support/fake_kv.h"

namespace orrery::cold {
namespace {

using runtime::Context;

// Whether the directory of a table without an anchor is still recorded after a search for unused ones.
StatusOr<bool> KeepsDirectory(const Context& context, sql::DescriptorState state) {
  const auto database = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
  const auto catalog = sql::NewCatalog(context, *database, {.node = NodeId(1)});
  jobs::Registry registry(context, *database, {.node = NodeId(1)});
  const auto lines = observability::NewCallbackSink([](observability::LogLevel, std::string_view) {});
  observability::Logger log(context.runtime().clock(), *lines, observability::LogFormat::kText,
                            observability::LogLevel::kOff);
  const kv::ClusterVersion version;
  observability::Registry metrics;
  ColdObjects objects(1 << 20, metrics);
  services::DataSources sources{*database, *catalog, registry, log, version, 500ms};
  sources.ownership = [](const Context&, const std::string&) { return services::Ownership::kForeign; };
  ColdTables tables(sources, objects);

  sql::TableDescriptor table;
  table.id = DescriptorId(20'000);
  table.storage = DescriptorId(20'001 | kv::kColdStorageBit);
  table.state = state;
  table.columns.push_back({.id = 1, .name = "id", .type = sql::oid::kInt4});
  table.primary_key.push_back({.column_id = 1});
  const ColdFolder folder{.storage = table.storage, .table = table.id, .url = "file:///cold", .folder = "rows"};
  RETURN_IF_ERROR(services::PutClusterRecord(context, *database, folder.name(), folder));
  RETURN_IF_ERROR(database->RunTxn(context, "test", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Put(sql::DescriptorKey(table.id), wire::Encode(table));
    return txn.Run(context, write);
  }));

  RETURN_IF_ERROR(catalog->Start(context));
  const Status searched = tables.DeleteUnusedObjects(context);
  catalog->Stop();
  RETURN_IF_ERROR(searched);
  ASSIGN_OR_RETURN(const auto stored, services::ReadClusterRecord<ColdFolder>(context, *database, folder.name()));
  return !stored.url.empty();
}

TEST(ColdTables, ObjectsOutlastALostAnchorWhileTheirTableExists) {
  runtime::Simulator simulator(1, {});
  const Status status = simulator.Run([](const Context& context) -> Status {
    ASSIGN_OR_RETURN(const bool of_table, KeepsDirectory(context, sql::DescriptorState::kPublic));
    EXPECT_TRUE(of_table);
    ASSIGN_OR_RETURN(const bool of_dropped_table, KeepsDirectory(context, sql::DescriptorState::kDropped));
    EXPECT_FALSE(of_dropped_table);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::cold
