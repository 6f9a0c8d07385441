// pg_collation and what information_schema says of it.
#include "orrery/sql/types/collation.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr int64_t kUtf8 = 6;

Row CollationRow(const CatalogView& view, const Collation& collation, DescriptorId schema, RoleId owner) {
  const bool is_default = collation.oid == kDefaultCollation, is_basic = collation.oid == kUcsBasicCollation;
  const bool is_of_libc = !view.wants_later_columns || collation.builtin_locale == kLibcUtf8Locale;
  const std::string builtin = is_of_libc ? "" : is_basic ? "C" : collation.builtin_locale;
  const bool for_utf8_alone =
      is_basic || collation.oid == kCUtf8Collation || collation.builtin_locale.starts_with("C.");
  const std::string libc = !collation.builtin_locale.empty()            ? collation.builtin_locale
                           : is_basic || collation.oid >= kFirstUserOid ? "C"
                                                                        : collation.name;
  const char provider = is_default ? 'd' : collation.is_icu() ? 'i' : builtin.empty() ? 'c' : 'b';
  const std::string version = provider == 'b' ? "1" : CollationVersion(collation.oid);
  const std::string& locale = provider == 'b' ? builtin : collation.locale;
  return {Datum::Int(collation.oid),
          Text(collation.name),
          Datum::Int(int64_t(schema.value())),
          Datum::Int(owner),
          Char(provider),
          Datum::Bool(!collation.nondeterministic),
          Datum::Int(for_utf8_alone ? kUtf8 : -1),
          provider == 'c' ? Text(libc) : Datum(),
          provider == 'c' ? Text(libc) : Datum(),
          locale.empty() ? Datum() : Text(locale),
          version.empty() ? Datum() : Text(version)};
}

void Collations(const CatalogView& view, std::vector<Row>& rows) {
  for (const auto all : {SystemCollations(), view.wants_later_columns ? LaterCollations() : std::span<Collation>()})
    for (const Collation& collation : all) rows.push_back(CollationRow(view, collation, kPgCatalogSchemaId, kRoleOid));
  for (const CollationDescriptor& made : view.access->descriptor().collations) {
    const SchemaDescriptor* const schema = view.access->FindSchema(made.schema);
    if (schema == nullptr || (schema->database && schema->database != view.database)) continue;
    const Collation collation{Oid(made.id.value()), made.name, made.locale, made.nondeterministic, made.builtin_locale};
    Row& row = rows.emplace_back(CollationRow(view, collation, made.schema, made.owner));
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
