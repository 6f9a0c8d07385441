#include "sql/catalog/extensions/cron_commands.h"

#include <algorithm>
#include <array>
#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/extension_files.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/stored_row.h"

namespace orrery::sql {
namespace {

// Null if there is none. As for the scheduler, only the oldest installation of the extension counts.
StatusOr<TablePtr> FindCronTable(const DdlContext& ddl) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccessOfAll(ddl.context));
  const ExtensionDescriptor* oldest = nullptr;
  for (const ExtensionDescriptor& extension : access->descriptor().extensions)
    if (extension.name == kCronExtension && (oldest == nullptr || extension.id < oldest->id)) oldest = &extension;
  const SchemaDescriptor* const schema = oldest != nullptr ? access->FindSchema(oldest->database, "cron") : nullptr;
  if (schema == nullptr) return TablePtr();
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl.lookup.LatestTables(ddl.context));
  const auto found = std::ranges::find_if(tables, [&](const TablePtr& table) {
    return table->descriptor.schema == schema->schema && table->name() == "job";
  });
  return found != tables.end() ? *found : TablePtr();
}

// The database and the command, in that order.
StatusOr<std::vector<TupleReader::Column>> CronColumns(const Table& table) {
  const Status altered = UnsupportedError("reading a table cron.job whose columns or key have been altered");
  if (table.key().size() != 1 || table.key()[0].type != oid::kInt8 || BucketsOf(table.indexes[0]) > 0) return altered;
  std::vector<TupleReader::Column> columns;
  for (const char* name : {"database", "command"}) {
    const int ordinal = table.FindColumn(name);
    if (ordinal < 0 || table.columns()[size_t(ordinal)].type != oid::kText) return altered;
    columns.push_back({table.columns()[size_t(ordinal)].id, oid::kText, uint32_t(columns.size()), Datum()});
  }
  return columns;
}

}  // namespace

StatusOr<std::vector<CronCommand>> ListCronCommands(const DdlContext& ddl, std::string_view database) {
  constexpr uint64_t kPageBytes = uint64_t{4} << 20;
  std::vector<CronCommand> jobs;
  ASSIGN_OR_RETURN(const TablePtr table, FindCronTable(ddl));
  if (!table) return jobs;
  ASSIGN_OR_RETURN(std::vector<TupleReader::Column> columns, CronColumns(*table));
  const TupleReader reader(std::move(columns));
  for (std::optional<kv::Span> rest = kv::Span{table->key_prefix(), ordered::PrefixEnd(table->key_prefix())}; rest;) {
    kv::Batch read;
    read.max_bytes = kPageBytes;
    read.Scan(*rest);
    RETURN_IF_ERROR(ddl.scope.txn()->Run(ddl.context, read));
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    for (auto row = page.rows.Begin(); row.Next();) {
      MarkedRow marked;
      const bool is_marked = row.value().starts_with(char(kValuesApartMark));
      if (is_marked) RETURN_IF_ERROR(wire::Decode(row.value().substr(1), marked));
      std::array<Datum, 2> values;
      RETURN_IF_ERROR(reader.Read(is_marked ? std::string_view(marked.tuple) : row.value(), values));
      if (values[0].is_null() || values[0].as_bytes() != database) continue;
      std::string_view key = row.key().substr(table->key_prefix().size());
      Datum id;
      RETURN_IF_ERROR(ReadKeyColumn(key, oid::kInt8, table->key()[0].direction, id));
      CronCommand& job = jobs.emplace_back(CronCommand{.id = id.as_int(), .text = std::nullopt});
      if (!values[1].is_null()) job.text = std::string(values[1].as_bytes());
    }
    rest = page.resume;
  }
  return jobs;
}

}  // namespace orrery::sql
