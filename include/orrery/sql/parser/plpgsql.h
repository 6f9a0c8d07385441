// PlProgram is the parsed body of a routine in PL/pgSQL or SQL. Parsing needs no catalog: types and the names in
// embedded SQL are resolved when a statement first runs. The functions are pure and accept any input.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// Variables, queries and names refer to each other by their positions in the program.
inline constexpr int kPlNone = -1;

// An embedded SQL statement or expression.
struct PlQuery {
  std::string text;  // as errors show it
  // An expression is a SELECT. An assignment to a part of a variable is an UPDATE with one SET clause.
  std::shared_ptr<const ParsedStatement> parsed;
  int scope = kPlNone;  // the innermost visible name
  bool is_expression = false;
  std::vector<std::string> assigned = {};  // the name of that variable
};

struct PlVariable {
  enum class Typing : uint8_t { kGiven, kNamed, kOfColumn, kOfRelation };  // by the caller, by name, %TYPE, %ROWTYPE
  std::string name;
  Typing typing = Typing::kGiven;
  ParsedTypeName type = {};
  std::vector<std::string> collation = {};
  int scope = kPlNone;  // of its declaration
  int line = 0;
  bool is_constant = false;
  bool not_null = false;
  int default_value = kPlNone;
  int cursor_query = kPlNone;  // of a bound cursor: a DECLARE statement
  std::vector<int> cursor_arguments = {};
};

// The names form a chain from the innermost outwards. A label precedes the variables of its block.
struct PlName {
  std::string name;
  int variable = kPlNone;  // kPlNone: a label
  int outer = kPlNone;
};

struct PlTarget {
  int variable = kPlNone;
  std::string field = {};  // empty: the whole variable
};

struct PlStatement;
using PlStatements = std::vector<PlStatement>;

// WHEN of an IF, a CASE or an exception handler.
struct PlBranch {
  int condition = kPlNone;                  // kPlNone: ELSE
  std::vector<std::string> sqlstates = {};  // an empty string is OTHERS
  PlStatements body;
};

struct PlStatement {
  enum class Kind : uint8_t {
    kBlock,           // variables, body; branches are handlers, with SQLSTATE in `variable` and SQLERRM in the next one
    kAssign,          // targets[0] := query
    kIf,              // branches
    kCase,            // branches; `variable` holds the value of `query`, if there is one
    kLoop,            // query: the WHILE condition, if any
    kForInteger,      // variable; arguments: from, to and optionally the step; flag: REVERSE
    kForQuery,        // targets, query
    kForCursor,       // targets; `variable` is the cursor, with `arguments`
    kForEach,         // targets, query; number: SLICE
    kExit,            // query: WHEN; number: the depth of its loop or block; flag: CONTINUE
    kReturn,          // query, if any
    kReturnNext,      // likewise
    kReturnQuery,     // query
    kRaise,           // word: the level; format and arguments; sqlstate; options; flag: raises the current error again
    kAssert,          // query; arguments: the message, if any
    kSql,             // query; targets of INTO; flag: STRICT
    kPerform,         // query
    kCall,            // query
    kDiagnostics,     // targets, and an option for each; flag: STACKED
    kOpen,            // variable; query, or the arguments of a bound cursor; word: SCROLL or NO SCROLL
    kFetch,           // variable, fetch; query: the count, if any; targets
    kClose,           // variable
    kEndTransaction,  // name: COMMIT or ROLLBACK; flag: AND CHAIN
    kResult,          // query: the last statement of an SQL function
  };
  struct Option {
    std::string name;
    int value = kPlNone;
  };

  Kind kind = Kind::kBlock;
  std::string_view name;  // as the context of an error shows it
  int line = 0;           // in an SQL function: the number of the statement
  int depth = 0;          // of a loop or block among those that enclose it
  int query = kPlNone;
  bool is_dynamic = false;  // EXECUTE: `query` yields the text, and `arguments` are those of USING
  bool flag = false;
  int number = 0;
  int variable = kPlNone;
  std::vector<int> variables;
  std::vector<int> arguments;
  std::vector<PlTarget> targets;
  std::vector<Option> options;
  std::string word;
  std::string sqlstate;
  std::string condition;  // as RAISE names it
  std::optional<std::string> format;
  ParsedFetch fetch;
  PlStatements body;
  std::vector<PlBranch> branches;
};

// What a name means that is both a variable and a column.
enum class VariableConflict : uint8_t { kError, kUseVariable, kUseColumn };

struct PlProgram {
  std::vector<PlVariable> variables;  // first the parameters, then the implicit variables
  std::vector<PlName> names;
  std::vector<PlQuery> queries;
  PlStatement block;
  std::optional<VariableConflict> conflict;  // #variable_conflict

  // Finds the variable that a dotted name begins with. `parts` is the number of its parts that were used: 2 with a
  // label.
  struct Found {
    int variable = kPlNone;
    size_t parts = 0;
  };
  Found Find(int scope, std::span<const std::string> name) const;
};

// Receives estimates of the memory that a large body is about to take. An error ends the parsing.
using PlBudget = std::function<Status(uint64_t bytes)>;
inline constexpr size_t kPlLargeBodyBytes = size_t{32} << 10;

// What the parser must know about the routine.
struct PlSignature {
  enum class Returns : uint8_t { kValue, kSet, kVoid, kProcedure };
  std::string name;
  std::vector<std::string> parameters = {};  // also known as $1, $2 and so on
  std::vector<std::string> implicit = {};    // FOUND, NEW and the like
  Returns returns = Returns::kVoid;
  bool has_outputs = false;
  PlBudget budget = nullptr;
  std::span<const std::string> by_ids = {};  // for each statement of an SQL body, or empty
  Dialect dialect = Dialect::k15;
};

StatusOr<PlProgram> ParsePlpgsql(std::string_view body, const PlSignature& signature);
// `body` is a list of statements, RETURN …, or BEGIN ATOMIC … END. Positions in its queries are those in `body`.
StatusOr<PlProgram> ParseSqlBody(std::string_view body, const PlSignature& signature);
// The end of a CREATE FUNCTION statement, from RETURN or BEGIN ATOMIC on.
std::string_view StandardBodyOf(std::string_view statement);

// The codes of a condition such as unique_violation; empty if the name is unknown.
std::vector<std::string> SqlstatesOfCondition(std::string_view name);
bool IsSqlstate(std::string_view text);

}  // namespace orrery::sql
