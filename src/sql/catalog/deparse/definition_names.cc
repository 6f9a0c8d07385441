#include "sql/catalog/deparse/definition_names.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {

DefinitionNames::DefinitionNames(const runtime::Context& context, CatalogReader& catalog,
                                 const FunctionCatalog& functions, AccessPtr access,
                                 std::function<const Relations&()> relations)
    : catalog_(catalog),
      objects_(context, &catalog, functions, ""),
      access_(std::move(access)),
      relations_(std::move(relations)),
      path_(catalog.SearchPath()) {}

std::string DefinitionNames::Apply(std::string_view sql) const {
  const ObjectNaming naming{
      .constant = [this](Oid type,
                         Oid oid) { return type == oid::kRegclass ? Relation(oid) : objects_.NameOf(type, oid); },
      .row_type = [this](Oid oid) { return Relation(oid); },
      .collation = [this](Oid oid) { return Collation(oid); },
      .extension = [this](std::string_view name) { return ExtensionQualifier(name); },
      .routine = [this](Oid oid) -> ObjectNaming::Name {
        const RoutinePtr routine = FindRoutine(*access_, oid);
        if (!routine) return std::nullopt;
        const std::string name = RoutineText(*access_, path_, nullptr, &objects_.functions()).Name(*routine);
        return routine->kind == RoutineKind::kOperator && name != routine->name ? "OPERATOR(" + name + ")" : name;
      }};
  return WithTypeNames(WithObjectNames(sql, naming), &path_);
}

std::optional<std::string> DefinitionNames::Relation(Oid oid) const {
  const RelationEntry* const found = relations().Find(oid);
  if (found == nullptr) return std::nullopt;
  const std::string name = QuoteIdentifier(found->name());
  return relations().IsVisible(*found, path_) ? name : QuoteIdentifier(found->table->schema_name) + "." + name;
}

std::string DefinitionNames::Collation(Oid oid) const {
  const std::vector<CollationDescriptor>& all = access_->descriptor().collations;
  const auto wanted = std::ranges::find(all, DescriptorId(oid), &CollationDescriptor::id);
  const SchemaDescriptor* const schema = wanted == all.end() ? nullptr : access_->FindSchema(wanted->schema);
  if (schema == nullptr) {
    const sql::Collation* const known = FindCollation(oid);
    return known == nullptr || oid == kDefaultCollation ? "\"default\"" : QuoteIdentifier(known->name);
  }
  const auto first = std::ranges::find_if(path_, [&](const std::string& candidate) {
    const DescriptorId id = catalog_.FindSchema(candidate);
    return std::ranges::any_of(all,
                               [&](const auto& other) { return other.schema == id && other.name == wanted->name; });
  });
  const bool is_visible = first != path_.end() && *first == schema->name && !FindSystemCollation(wanted->name);
  return (is_visible ? "" : QuoteIdentifier(schema->name) + ".") + QuoteIdentifier(wanted->name);
}

std::string DefinitionNames::ExtensionQualifier(std::string_view extension) const {
  for (const ExtensionDescriptor& installed : access_->descriptor().extensions) {
    if (installed.name != extension || installed.database != catalog_.database()) continue;
    const SchemaDescriptor* const schema = access_->FindSchema(installed.schema);
    if (schema != nullptr && schema->name != "pg_catalog" && std::ranges::count(path_, schema->name) == 0) {
      return QuoteIdentifier(schema->name) + ".";
    }
  }
  return "";
}

}  // namespace orrery::sql
