// pg_extension and what could be in it.
#include <algorithm>

#include "orrery/sql/types/extensions.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

void ExtensionRows(const CatalogView& view, std::vector<Row>& rows) {
  const BuiltinExtension& first = *FindBuiltinExtension(kFirstExtension);
  rows.push_back({Datum::Int(kFirstExtensionOid), Text(first.name), Datum::Int(kRoleOid),
                  Datum::Int(int64_t(kPgCatalogSchemaId.value())), Datum::Bool(false), Text(first.version), Datum(),
                  Datum()});
  for (const ExtensionDescriptor& extension : view.access->descriptor().extensions) {
    if (extension.database != view.database) continue;
    rows.push_back({Datum::Int(extension.id), Text(extension.name), Datum::Int(extension.owner),
                    Datum::Int(int64_t(extension.schema.value())), Datum::Bool(true), Text(extension.version), Datum(),
                    Datum()});
  }
}

bool IsInstalled(const CatalogView& view, std::string_view name) {
  return name == kFirstExtension || std::ranges::any_of(view.access->descriptor().extensions, [&](const auto& other) {
           return other.name == name && other.database == view.database;
         });
}

void AvailableExtensions(const CatalogView& view, std::vector<Row>& rows) {
  for (const BuiltinExtension& extension : BuiltinExtensions()) {
    rows.push_back({Text(extension.name), Text(extension.version),
                    IsInstalled(view, extension.name) ? Text(extension.version) : Datum(), Text(extension.comment)});
  }
}

void ExtensionsOfServer(const CatalogView& /*view*/, std::vector<Row>& rows) {
  for (const BuiltinExtension& extension : BuiltinExtensions())
    rows.push_back({Text(extension.name), Text(extension.version), Text(extension.comment)});
}

void AvailableVersions(const CatalogView& view, std::vector<Row>& rows) {
  for (const BuiltinExtension& extension : BuiltinExtensions()) {
    const bool is_first = extension.name == kFirstExtension;
    rows.push_back({Text(extension.name), Text(extension.version), Datum::Bool(IsInstalled(view, extension.name)),
                    Datum::Bool(true), Datum::Bool(true), Datum::Bool(!is_first),
                    is_first ? Text("pg_catalog") : Datum(), Datum(), Text(extension.comment)});
  }
}

void ExtensionMethods(const CatalogView& view, std::vector<Row>& rows) {
  constexpr Oid kGinHandler = 333;  // vector indexes are inverted ones
  if (!IsInstalled(view, "vector")) return;
  rows.push_back({Datum::Int(kIvfflatOid), Text("ivfflat"), Datum::Int(kGinHandler), Char('i')});
  rows.push_back({Datum::Int(kHnswOid), Text("hnsw"), Datum::Int(kGinHandler), Char('i')});
}

constexpr RowMaker kExtensionMakers[] = {
    {"pg_catalog.pg_am", kNoTables, &ExtensionMethods},
    {"pg_catalog.pg_extension", kNoTables, &ExtensionRows},
    {"pg_catalog.pg_available_extensions", kNoTables, &AvailableExtensions},
    {"pg_catalog.pg_available_extensions()", kNoTables, &ExtensionsOfServer},
    {"pg_catalog.pg_available_extension_versions", kNoTables, &AvailableVersions},
};

}  // namespace

std::span<const RowMaker> ExtensionRowMakers() { return kExtensionMakers; }

}  // namespace orrery::sql
