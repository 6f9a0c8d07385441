// has_table_privilege and its kind: PostgreSQL documentation, table 9.70. Names of roles, objects and privileges must
// exist. What the role has is the catalog's to say (CatalogInfo::RightsOn).
#include <algorithm>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/system_columns.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

constexpr Oid kPlpgsql = 13567;  // pg_language.oid

enum class Object : uint8_t {
  kTable,
  kColumn,
  kAnyColumn,
  kSequence,
  kSchema,
  kDatabase,
  kFunction,
  kLanguage,
  kTablespace,
  kType,
  kWrapper,
  kServer,
  kParameter
};

struct Kind {
  std::string_view symbol;      // has_<symbol>_privilege_…
  std::string_view privileges;  // between bars, in lower case
};

const Kind& KindOf(Object object) {
  static constexpr Kind kKinds[] = {
      {"table", "|select|insert|update|delete|truncate|references|trigger|maintain|rule|"},
      {"column", "|select|insert|update|references|"},
      {"any_column", "|select|insert|update|references|"},
      {"sequence", "|usage|select|update|"},
      {"schema", "|create|usage|"},
      {"database", "|create|temporary|temp|connect|"},
      {"function", "|execute|"},
      {"language", "|usage|"},
      {"tablespace", "|create|"},
      {"type", "|usage|"},
      {"foreign_data_wrapper", "|usage|"},
      {"server", "|usage|"},
      {"parameter", "|set|alter system|"},
  };
  return kKinds[size_t(object)];
}

Status Missing(std::string_view sqlstate, std::string_view what, std::string_view name) {
  return {Code::kNotFound, sqlstate, std::string(what) + " \"" + std::string(name) + "\" does not exist"};
}

bool IsText(const Datum& value) { return value.kind() == Datum::Kind::kBytes; }

class Question {
 public:
  Question(const EvalContext& context, Object object) : context_(context), object_(object) {}

  // Arguments: perhaps a role, the object, of a column its name or number, the privileges.
  Status Answer(Args a, Datum* out) {
    const size_t named = object_ == Object::kColumn ? 2 : 1;
    const Datum current = Datum::Borrowed(session().current_user());
    const bool names_role = a.size() > named + 1;
    ASSIGN_OR_RETURN(role_, RoleOf(names_role ? a[0] : current));
    if (names_role) a = a.subspan(1);
    ASSIGN_OR_RETURN(bool exists, Exists(a[0]));
    if (exists && object_ == Object::kColumn) {
      ASSIGN_OR_RETURN(exists, ColumnExists(a[1]));
    }
    std::optional<CatalogInfo::RoleRights> rights;
    if (exists) {
      ASSIGN_OR_RETURN(rights, Rights());
    }
    ASSIGN_OR_RETURN(const bool granted, HasAny(a[named].as_bytes(), rights.value_or(CatalogInfo::RoleRights())));
    *out = rights ? Datum::Bool(granted) : Datum();
    return OkStatus();
  }

 private:
  const SessionInfo& session() const {
    static const SessionInfo kDefault;
    return context_.format.session == nullptr ? kDefault : *context_.format.session;
  }

  // 0 is PUBLIC.
  StatusOr<Oid> RoleOf(const Datum& role) const {
    if (!IsText(role)) return Oid(role.as_int());
    if (role.as_bytes() == "public") return Oid(0);
    CatalogInfo* const catalog = session().catalog_info();
    if (catalog == nullptr) return UnsupportedError("this function without a catalog");
    ASSIGN_OR_RETURN(const std::optional<Oid> found, catalog->FindRole(role.as_bytes()));
    if (found) return *found;
    return Missing("42704", "role", role.as_bytes());
  }

  StatusOr<std::optional<CatalogInfo::RoleRights>> Rights() const {
    using enum CatalogInfo::Securable;
    CatalogInfo* const catalog = session().catalog_info();
    if (catalog == nullptr) return std::optional<CatalogInfo::RoleRights>();
    switch (object_) {
      case Object::kTable:
      case Object::kSequence: return catalog->RightsOn(kRelation, oid_, 0, role_);
      case Object::kColumn: return catalog->RightsOn(kColumn, oid_, column_, role_);
      case Object::kAnyColumn: return catalog->RightsOn(kAnyColumn, oid_, 0, role_);
      case Object::kSchema: return catalog->RightsOn(kSchema, oid_, 0, role_);
      case Object::kDatabase: return catalog->RightsOn(kDatabase, oid_, 0, role_);
      case Object::kFunction: return catalog->RightsOn(kFunction, oid_, 0, role_);
      case Object::kLanguage: return catalog->RightsOn(kLanguage, oid_, 0, role_);
      case Object::kType: return catalog->RightsOn(kType, oid_, 0, role_);
      default: return catalog->RightsOn(kNothingGranted, oid_, 0, role_);
    }
  }

  // One of a comma-separated list is enough.
  StatusOr<bool> HasAny(std::string_view list, CatalogInfo::RoleRights rights) const {
    bool granted = false;
    while (true) {
      const size_t comma = list.find(',');
      std::string_view word = list.substr(0, comma);
      constexpr std::string_view kBlanks = " \t\n\r\f\v";
      word.remove_prefix(std::min(word.find_first_not_of(kBlanks), word.size()));
      word.remove_suffix(word.size() - (word.find_last_not_of(kBlanks) + 1));
      ASSIGN_OR_RETURN(const bool has, Has(word, rights));
      granted = granted || has;
      if (comma == std::string_view::npos) return granted;
      list.remove_prefix(comma + 1);
    }
  }

  StatusOr<bool> Has(std::string_view word, CatalogInfo::RoleRights rights) const {
    std::string name;
    for (const char c : word) name += c >= 'A' && c <= 'Z' ? char(c + 32) : c;
    constexpr std::string_view kOption = " with grant option";
    const bool with_option = name.ends_with(kOption);
    if (with_option) name.resize(name.size() - kOption.size());
    const bool known = !name.empty() && KindOf(object_).privileges.find("|" + name + "|") != std::string_view::npos;
    if (!known) {
      return Status(Code::kInvalidArgument, "22023", "unrecognized privilege type: \"" + std::string(word) + "\"");
    }
    return ((with_option ? rights.grantable : rights.held) & BitOf(name)) != 0;
  }

  // As PostgreSQL's AclMode numbers them.
  static uint32_t BitOf(std::string_view name) {
    constexpr std::string_view kNames[] = {"insert",     "select",  "update",  "delete",       "truncate",
                                           "references", "trigger", "execute", "usage",        "create",
                                           "temporary",  "connect", "set",     "alter system", "maintain"};
    if (name == "temp") name = "temporary";
    const auto found = std::find(std::begin(kNames), std::end(kNames), name);
    return found == std::end(kNames) ? 0 : 1u << (found - std::begin(kNames));  // rule: of old, granted to nobody
  }

  StatusOr<bool> Exists(const Datum& object) {
    if (!IsText(object)) return ExistsNumbered(Oid(object.as_int()));
    const std::string_view name = object.as_bytes();
    switch (object_) {
      case Object::kTable:
      case Object::kColumn:
      case Object::kAnyColumn:
      case Object::kSequence: {
        ASSIGN_OR_RETURN(oid_, session().RegLookup(oid::kRegclass, name));
        return object_ == Object::kSequence ? SequenceExists() : StatusOr<bool>(true);
      }
      case Object::kSchema: return Found(session().RegLookup(oid::kRegnamespace, QuoteIdent(name)));
      case Object::kFunction: return Found(session().RegLookup(oid::kRegprocedure, name));
      case Object::kType: return Found(session().RegLookup(oid::kRegtype, name));
      case Object::kDatabase: {
        CatalogInfo* const catalog = session().catalog_info();
        if (catalog == nullptr) return UnsupportedError("this function without a catalog");
        ASSIGN_OR_RETURN(const std::optional<Oid> database, catalog->FindDatabase(name));
        if (!database) return Missing("3D000", "database", name);
        oid_ = *database;
        return true;
      }
      case Object::kLanguage: {
        constexpr Oid kFirstLanguage = 12;
        constexpr std::string_view kLanguages[] = {"internal", "c", "sql", "plpgsql"};
        const auto* const found = std::find(std::begin(kLanguages), std::end(kLanguages), name);
        if (found == std::end(kLanguages)) return Missing("42704", "language", name);
        oid_ = name == "plpgsql" ? kPlpgsql : kFirstLanguage + Oid(found - std::begin(kLanguages));
        return true;
      }
      case Object::kTablespace: return OneOf({"pg_default", "pg_global"}, "tablespace", name);
      case Object::kWrapper: return Missing("42704", "foreign-data wrapper", name);
      case Object::kServer: return Missing("42704", "server", name);
      case Object::kParameter: return true;  // any may be granted, whether it exists or not
    }
    return true;
  }

  StatusOr<bool> Found(const StatusOr<Oid>& oid) {
    if (!oid.ok()) return oid.status();
    oid_ = *oid;
    return true;
  }
  static StatusOr<bool> OneOf(std::initializer_list<std::string_view> names, std::string_view what,
                              std::string_view name) {
    if (std::find(names.begin(), names.end(), name) != names.end()) return true;
    return Missing("42704", what, name);
  }

  StatusOr<bool> ExistsNumbered(Oid oid) {
    oid_ = oid;
    switch (object_) {
      case Object::kTable:
      case Object::kColumn:
      case Object::kAnyColumn: {
        if (session().catalog_info() == nullptr) return false;
        ASSIGN_OR_RETURN(const std::optional<std::string> name, session().catalog_info()->RelationName(oid));
        return name.has_value();
      }
      case Object::kSchema: return session().RegName(oid::kRegnamespace, oid).has_value();
      case Object::kFunction: return session().RegName(oid::kRegproc, oid).has_value();
      case Object::kType: return FindType(oid) != nullptr;
      case Object::kLanguage: return (oid >= 12 && oid <= 14) || oid == kPlpgsql;
      case Object::kTablespace: return oid == 1663 || oid == 1664;
      case Object::kSequence: return SequenceExists();
      case Object::kWrapper:
      case Object::kServer: return false;
      case Object::kDatabase:
      case Object::kParameter: return true;
    }
    return true;
  }

  // 42809 for another relation.
  StatusOr<bool> SequenceExists() const {
    CatalogInfo* const catalog = session().catalog_info();
    if (catalog == nullptr) return false;
    ASSIGN_OR_RETURN(const std::optional<bool> is_sequence, catalog->IsSequence(oid_));
    if (is_sequence.value_or(true)) return is_sequence.has_value();
    std::string name = session().RegName(oid::kRegclass, oid_).value_or("");
    std::erase(name, '"');
    return Status(Code::kInvalidArgument, "42809", "\"" + name + "\" is not a sequence");
  }

  StatusOr<bool> ColumnExists(const Datum& column) {
    CatalogInfo* const catalog = session().catalog_info();
    if (catalog == nullptr) return false;
    ASSIGN_OR_RETURN(const std::vector<CatalogInfo::Column> columns, catalog->Columns(oid_));
    const auto found = std::find_if(columns.begin(), columns.end(), [&](const CatalogInfo::Column& c) {
      return IsText(column) ? c.name == column.as_bytes() : c.number == column.as_int();
    });
    if (found != columns.end()) {
      column_ = found->number;
      return true;
    }
    for (const SystemColumnInfo& system : kSystemColumns) {
      if (IsText(column) ? system.name != column.as_bytes() : system.number != column.as_int()) continue;
      column_ = system.number;
      return true;
    }
    if (!IsText(column)) return false;
    std::string relation = session().RegName(oid::kRegclass, oid_).value_or("");
    std::erase(relation, '"');
    const std::string name(column.as_bytes());
    return Status(Code::kNotFound, "42703", "column \"" + name + "\" of relation \"" + relation + "\" does not exist");
  }

  const EvalContext& context_;
  const Object object_;
  Oid role_ = 0;
  Oid oid_ = 0;  // of the object, where it was asked for
  int64_t column_ = 0;
};

template <Object kObject>
Status Answer(EvalContext& context, Args a, Datum* out) {
  return Question(context, kObject).Answer(a, out);
}

template <Object kObject>
void Register(EvaluatorTable& table) {
  const std::string prefix = "has_" + std::string(KindOf(kObject).symbol) + "_privilege_";
  for (const char* form : {"name", "id", "name_name", "name_id", "id_name", "id_id"}) {
    if (kObject != Object::kColumn) {
      table.Add(prefix + form, &Answer<kObject>);
      continue;
    }
    for (const char* column : {"_name", "_attnum"}) table.Add(prefix + form + column, &Answer<kObject>);
  }
}

}  // namespace

void RegisterPrivilegeFunctions(EvaluatorTable& table) {
  Register<Object::kTable>(table);
  Register<Object::kColumn>(table);
  Register<Object::kAnyColumn>(table);
  Register<Object::kSequence>(table);
  Register<Object::kSchema>(table);
  Register<Object::kDatabase>(table);
  Register<Object::kFunction>(table);
  Register<Object::kLanguage>(table);
  Register<Object::kTablespace>(table);
  Register<Object::kType>(table);
  Register<Object::kWrapper>(table);
  Register<Object::kServer>(table);
  Register<Object::kParameter>(table);
}

}  // namespace orrery::sql
