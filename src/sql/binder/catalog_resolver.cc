#include "sql/binder/catalog_resolver.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/catalog/database_types.h"
#include "orrery/sql/catalog/object_names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/table_collations.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/catalog/unlocked_lookup.h"
#include "orrery/sql/parser/type_modifiers.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/large_objects.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/version_19.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collations.h"

namespace orrery::sql {

namespace {

// The system views that older nodes lack, by pg_class.oid.
bool IsViewOfVersion26(DescriptorId id) {
  constexpr uint64_t kViews[] = {12134, 12138, 12147, 12157, 12166, 12232, 12236, 12240, 12253,
                                 12280, 12293, 12297, 12302, 12307, 12317, 12322, 15888};
  return std::ranges::binary_search(kViews, id.value());
}

std::string FullName(const ParsedTableName& name) {
  return name.schema.empty() ? name.name : name.schema + "." + name.name;
}

}  // namespace

StatusOr<TablePtr> CatalogResolver::FindTable(const ParsedTableName& name, TableLockMode mode) {
  RETURN_IF_ERROR(CheckDatabase(name));
  const bool is_in_policy = !context_.policies().guarded.empty();
  const bool has_ids = context_.options().names_tables_by_id || context_.is_in_stored_query();
  if (name.schema == kRelationsById && has_ids) {
    uint64_t id = 0;
    std::from_chars(name.name.data(), name.name.data() + name.name.size(), id);
    ASSIGN_OR_RETURN(TableUse use,
                     context_.options().catalog.OpenTableById(context_.runtime_context(), DescriptorId(id), mode));
    return UseFound(std::move(use), name);
  }
  // Older releases stored policies as they were written. The reader's search path, on which temporary tables come
  // first, must not change their meaning.
  if (is_in_policy && name.schema.empty()) {
    for (const std::string_view schema :
         {std::string_view("pg_catalog"), std::string_view(context_.policies().schema)}) {
      ASSIGN_OR_RETURN(TableUse use,
                       context_.options().catalog.OpenTable(context_.runtime_context(), schema, name.name, mode));
      if (use.table) return UseFound(std::move(use), name);
    }
  }
  const std::string_view schema = is_in_policy && name.schema.empty() ? std::string_view("public") : name.schema;
  ASSIGN_OR_RETURN(TableUse use,
                   context_.options().catalog.OpenTable(context_.runtime_context(), schema, name.name, mode));
  // These catalogs are empty until the database has large objects.
  if (use.table && use.table->schema_name == "pg_catalog" && name.name.starts_with("pg_largeobject") &&
      !context_.mode().notes && context_.options().catalog.FindSchema(kLargeObjectSchema)) {
    ASSIGN_OR_RETURN(
        use, context_.options().catalog.OpenTable(context_.runtime_context(), kLargeObjectSchema, name.name, mode));
  }
  return UseFound(std::move(use), name);
}

StatusOr<TablePtr> CatalogResolver::UseTable(DescriptorId id) {
  for (const TableUse& use : context_.uses())
    if (use.table->id() == id) return use.table;
  ASSIGN_OR_RETURN(const TableUse use, context_.options().catalog.FindTableById(context_.runtime_context(), id));
  if (!use.table) return InternalError("table " + ToString(id) + " of a foreign key is missing");
  context_.uses().push_back(use);
  return use.table;
}

// If the name is in use, IF NOT EXISTS ignores the rest of the statement. The recorded use prevents a concurrent DROP.
StatusOr<bool> CatalogResolver::IsTaken(const ParsedTableName& name) {
  if (!name.schema.empty() && name.schema != "pg_temp" && !context_.options().catalog.FindSchema(name.schema))
    return context_.Error("3F000", "schema \"" + name.schema + "\" does not exist");
  ASSIGN_OR_RETURN(TableUse use,
                   context_.options().catalog.FindTable(context_.runtime_context(), name.schema, name.name));
  if (!use.table || (use.table->virtual_table && !use.table->is_sequence())) return false;
  use.is_named = true;
  context_.uses().push_back(std::move(use));
  return true;
}

// nextval('s') is planned once, so the plan depends on the version of the sequence, as it does on those of tables.
StatusOr<bool> CatalogResolver::NamesSequence(std::string_view text) {
  const auto names = SplitQualifiedName(text);
  if (!names.ok() || names->size() > 2) return false;
  ASSIGN_OR_RETURN(TableUse use, FindUnlocked(context_.runtime_context(), context_.options().catalog,
                                              names->size() == 2 ? (*names)[0] : "", names->back()));
  if (!use.table || !use.table->is_sequence() || !use.lease) return false;
  use.is_named = true;
  context_.uses().push_back(std::move(use));
  return true;
}

Status CatalogResolver::CheckDatabase(const ParsedTableName& name) const {
  if (name.catalog.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  const DatabaseDescriptor* const database = access->FindDatabase(context_.options().catalog.database());
  if (database != nullptr && database->name == name.catalog) return OkStatus();
  return context_.Error(
      "0A000", "cross-database references are not implemented: \"" + name.catalog + "." + FullName(name) + "\"",
      name.position);
}

Status CatalogResolver::NoTableToChange(const ParsedTableName& name) {
  RETURN_IF_ERROR(CheckDatabase(name));
  if (!name.schema.empty() && name.schema != "pg_temp" && !context_.options().catalog.FindSchema(name.schema))
    return context_.Error("3F000", "schema \"" + name.schema + "\" does not exist");
  ASSIGN_OR_RETURN(const DescriptorId index,
                   context_.options().catalog.FindIndex(context_.runtime_context(), name.schema, name.name));
  if (index) return context_.Error("42809", "\"" + name.name + "\" is an index");
  const std::string full = name.schema.empty() ? name.name : name.schema + "." + name.name;
  return context_.Error("42P01", "relation \"" + full + "\" does not exist");
}

StatusOr<ParsedSelectPtr> CatalogResolver::StoredQuery(std::string_view sql) {
  return ReadStoredQuery(sql, LookupIn(context_.runtime_context(), context_.options().catalog), QueryUse::kBind);
}

StatusOr<Type> CatalogResolver::ResolveType(const ParsedTypeName& name) {
  const std::string& last = name.names.back();
  const bool is_built_in = name.names.size() == 1 || name.names[0] == "pg_catalog";
  const ExtensionType* const brought = FindExtensionType(last);
  const TypeInfo* info = is_built_in || brought ? FindTypeByName(last) : nullptr;
  if (brought && !context_.options().functions.FindFunction(brought->function))
    info = nullptr;  // extension not installed
  if (info && IsTypeOfVersion19(info->oid)) context_.NeedVersion(19);
  if (info && (IsSnapshotType(info->oid) || IsSnapshotType(info->element))) context_.NeedVersion(24);
  if (info && (info->oid == oid::kRegcollation || info->element == oid::kRegcollation)) context_.NeedVersion26();
  if (info && (info->oid == kHalfVector || info->element == kHalfVector)) context_.NeedVersion26();
  if (!info) {
    ASSIGN_OR_RETURN(const Oid made, MadeType(name));
    info = FindType(made);
  }
  if (!info && name.names[0] != kTypesByOid) {
    const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
    ASSIGN_OR_RETURN(TableUse use, context_.options().catalog.FindTable(context_.runtime_context(), schema, last));
    if (use.table && !use.table->is_sequence()) {
      use.is_named = true;
      ASSIGN_OR_RETURN(const TablePtr relation, UseFound(std::move(use), {}));
      info = FindType(KnowRowType(*relation));
    }
  }
  if (info && info->oid >= kFirstUserOid && name.names.size() == 1)
    context_.NoteSchema(name.position, FindUserType(info->oid)->schema);
  static constexpr std::string_view kOfPostgis[] = {"geometry", "geography", "raster", "box2d", "box3d"};
  if (!info && std::ranges::count(kOfPostgis, last) > 0)
    return context_.At(UnsupportedError("type " + last + " of PostGIS"), name.position);
  if (!info && !is_built_in) {
    return context_.Error("42704", "type \"" + name.names[name.names.size() - 2] + "." + last + "\" does not exist",
                          name.position);
  }
  if (!info) {
    // PostgreSQL types that are not supported.
    static constexpr std::string_view kLater[] = {"sparsevec", "oidvector", "int2vector"};
    for (const std::string_view later : kLater)
      if (later == last) return context_.At(UnsupportedError("type " + last), name.position);

    return context_.Error("42704", "type \"" + last + "\" does not exist", name.position);
  }
  Type out{info->oid, -1};
  if (name.array_dimensions > 0 && info->element == oid::kInvalid) {
    out.oid = info->array_oid;
    if (out.oid == oid::kInvalid || !FindType(out.oid))
      return context_.Error("42704", "type \"" + last + "[]\" does not exist", name.position);
  }
  if (std::ranges::count(name.modifiers, kNonIntegerModifier) > 0)
    return context_.Error("22P02", "the modifiers of type " + last + " must be integers", name.position);
  if (!name.modifiers.empty()) {
    auto typmod = MakeTypmod(info->oid, name.modifiers);
    if (!typmod.ok()) return context_.At(typmod.status(), name.position);
    out.typmod = *typmod;
  }
  return out;
}

StatusOr<Oid> CatalogResolver::MadeType(const ParsedTypeName& name) {
  const std::string& last = name.names.back();
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  if (schema == "pg_catalog") return Oid{oid::kInvalid};
  context_.MarkNamesTypes();
  if (schema != kTypesByOid) {
    const std::string written = schema + '\0' + last;
    if (const ResolvedNames* const earlier = context_.options().resolved) {
      const auto known = earlier->types.find(written);
      ASSIGN_OR_RETURN(const AccessPtr now, context_.options().catalog.FindAccess(context_.runtime_context()));
      const TypeDescriptor* const type =
          known == earlier->types.end() ? nullptr : now->FindType(DescriptorId(known->second));
      if (type != nullptr && type->name != last) {
        context_.MarkUncacheable();
        return context_.resolved().types[written] = known->second;
      }
    }
    if (!schema.empty())
      context_.policies().made_for = context_.options().role;  // another role may lack USAGE on the schema
    ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
    // Schema changes are bound for no role, but the names in them are the current user's. Those in stored queries
    // were checked when they were written.
    const SessionInfo* const session = context_.is_in_stored_query() ? nullptr : context_.options().format.session;
    const RoleDescriptor* const user = session != nullptr ? access->Find(session->current_user()) : nullptr;
    auto found = FindTypeNamed(context_.runtime_context(), context_.options().catalog,
                               user != nullptr ? user->id : kRoleOid, schema, last);
    if (found.ok()) context_.resolved().types[written] = *found;
    return found.ok() ? found : context_.At(found.status(), name.position);
  }
  Oid oid = oid::kInvalid;
  const char* const end = last.data() + last.size();
  if (std::from_chars(last.data(), end, oid).ptr != end || oid < kFirstUserOid) return Oid{oid::kInvalid};
  if (FindType(oid) == nullptr)
    RETURN_IF_ERROR(context_.options().catalog.FindAccess(context_.runtime_context()).status());  // registers the type
  RETURN_IF_ERROR(UseRowType(oid));
  const UserType* const made = FindUserType(oid);
  if (made == nullptr || context_.options().format.session == nullptr)
    return FindType(oid) == nullptr ? Oid{oid::kInvalid} : oid;
  // A client can write this form too, and the registry has the types of all databases.
  const auto is_used = [&](Oid relation) {
    // A read of the past finds the table of any database by its ID, but no name for its schema.
    return std::ranges::any_of(context_.uses(), [&](const TableUse& use) {
      return use.table->id().value() == relation && !use.table->schema_name.empty();
    });
  };
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  return IsTypeOfDatabase(*access, *made, is_used) ? oid : Oid{oid::kInvalid};
}

StatusOr<Oid> CatalogResolver::FindCollationNamed(const std::vector<std::string>& names, int position) {
  const std::string& name = names.back();
  const std::string schema = names.size() > 1 ? names[names.size() - 2] : "";
  if (schema.empty() || schema == "pg_catalog") {
    if (const Collation* const found = FindSystemCollation(name)) return found->oid;
    const Collation* const later = FindLaterCollation(name);
    if (later != nullptr && (!schema.empty() || context_.options().format.dialect == Dialect::k17)) {
      context_.NeedVersion26();
      return later->oid;
    }
  } else if (schema != kCollationsByOid && !context_.options().catalog.FindSchema(schema)) {
    return context_.Error("3F000", "schema \"" + schema + "\" does not exist", position);
  }
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  const std::vector<CollationDescriptor>& made = access->descriptor().collations;
  context_.MarkNamesTypes();  // the plan depends on Access
  for (const CollationDescriptor& c : made)
    if (schema == kCollationsByOid && ToString(c.id) == name) return Oid(c.id.value());
  if (!schema.empty() && schema != kCollationsByOid) {
    const BinderOptions& options = context_.options();
    context_.policies().made_for = options.role;  // another role may lack USAGE on the schema
    const SessionInfo* const session = options.format.session;
    const RoleDescriptor* const role = session != nullptr ? access->Find(session->current_user()) : nullptr;
    const bool is_stored = context_.nesting().expr != nullptr && context_.nesting().expr->is_stored;
    if (role != nullptr && !is_stored &&
        (SchemaPrivileges(*access, role->id, options.catalog.FindSchema(schema)).held & privilege::kUsage) == 0)
      return context_.At(PermissionDenied("schema", schema), position);
  }
  const auto in_schema = [&](DescriptorId id) -> Oid {
    for (const CollationDescriptor& c : made)
      if (c.schema == id && c.name == name) return Oid(c.id.value());
    return 0;
  };
  const std::vector<std::string> path = schema.empty() ? context_.options().catalog.SearchPath() : std::vector{schema};
  for (const std::string& at : path)
    if (const Oid found = made.empty() ? 0 : in_schema(context_.options().catalog.FindSchema(at))) return found;
  // Before cluster version 13, stored definitions have the unqualified name. They are read with any search path.
  for (const CollationDescriptor& c : made) {
    const SchemaDescriptor* const in = access->FindSchema(c.schema);
    if (schema.empty() && c.name == name && in && in->database == context_.options().catalog.database())
      return Oid(c.id.value());
  }
  const std::string full = schema.empty() ? name : schema + "." + name;
  return context_.Error("42704", "collation \"" + full + "\" for encoding \"UTF8\" does not exist", position);
}

StatusOr<Oid> CatalogResolver::CollationOf(Type type, const std::vector<std::string>& name, int position) {
  if (name.empty()) {
    const UserType* const made = FindUserType(type.oid);
    if (made == nullptr || made->info.kind != 'd') return Oid{0};
    const DescriptorId id(made->info.oid);
    ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
    const TypeDescriptor* const domain = access->FindType(id);
    return domain != nullptr ? domain->collation : 0;
  }
  ASSIGN_OR_RETURN(const Oid collation, FindCollationNamed(name, position));
  if (!IsCollatable(type.oid))
    return context_.Error("42804", "collations are not supported by type " + std::string(TypeName(type.oid)), position);
  return collation == kDefaultCollation ? 0 : collation;
}

StatusOr<TablePtr> CatalogResolver::UseFound(TableUse use, const ParsedTableName& name) {
  if (!use.table) return NoRelation(name);
  if (name.schema.empty()) context_.NoteSchema(name.position, use.table->schema_name);
  if (use.table->virtual_table && IsViewOfVersion26(use.table->id())) context_.NeedVersion26();
  // A plan for a table that this transaction has changed cannot be shared.
  if ((!use.lease && !use.table->virtual_table) || use.may_be_hidden) context_.MarkUncacheable();
  if (!use.table->descriptor.key_collations.empty()) RETURN_IF_ERROR(CheckKeyCollations(use.table->descriptor));
  return context_.uses().emplace_back(std::move(use)).table;
}

// Like PostgreSQL, mentions a WITH query of that name that cannot be referenced from here.
Status CatalogResolver::NoRelation(const ParsedTableName& name) const {
  const std::string full = name.schema.empty() ? name.name : name.schema + "." + name.name;
  const Status missing = context_.Error("42P01", "relation \"" + full + "\" does not exist", name.position);
  const auto hidden = std::find_if(context_.nesting().hidden_ctes.begin(), context_.nesting().hidden_ctes.end(),
                                   [&](const ParsedCte* cte) { return name.schema.empty() && cte->name == name.name; });
  if (hidden == context_.nesting().hidden_ctes.end()) return missing;
  if ((*hidden)->change && (*hidden)->recursive)
    return context_.Error("42P19", "recursive query \"" + name.name + "\" must not contain data-modifying statements",
                          (*hidden)->position);
  return missing
      .WithDetail("There is a WITH item named \"" + name.name +
                  "\", but it cannot be referenced from this part of the query.")
      .WithHint("Use WITH RECURSIVE, or re-order the WITH items to remove forward references.");
}

Status CatalogResolver::UseRowType(Oid type) {
  const UserType* const made = FindUserType(type);
  return made == nullptr || made->relation == 0 ? OkStatus() : RowTypeOfRelation(DescriptorId(made->relation)).status();
}

StatusOr<Oid> CatalogResolver::RowTypeOfRelation(DescriptorId relation) {
  for (const TableUse& use : context_.uses())
    if (use.table->id() == relation) return KnowRowType(*use.table);
  if (relation.value() < kFirstUserOid) return Oid{0};
  ASSIGN_OR_RETURN(TableUse use, context_.options().catalog.FindTableById(context_.runtime_context(), relation));
  if (!use.table) return Oid{0};
  use.is_named = true;
  ASSIGN_OR_RETURN(const TablePtr table, UseFound(std::move(use), {}));
  return KnowRowType(*table);
}

StatusOr<Type> CatalogResolver::TypeOfColumn(const ParsedTypeName& name) {
  const size_t size = name.names.size();
  if (size < 2) return context_.Error("42601", "invalid type name \"" + name.names[0] + "%TYPE\"");
  const std::string& relation = name.names[size - 2];
  const auto row = ResolveType({.names = {name.names.begin(), name.names.end() - 1}});
  if (row.status().sqlstate() == "42704")
    return context_.Error("42P01", "relation \"" + relation + "\" does not exist");
  RETURN_IF_ERROR(row.status());
  for (const RowColumn& column : ColumnsOfComposite(row->oid))
    if (column.name == name.names.back()) return column.type;
  return context_.Error("42703",
                        "column \"" + name.names.back() + "\" of relation \"" + relation + "\" does not exist");
}

}  // namespace orrery::sql
