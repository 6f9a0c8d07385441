#include "orrery/sql/catalog/provided_view.h"

#include "orrery/sql/catalog/finding_table.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

class ProvidedTable final : public FindingTable {
 public:
  ProvidedTable(std::function<Status(ViewRead&)> fill, int key) : fill_(std::move(fill)), key_(key) {}

  bool FindsBy(uint32_t ordinal) const override { return int(ordinal) == key_; }
  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    return Find(context, source, {});
  }
  StatusOr<std::vector<Row>> Find(const runtime::Context& context, VirtualContext& source,
                                  const WantedRows& wanted) const override {
    ASSIGN_OR_RETURN(const AccessPtr access, source.catalog.FindAccessOfAll(context));
    std::vector<Row> rows;
    ViewRead read{context, source, *access, wanted.values, rows};
    RETURN_IF_ERROR(fill_(read));
    RETURN_IF_ERROR(context.Check());  // other nodes' rows are missing after a cancellation
    return rows;
  }

 private:
  const std::function<Status(ViewRead&)> fill_;
  const int key_;
};

}  // namespace

TablePtr ProvideView(const ViewShape& shape, std::function<Status(ViewRead&)> fill, std::string_view key) {
  RelationSpec relation{shape.oid, 'v', shape.name, shape.columns};
  for (const RelationSpec& known : PgCatalogRelations2()) {
    if (known.name == shape.name) relation = known;
  }
  auto table = shape.name.starts_with("pg_") ? MakeVirtualTable({"pg_catalog", kPgCatalogSchemaId}, relation)
                                             : MakeVirtualTable({"orrery", kOrrerySchemaId}, relation);
  table->virtual_table = std::make_shared<ProvidedTable>(std::move(fill), table->FindColumn(key));
  return table;
}

}  // namespace orrery::sql
