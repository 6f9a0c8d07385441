#include "sql/catalog/system_views/described_objects.h"

#include <algorithm>
#include <vector>

#include "orrery/sql/catalog/database_types.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {
namespace {

using Said = std::optional<std::string>;

std::string_view WordForRelation(const RelationEntry& relation) {
  if (relation.index != nullptr) return "index";
  switch (RelationKindLetter(*relation.table)) {
    case 'S': return "sequence";
    case 'v': return "view";
    case 'm': return "materialized view";
    default: return "table";
  }
}

std::string SayType(const DescribedCatalog& catalog, Oid type) {
  return TypeNameOnPath(type, {catalog.path.begin(), catalog.path.end()});
}

std::string SayTypes(const DescribedCatalog& catalog, std::span<const Oid> types) {
  std::string out;
  for (const Oid type : types) out += (out.empty() ? "" : ",") + SayType(catalog, type);
  return "(" + out + ")";
}

std::string SayRelation(const DescribedCatalog& catalog, const RelationEntry& relation) {
  const std::string schema =
      catalog.relations.IsVisible(relation, catalog.path) ? "" : QuoteIdentifier(relation.table->schema_name) + ".";
  return std::string(WordForRelation(relation)) + " " + schema + QuoteIdentifier(relation.name());
}

Said SayPart(const DescribedCatalog& catalog, const RelationEntry& relation, int64_t number) {
  for (const ColumnDescriptor& column : relation.table->columns())
    if (int64_t(column.id) == number) return "column " + column.name + " of " + SayRelation(catalog, relation);
  return std::nullopt;
}

// The registries of types and collations have those of all databases.
bool HasType(const DescribedCatalog& catalog, Oid oid) {
  const UserType* const type = FindUserType(oid);
  if (type == nullptr) return FindType(oid) != nullptr;
  return IsTypeOfDatabase(catalog.access, *type, [&](Oid id) { return catalog.relations.Find(id) != nullptr; });
}

bool HasCollation(const DescribedCatalog& catalog, Oid oid) {
  return oid < kFirstUserOid ||
         std::ranges::count(catalog.access.descriptor().collations, DescriptorId(oid), &CollationDescriptor::id) > 0;
}

Said SayRelationOrPart(const DescribedCatalog& catalog, const DescribedObject& object) {
  if (const RelationEntry* const found = catalog.relations.Find(object.object))
    return object.part == 0 ? SayRelation(catalog, *found) : SayPart(catalog, *found, object.part);
  for (const TypeDescriptor& type : catalog.access.types()) {
    if (Oid(type.relation.value()) != object.object || object.object == 0) continue;
    const std::string whole = "composite type " + SayType(catalog, Oid(type.id.value()));
    if (object.part == 0) return whole;
    const bool has_it = object.part > 0 && object.part <= int64_t(type.attributes.size());
    return has_it ? Said("column " + type.attributes[size_t(object.part) - 1].name + " of " + whole) : std::nullopt;
  }
  return std::nullopt;
}

Said SayDefault(const DescribedCatalog& catalog, Oid object) {
  const RelationEntry* const table = catalog.relations.FindOwner(object);
  if (table == nullptr) return std::nullopt;
  for (const ColumnDescriptor& column : table->table->columns()) {
    const bool is_it = HasShownDefault(column) && catalog.relations.OidOf(HashedObject::kDefault, *table->table,
                                                                          std::to_string(column.id)) == object;
    if (is_it) return "default value for " + *SayPart(catalog, *table, column.id);
  }
  return std::nullopt;
}

Said SayConstraint(const DescribedCatalog& catalog, Oid object) {
  const auto on = [&](const std::string& name, DescriptorId table) -> Said {
    const RelationEntry* const of = catalog.relations.Find(Oid(table.value()));
    return of == nullptr ? std::nullopt : Said("constraint " + name + " on " + SayRelation(catalog, *of));
  };
  if (const RelationEntry* const key = catalog.relations.Find(object); key != nullptr && key->index != nullptr)
    return on(key->name(), key->table->id());
  if (const auto [child, foreign_key] = catalog.relations.FindForeignKey(object); child != nullptr)
    return on(foreign_key->name, child->id());
  if (const CheckDescriptor* const check = catalog.relations.FindCheck(object))
    return on(check->name, catalog.relations.FindOwner(object)->table->id());
  for (const TypeDescriptor& type : catalog.access.types())
    for (const DomainCheck& check : type.checks)
      if (check.oid == object) return "constraint " + check.name;
  return std::nullopt;
}

Said SayPolicy(const DescribedCatalog& catalog, Oid object) {
  for (const TablePtr& table : catalog.relations.tables())
    for (const PolicyDescriptor& policy : table->descriptor.policies)
      if (Oid(policy.id.value()) == object)
        return "policy " + policy.name + " on " + SayRelation(catalog, *catalog.relations.Find(TableOid(*table)));
  return std::nullopt;
}

Said SayRule(const DescribedCatalog& catalog, Oid object) {
  const RelationEntry* const view = catalog.relations.FindOwner(object);
  if (view != nullptr && RuleOid(*view->table) == object) return "rule _RETURN on " + SayRelation(catalog, *view);
  for (const TablePtr& table : catalog.relations.tables())
    for (const RuleDescriptor& rule : table->descriptor.rules)
      if (rule.oid == object)
        return "rule " + rule.name + " on " + SayRelation(catalog, *catalog.relations.Find(TableOid(*table)));
  return std::nullopt;
}

Said SayTrigger(const DescribedCatalog& catalog, Oid object) {
  for (const TablePtr& table : catalog.relations.tables())
    for (const TriggerDescriptor& trigger : table->descriptor.triggers)
      if (trigger.oid == object)
        return "trigger " + trigger.name + " on " + SayRelation(catalog, *catalog.relations.Find(TableOid(*table)));
  return std::nullopt;
}

Said SayStatistics(const DescribedCatalog& catalog, Oid object) {
  for (const TablePtr& table : catalog.relations.tables())
    for (const StatisticsObject& statistics : table->descriptor.statistics)
      if (statistics.id.value() == object) return "statistics object " + QuoteIdentifier(statistics.name);
  return std::nullopt;
}

Said SayPublicationTable(const DescribedCatalog& catalog, Oid object) {
  for (const PublicationDescriptor& publication : catalog.access.descriptor().publications) {
    for (const PublicationMember& member : publication.members) {
      const RelationEntry* const table = catalog.relations.Find(Oid(member.object.value()));
      if (member.id.value() == object && table != nullptr)
        return "publication of " + SayRelation(catalog, *table) + " in publication " + publication.name;
    }
  }
  return std::nullopt;
}

Said SayFunction(const DescribedCatalog& catalog, Oid object) {
  const Function* const function = catalog.functions.FindFunction(object);
  if (function == nullptr) return std::nullopt;
  return "function " + QuoteIdentifier(function->name) + SayTypes(catalog, function->arguments);
}

Said SayOperator(const DescribedCatalog& catalog, Oid object) {
  const Operator* const op = catalog.functions.FindOperator(object);
  if (op == nullptr) return std::nullopt;
  const std::string left = op->left == 0 ? "NONE" : SayType(catalog, op->left);
  return "operator " + std::string(op->name) + "(" + left + "," + SayType(catalog, op->right) + ")";
}

Said SayExtension(const DescribedCatalog& catalog, Oid object) {
  if (object == kFirstExtensionOid) return "extension plpgsql";
  for (const ExtensionDescriptor& extension : catalog.access.descriptor().extensions)
    if (extension.id == object && extension.database == catalog.database)
      return "extension " + QuoteIdentifier(extension.name);
  return std::nullopt;
}

Said SayNamed(std::string_view word, const std::string* name) {
  return name == nullptr ? std::nullopt : Said(std::string(word) + " " + QuoteIdentifier(*name));
}

}  // namespace

std::optional<std::string> DescribeObject(const DescribedCatalog& catalog, const DescribedObject& object) {
  constexpr Oid kFunctions = 1255, kDefaults = 2604, kOperators = 2617, kRules = 2618, kExtensions = 3079,
                kCollations = 3456, kLanguages = 2612, kTriggers = 2620;
  const Oid oid = object.object;
  if (const RoutinePtr routine = FindRoutine(catalog.access, oid);
      routine && CatalogOfRoutine(*routine) == object.class_oid)
    return RoutineText(catalog.access, {catalog.path.begin(), catalog.path.end()}).Described(*routine);
  switch (object.class_oid) {
    case kRelationClass: return SayRelationOrPart(catalog, object);
    case kTypeClass: return HasType(catalog, oid) ? Said("type " + SayType(catalog, oid)) : std::nullopt;
    case kFunctions: return SayFunction(catalog, oid);
    case kOperators: return SayOperator(catalog, oid);
    case kConstraintClass: return SayConstraint(catalog, oid);
    case kDefaults: return SayDefault(catalog, oid);
    case kPolicyClass: return SayPolicy(catalog, oid);
    case kExtensions: return SayExtension(catalog, oid);
    case kLanguages: return oid == kPlpgsqlLanguageOid ? Said("language plpgsql") : std::nullopt;
    case kTriggers: return SayTrigger(catalog, oid);
    case kStatisticsObjectClass: return SayStatistics(catalog, oid);
    case kPublicationTableClass: return SayPublicationTable(catalog, oid);
    case kRules: return SayRule(catalog, oid);
    case kSchemaClass: {
      const SchemaDescriptor* const schema = catalog.access.FindSchema(DescriptorId(oid));
      return SayNamed("schema", schema == nullptr ? nullptr : &schema->name);
    }
    case kRoleClass: {
      const RoleDescriptor* const role = catalog.access.Find(RoleId(oid));
      return SayNamed("role", role == nullptr ? nullptr : &role->name);
    }
    case kDatabaseClass: {
      const DatabaseDescriptor* const database = catalog.access.FindDatabase(DescriptorId(oid));
      return SayNamed("database", database == nullptr ? nullptr : &database->name);
    }
    case kCollations: {
      const Collation* const collation = HasCollation(catalog, oid) ? FindCollation(oid) : nullptr;
      return collation == nullptr ? std::nullopt : Said("collation " + QuoteIdentifier(collation->name));
    }
    default: return std::nullopt;
  }
}

}  // namespace orrery::sql
