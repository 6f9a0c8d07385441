// The system catalogs of publications and subscriptions.
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/system_types.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {
namespace {

Datum IdCell(DescriptorId id) { return Datum::Int(int64_t(id.value())); }

template <void (*kAdd)(const CatalogView&, const PublicationDescriptor&, std::vector<Row>&)>
void ForPublications(const CatalogView& view, std::vector<Row>& rows) {
  for (const PublicationDescriptor& publication : view.access->descriptor().publications) {
    if (publication.database == view.database) kAdd(view, publication, rows);
  }
}

void AddPublication(const CatalogView&, const PublicationDescriptor& publication, std::vector<Row>& rows) {
  Row& row = rows.emplace_back(MakeRow(IdCell(publication.id), Text(publication.name), Datum::Int(publication.owner),
                                       Datum::Bool(publication.all_tables)));
  for (uint32_t action = 1; action < PublicationDescriptor::kAllActions; action *= 2)
    row.push_back(Datum::Bool((publication.actions & action) != 0));
  row.push_back(Datum::Bool(publication.via_root));
}

void AddMemberSchemas(const CatalogView& view, const PublicationDescriptor& publication, std::vector<Row>& rows) {
  for (const PublicationMember& member : publication.members) {
    if (view.access->FindSchema(member.object) != nullptr)
      rows.push_back({IdCell(member.id), IdCell(publication.id), IdCell(member.object)});
  }
}

void AddMemberTables(const CatalogView& view, const PublicationDescriptor& publication, std::vector<Row>& rows) {
  for (const PublicationMember& member : publication.members) {
    const Table* const table = view.relations().FindTable(member.object);
    if (table == nullptr) continue;
    std::vector<int64_t> columns(member.columns.begin(), member.columns.end());
    std::erase_if(columns, [&](int64_t id) { return table->OrdinalOfId(uint32_t(id)) < 0; });
    rows.push_back({IdCell(member.id), IdCell(publication.id), IdCell(member.object),
                    member.filter_sql.empty() ? Datum() : Text(WithColumnNames(member.filter_sql, table->descriptor)),
                    member.columns.empty() ? Datum() : MakeVector(oid::kInt2, columns)});
  }
}

void AddPublishedTables(const CatalogView& view, const PublicationDescriptor& publication, std::vector<Row>& rows) {
  for (const PublishedTable& published : PublishedTables(publication, view.relations().tables())) {
    std::vector<Datum> names;
    for (const ColumnDescriptor& column : published.table->columns()) {
      if (published.Has(column)) names.push_back(Text(column.name));
    }
    rows.push_back(
        {Text(publication.name), Text(published.table->schema_name), Text(published.table->name()),
         Array::OfList(oid::kName, std::move(names)).Pack(),
         published.filter_sql.empty() ? Datum() : Text(ShowExpression(published.filter_sql, Parentheses::kAll))});
  }
}

void AddSubscriptions(const CatalogView& view, std::vector<Row>& rows) {
  for (const SubscriptionDescriptor& one : view.access->descriptor().subscriptions) {
    std::vector<Datum> names;
    for (const std::string& name : one.publications) names.push_back(Text(name));
    rows.push_back({IdCell(one.id), IdCell(one.database), Datum::Int(FromUnsigned(one.skip_lsn)), Text(one.name),
                    Datum::Int(one.owner), Datum::Bool(one.enabled), Datum::Bool(false), Datum::Bool(false), Char('d'),
                    Datum::Bool(one.disable_on_error), Text(view.access->IsSuperuser(view.role) ? one.connection : ""),
                    one.slot.empty() ? Datum() : Text(one.slot), Text(one.synchronous_commit),
                    Array::OfList(oid::kText, std::move(names)).Pack()});
  }
}

}  // namespace

std::span<const RowMaker> ReplicationRowMakers() {
  static constexpr RowMaker kAll[] = {
      {"pg_catalog.pg_publication", kNoTables, &ForPublications<&AddPublication>},
      {"pg_catalog.pg_publication_namespace", kNoTables, &ForPublications<&AddMemberSchemas>},
      {"pg_catalog.pg_publication_rel", kNoTables, &ForPublications<&AddMemberTables>},
      {"pg_catalog.pg_publication_tables", kNoTables, &ForPublications<&AddPublishedTables>},
      {"pg_catalog.pg_subscription", kNoTables, &AddSubscriptions},
  };
  return kAll;
}

}  // namespace orrery::sql
