#include "server/data_sources.h"

#include "orrery/sql/parser/parser.h"
#include "sql/catalog/records.h"

namespace orrery::server {
namespace {

class RecordView final : public sql::VirtualTable {
 public:
  RecordView(kv::Database& database, Status (*fill)(RecordViewRead&)) : database_(database), fill_(fill) {}

  StatusOr<std::vector<sql::Row>> Rows(const runtime::Context& context, sql::VirtualContext& source) const override {
    ASSIGN_OR_RETURN(const sql::AccessPtr access, source.catalog.FindAccess(context));
    RecordViewRead read{context, database_, source, *access};
    RETURN_IF_ERROR(fill_(read));
    return std::move(read.rows);
  }

 private:
  kv::Database& database_;
  Status (*const fill_)(RecordViewRead&);
};

}  // namespace

StatusOr<sql::TablePtr> ReadTable(const runtime::Context& context, kv::Database& database, const sql::Access& access,
                                  DescriptorId id) {
  kv::Batch read;
  read.Get(sql::DescriptorKey(id));
  RETURN_IF_ERROR(database.Read(context, read));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!bytes) return sql::TablePtr();
  ASSIGN_OR_RETURN(const sql::TableDescriptor table, sql::DecodeDescriptor(*bytes));
  const sql::SchemaDescriptor* const schema = access.FindSchema(table.schema);
  return sql::MakeTable(table, schema != nullptr ? schema->name : "");
}

std::string QualifiedName(const sql::Table& table) {
  return sql::QuoteIdentifier(table.schema_name) + "." + sql::QuoteIdentifier(table.name());
}

sql::TablePtr MakeRecordView(kv::Database& database, sql::RelationSpec relation, Status (*fill)(RecordViewRead&)) {
  sql::Schema schema{"orrery", sql::kOrrerySchemaId};
  for (const sql::RelationSpec& known : sql::PgCatalogRelations2()) {
    if (known.name != relation.name) continue;
    relation = known;
    schema = {"pg_catalog", sql::kPgCatalogSchemaId};
  }
  auto table = sql::MakeVirtualTable(schema, relation);
  table->virtual_table = std::make_shared<RecordView>(database, fill);
  return table;
}

}  // namespace orrery::server
