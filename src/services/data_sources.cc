#include "orrery/services/data_sources.h"

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::services {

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

sql::TablePtr MakeRecordView(kv::Database& database, const sql::ViewShape& shape, Status (*fill)(RecordViewRead&)) {
  return sql::ProvideView(shape, [&database, fill](const sql::ViewRead& base) {
    RecordViewRead read{base, database};
    return fill(read);
  });
}

}  // namespace orrery::services
