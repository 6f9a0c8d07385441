// What the binder and the routines of a session exchange: a routine's variables become the parameters of its
// statements, and the binder reports the routines and triggers that a statement involves.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/parser/plpgsql.h"

namespace orrery::sql {

// A variable, or a field of one, that a statement reads.
struct VariableUse {
  int variable = kPlNone;
  std::string field = {};  // empty: the whole variable
  Type type = {};
  std::vector<RowColumn> columns = {};  // of an anonymous record
  uint32_t slot = 0;                    // the parameter that holds its value
};

class VariableSource {
 public:
  struct Match {
    size_t parts = 0;  // of the name; 0: it is not a variable. The remaining parts select fields
    VariableUse use = {};
    ExprPtr value = nullptr;  // in place of `use`: the argument of an inlined function
  };
  struct TransitionTable {
    const Table* table = nullptr;  // null: there is none of that name
    bool is_new = false;
  };
  virtual ~VariableSource() = default;
  virtual StatusOr<Match> Find(std::span<const std::string> name) const = 0;
  virtual VariableConflict conflict() const { return VariableConflict::kUseColumn; }
  virtual TransitionTable FindTransitionTable(std::string_view /*name*/) const { return {}; }
  // See PlQuery::assigned.
  virtual std::span<const std::string> assigned() const { return {}; }
  virtual StatusOr<Datum> ValueOf(const VariableUse& /*use*/) const { return Datum(); }
  // False if the caller can evaluate PlainExpressionsOf itself.
  virtual bool needs_plan() const { return true; }
};

// One kind of change that a statement makes to a table with triggers.
struct TriggeredChange {
  TablePtr table;
  TriggerEvent event = TriggerEvent::kInsert;
  std::vector<uint32_t> columns = {};  // that an UPDATE assigns, by id
  bool is_named = true;                // false for a descendant of the statement's table, which fires only row triggers
  std::shared_ptr<const TableFamily> family = nullptr;  // the tables whose rows its transition tables contain
};

// A piece of a RETURN or BEGIN ATOMIC body whose text alone does not fix its meaning.
struct BodyPiece {
  enum class Kind : uint8_t { kConstant, kParameter };
  Kind kind = Kind::kConstant;
  std::string written = {};  // the constant's text
  Oid type = 0;
  Datum value = {};
};
using BodyPieces = std::map<int, BodyPiece>;  // by position

// What rules have made of a data change (docs/design/sql.md, "Rules").
struct BoundRules {
  struct Command {
    std::shared_ptr<BoundStatement> statement;
    std::vector<TriggeredChange> changes;
  };
  std::vector<Command> before, after;  // the bound statement itself
  std::optional<bool> is_replica;      // the setting that applied; absent if no target has rules
  bool has_instead = false;            // an unconditional INSTEAD rule replaces the statement
  bool counts_rows = true;             // for the command tag
};

struct RoutineUses {
  std::shared_ptr<const RoutineSet> routines;  // keeps the RoutineCalls alive
  bool calls = false;                          // a routine that was not inlined
  bool calls_volatile = false;
  bool calls_stable = false;
  // Those that only the upkeep of indexes or of an online change calls, for which the role needs no privilege.
  std::vector<Oid> exempt;
  // The caller clears these for a definition that nodes of earlier cluster versions must be able to read.
  bool has_version_22 = true;
  bool has_version_26 = true;
  uint32_t needed_version = 0;  // the cluster version that the types, functions and syntax require
  std::vector<TriggeredChange> changes;
  std::vector<VariableUse> variables;
  // CALL: it is bound as a query of the input arguments.
  const RoutineCall* procedure = nullptr;
  std::vector<const ParsedExpr*> output_arguments;  // null where the default applies
  PlBudget budget;                                  // set by the caller, for a body that is checked
  // Unqualified names outside pg_catalog: their positions, and the schemas in which they were found.
  std::map<int, std::string> schemas;
  BodyPieces pieces;
  BoundRules rules;

  bool runs_routines() const { return calls || !changes.empty(); }
};

// The results of a query without FROM, subqueries, aggregates and sets; nullopt for other statements.
std::optional<std::vector<ExprPtr>> PlainExpressionsOf(const BoundNode& node);

// The declared type of a variable. `uses` receives the relation that it is taken from. Precondition: it is not that of
// another variable.
StatusOr<Type> BindVariableType(const BinderOptions& options, const runtime::Context& context,
                                const PlVariable& variable, std::vector<TableUse>& uses);
// The type of name%TYPE or name%ROWTYPE, or its array type if brackets follow.
StatusOr<Type> WithDimensions(Type type, const ParsedTypeName& written);
// An expression that converts $1 as PL/pgSQL assignments do: by an assignment cast, or else through text.
StatusOr<ExprPtr> BindConversion(const BinderOptions& options, const runtime::Context& context, Oid source,
                                 Type target);

// The parameters of an SQL function are its input parameters. The implicit variables of PL/pgSQL begin with FOUND and
// $0.
StatusOr<PlProgram> ParseRoutine(const RoutineDescriptor& routine, Dialect dialect, PlBudget budget = nullptr);
// What check_function_bodies asks for. The routine must already exist, because its body may call it.
Status CheckRoutineBody(const BinderOptions& options, const runtime::Context& context, RoutineDescriptor routine);
// 0A000 for languages that PostgreSQL installations have, and 42704 for others.
StatusOr<RoutineLanguage> LanguageNamed(const std::string& name);
// Checks the columns of the last statement of an SQL function (42P13). `fields` are those of the result, if it is a row
// and they are known. Returns whether the only column is the whole result.
StatusOr<bool> CheckSqlResult(const FunctionCatalog& functions, Oid result, std::span<const RowColumn> fields,
                              std::span<const ResultColumn> columns);

}  // namespace orrery::sql
