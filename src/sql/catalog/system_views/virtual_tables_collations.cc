// pg_collation and what information_schema says of it.
#include "orrery/sql/types/collation.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr int64_t kUtf8 = 6;

Row CollationRow(const Collation& collation, DescriptorId schema, RoleId owner) {
  const bool is_default = collation.oid == kDefaultCollation;
  const bool for_utf8_alone = collation.oid == kUcsBasicCollation || collation.oid == kCUtf8Collation;
  const std::string libc = collation.oid == kUcsBasicCollation ? "C" : collation.name;
  const bool is_libc = !is_default && !collation.is_icu();
  const std::string version = CollationVersion(collation.oid);
  return {Datum::Int(collation.oid),
          Text(collation.name),
          Datum::Int(int64_t(schema.value())),
          Datum::Int(owner),
          Char(is_default ? 'd'
               : is_libc  ? 'c'
                          : 'i'),
          Datum::Bool(!collation.nondeterministic),
          Datum::Int(for_utf8_alone ? kUtf8 : -1),
          is_libc ? Text(libc) : Datum(),
          is_libc ? Text(libc) : Datum(),
          is_libc || is_default ? Datum() : Text(collation.locale),
          version.empty() ? Datum() : Text(version)};
}

void Collations(const CatalogView& view, std::vector<Row>& rows) {
  for (const Collation& collation : SystemCollations())
    rows.push_back(CollationRow(collation, kPgCatalogSchemaId, kRoleOid));
  for (const CollationDescriptor& made : view.access->descriptor().collations) {
    const SchemaDescriptor* const schema = view.access->FindSchema(made.schema);
    if (schema == nullptr || (schema->database && schema->database != view.database)) continue;
    Row& row = rows.emplace_back(
        CollationRow({Oid(made.id.value()), made.name, made.locale, made.nondeterministic}, made.schema, made.owner));
    if (!made.locale.empty()) row.back() = Text(made.version);
  }
}

void InformationCollations(const CatalogView& view, std::vector<Row>& rows) {
  for (const Collation& collation : SystemCollations())
    rows.push_back({DatabaseName(view), Text("pg_catalog"), Text(collation.name), Text("NO PAD")});
}

void Applicability(const CatalogView& view, std::vector<Row>& rows) {
  for (const Collation& collation : SystemCollations())
    rows.push_back({DatabaseName(view), Text("pg_catalog"), Text(collation.name), Datum(), Datum(), Text("UTF8")});
}

constexpr RowMaker kMakers[] = {
    {"pg_catalog.pg_collation", kNoTables, &Collations},
    {"information_schema.collations", kNoTables, &InformationCollations},
    {"information_schema.collation_character_set_applicability", kNoTables, &Applicability},
};

}  // namespace

std::span<const RowMaker> CollationRowMakers() { return kMakers; }

}  // namespace orrery::sql
