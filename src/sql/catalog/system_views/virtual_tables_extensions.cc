// pg_extension and what could be in it.
#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_needs.h"
#include "orrery/sql/types/extensions.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

Datum TextOrNull(const std::string& text) { return text.empty() ? Datum() : Text(text); }
Datum ListOrNull(Oid type, std::vector<Datum> values) {
  return values.empty() ? Datum() : Array::OfList(type, std::move(values)).Pack();
}

void ExtensionRows(const CatalogView& view, std::vector<Row>& rows) {
  const BuiltinExtension& first = *FindBuiltinExtension(kFirstExtension);
  rows.push_back({Datum::Int(kFirstExtensionOid), Text(first.name), Datum::Int(kRoleOid),
                  Datum::Int(int64_t(kPgCatalogSchemaId.value())), Datum::Bool(false), Text(first.version), Datum(),
                  Datum()});
  for (const ExtensionDescriptor& extension : view.access->descriptor().extensions) {
    if (extension.database != view.database) continue;
    std::vector<Datum> relations, conditions;
    for (const ExtensionConfiguration& dumped : extension.configuration) {
      relations.push_back(Datum::Int(int64_t(dumped.relation.value())));
      conditions.push_back(Text(dumped.condition));
    }
    rows.push_back({Datum::Int(extension.id), Text(extension.name), Datum::Int(extension.owner),
                    Datum::Int(int64_t(extension.schema.value())),
                    Datum::Bool(!extension.has_script || extension.is_relocatable), Text(extension.version),
                    ListOrNull(oid::kOid, std::move(relations)), ListOrNull(oid::kText, std::move(conditions))});
  }
}

// Empty if it is not installed.
std::string InstalledVersion(const CatalogView& view, std::string_view name) {
  if (name == kFirstExtension) return std::string(FindBuiltinExtension(name)->version);
  for (const ExtensionDescriptor& extension : view.access->descriptor().extensions)
    if (extension.name == name && extension.database == view.database) return extension.version;
  return {};
}

// The built-in extensions too, as if they had files.
std::vector<ExtensionPackage> AllPackages(const CatalogView& view) {
  std::vector<ExtensionPackage> all = view.extension_packages;
  for (const BuiltinExtension& extension : BuiltinExtensions()) {
    const bool is_first = extension.name == kFirstExtension;
    const std::string version(extension.version), required(RequiredExtension(extension.name));
    all.push_back({.name = std::string(extension.name),
                   .default_version = version,
                   .comment = std::string(extension.comment),
                   .schema = is_first ? "pg_catalog" : "",
                   .required = required.empty() ? std::vector<std::string>() : std::vector{required},
                   .is_trusted = IsTrustedExtension(extension.name),
                   .is_relocatable = !is_first,
                   .scripts = {version}});
  }
  std::ranges::sort(all, {}, &ExtensionPackage::name);
  return all;
}

void AvailableExtensions(const CatalogView& view, std::vector<Row>& rows) {
  for (const ExtensionPackage& package : AllPackages(view)) {
    rows.push_back({Text(package.name), TextOrNull(package.default_version),
                    TextOrNull(InstalledVersion(view, package.name)), TextOrNull(package.comment)});
  }
}

void ExtensionsOfServer(const CatalogView& view, std::vector<Row>& rows) {
  for (const ExtensionPackage& package : AllPackages(view))
    rows.push_back({Text(package.name), TextOrNull(package.default_version), TextOrNull(package.comment)});
}

void AvailableVersions(const CatalogView& view, std::vector<Row>& rows) {
  for (const ExtensionPackage& package : AllPackages(view)) {
    std::vector<Datum> required;
    for (const std::string& name : package.required) required.push_back(Text(name));
    for (const std::string& version : package.Versions()) {
      rows.push_back({Text(package.name), Text(version), Datum::Bool(InstalledVersion(view, package.name) == version),
                      Datum::Bool(package.needs_superuser), Datum::Bool(package.is_trusted),
                      Datum::Bool(package.is_relocatable), TextOrNull(package.schema), ListOrNull(oid::kName, required),
                      TextOrNull(package.comment)});
    }
  }
}

void ExtensionMethods(const CatalogView& view, std::vector<Row>& rows) {
  constexpr Oid kGinHandler = 333;  // vector indexes are inverted ones
  constexpr Oid kBtreeHandler = 330;
  if (!InstalledVersion(view, "bloom").empty())
    rows.push_back({Datum::Int(kBloomOid), Text("bloom"), Datum::Int(kBtreeHandler), Char('i')});
  if (InstalledVersion(view, "vector").empty()) return;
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
