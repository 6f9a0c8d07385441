// RoutineDescriptor is a stored function, procedure, aggregate, operator, cast, event trigger or text search
// configuration (docs/formats/catalog.md). RoutineSet holds those of one version of Access; it is immutable and
// thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/parser/routine_kinds.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/text_search.h"

namespace orrery::sql {

struct RoutineParameter {
  std::string name;
  Oid type = 0;
  ParameterMode mode = ParameterMode::kIn;
  std::string default_sql = {};

  bool is_input() const { return mode != ParameterMode::kOut && mode != ParameterMode::kTable; }
  bool is_output() const { return mode != ParameterMode::kIn && mode != ParameterMode::kVariadic; }
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, type);
    v(3, mode);
    v(4, default_sql);
  }
};

struct UsedColumn {
  Oid relation = 0;
  uint32_t id = 0;

  bool operator==(const UsedColumn&) const = default;
  template <class V>
  void Visit(V& v) {
    v(1, relation);
    v(2, id);
  }
};

enum class RoutineLanguage : uint8_t { kSql = 0, kPlpgsql = 1 };
inline constexpr Oid kSqlLanguageOid = 14;
inline constexpr Oid kPlpgsqlLanguageOid = 13567;

struct RoutineDescriptor {
  Oid id = 0;
  RoutineKind kind = RoutineKind::kFunction;
  DescriptorId database;
  DescriptorId schema;  // zero for a cast or event trigger
  std::string name;
  RoleId owner = 0;
  std::optional<Grants> grants;
  std::string comment;
  std::vector<RoutineParameter> parameters;  // also operands, and the source of a cast
  Oid result = 0;
  bool returns_set = false;
  RoutineLanguage language = RoutineLanguage::kSql;
  std::string body;                // of an event trigger: the event
  bool has_standard_body = false;  // RETURN or BEGIN ATOMIC
  // Such a body by ids (stored_statements.h). If these are absent, `body` is bound by name.
  std::vector<std::string> statements;
  Volatility volatility = Volatility::kImmutable;
  bool strict = false;
  bool security_definer = false;
  bool leakproof = false;
  std::string parallel;  // this and the next two as written; empty: the default
  std::string cost;
  std::string rows;
  std::vector<std::string> settings;  // SET clauses: "name=value"
  std::vector<Oid> needs;             // the relations, routines and types that a standard body uses
  std::vector<UsedColumn> columns;    // and the columns and keys that `statements` do not name
  Oid function = 0;                   // of an operator, cast or event trigger; the transition function of an aggregate
  Oid final_function = 0;
  Oid combine_function = 0;
  Oid state_type = 0;
  std::vector<std::string> attributes;  // the rest of the definition: "initcond=0", "context=i", "tag=DROP TABLE"
  TriggerFiring firing = TriggerFiring::kOrigin;
  std::vector<TypeAttribute> fields;    // of a row type
  std::vector<SearchMapping> mappings;  // of a text search configuration
  uint64_t fingerprint = 0;             // a hash of all the above; not stored

  bool is_callable() const { return kind <= RoutineKind::kAggregate; }
  std::vector<Oid> InputTypes() const;
  std::optional<std::string> Attribute(std::string_view attribute) const;
  // The routines, relations and user-defined types that it depends on. An array type counts as its element type.
  std::vector<Oid> Dependencies() const;
  template <class V>
  void Visit(V& v) {
    v(1, id);
    v(2, kind);
    v(3, database);
    v(4, schema);
    v(5, name);
    v(6, owner);
    v(7, grants);
    v(8, comment);
    v(9, parameters);
    v(10, result);
    v(11, returns_set);
    v(12, language);
    v(13, body);
    v(14, has_standard_body);
    v(15, volatility);
    v(16, strict);
    v(17, security_definer);
    v(18, leakproof);
    v(19, parallel);
    v(20, cost);
    v(21, rows);
    v(22, settings);
    v(23, needs);
    v(24, function);
    v(25, final_function);
    v(26, combine_function);
    v(27, state_type);
    v(28, attributes);
    v(29, firing);
    v(30, fields);
    v(31, columns);
    v(32, statements);
    v(33, mappings);
  }
};
using RoutinePtr = std::shared_ptr<const RoutineDescriptor>;
// Sets the fingerprint.
RoutinePtr MakeRoutine(RoutineDescriptor descriptor);

class RoutineInstances;  // routine_calls.h

class RoutineSet : public std::enable_shared_from_this<RoutineSet> {
 public:
  explicit RoutineSet(std::vector<RoutinePtr> routines);
  ~RoutineSet();

  const std::vector<RoutinePtr>& all() const { return by_id_; }
  RoutinePtr Find(Oid id) const;  // null if there is none
  // In all databases and of all kinds. Casts have the empty name.
  std::span<const RoutinePtr> Named(std::string_view name) const;
  // Changes whenever a routine of the database does; 0 if it has none.
  uint64_t Fingerprint(DescriptorId database) const;
  RoutineInstances& instances() const { return *instances_; }

 private:
  std::vector<RoutinePtr> by_id_;
  std::vector<RoutinePtr> by_name_;
  std::map<DescriptorId, uint64_t> fingerprints_;
  std::unique_ptr<RoutineInstances> instances_;
};

std::span<const RoutinePtr> RoutinesOf(const AccessDescriptor& descriptor);
inline std::span<const RoutinePtr> RoutinesOf(const Access& access) { return RoutinesOf(access.descriptor()); }
RoutinePtr FindRoutine(const Access& access, Oid id);
// Replaces each routine with what `change` returns for it; null removes it.
void ChangeRoutines(AccessDescriptor& access, const std::function<RoutinePtr(const RoutinePtr&)>& change);
void AddRoutines(AccessDescriptor& access, std::vector<RoutinePtr> routines);
// "function", "event trigger"
std::string RoutineKindName(RoutineKind kind);
// The user-defined types in a stored expression or query.
std::vector<Oid> TypesNamedBy(std::string_view sql);

// Whether the database has an event trigger ON login, enabled or not.
bool HasLoginTrigger(const Access& access, DescriptorId database);

}  // namespace orrery::sql
