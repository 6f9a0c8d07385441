// QueryNotes: what the binder finds out about the parts of a query that is to be kept, by the nodes of its parsed tree;
// and the same tree with all of that written out. The tree outlives the notes.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_statements.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class QueryNotes {
 public:
  // `expr` has become `bound`, in that scope.
  void Bound(const ParsedExpr& expr, const ExprPtr& bound, const Scope& scope);
  // What `from` was has another type now.
  void Coerced(const ExprPtr& from, const ExprPtr& to);
  // The columns that a * stands for.
  void Star(const ParsedExpr& star, const ScopeColumn& column, const Scope& scope);
  void FromTable(const ParsedFrom& item, const Table& table, const std::string& alias);
  // Names of a function's or a table's columns as they are seen.
  void Columns(const ParsedFrom& item, const std::string& alias, std::vector<std::string> names);
  // For each column of a function, the PartName of the attribute that it is, or an empty string.
  void Attributes(const ParsedFrom& item, std::vector<std::string> names) { using_[&item] = std::move(names); }
  void DefinedTypes(const ParsedTypeName& name, Type type);
  // The name means the table's row type.
  void RowType(const ParsedTypeName& name, const Table& table);
  // The function that a call has resolved to.
  void Called(const ParsedExpr& call, const Function* function) { calls_[&call] = function; }
  // The call is a special form with these clauses. Its result has that type, unless the OID is 0.
  void Form(const ParsedExpr& call, std::string clauses, Type type) { forms_[&call] = {std::move(clauses), type}; }
  void CalledField(const ParsedExpr& call) { field_calls_.insert(&call); }  // name(row)
  void CalledType(const ParsedExpr& call) { type_calls_.insert(&call); }    // type(value)
  // `written` is stored as `meaning`, such as t.f as f(t.*). Returns the expression to bind.
  const ParsedExpr& Respell(const ParsedExpr& written, ParsedExprPtr meaning);
  // Respells IN as PostgreSQL stores it: each item that reads a column gets a comparison of its own.
  StatusOr<const ParsedExpr*> SplitList(const ParsedExpr& in, const std::vector<bool>& reads_column);
  // (record).* includes this field. Precondition: `record` has just been bound.
  void RecordField(const ParsedExpr& record, const std::string& name) { notes_[&record].fields.push_back(name); }
  // The query needs the column, whether or not it says so.
  void Read(const ScopeColumn& column);
  // It reads the column without being grouped by it, but by its table's primary key.
  void ReadByKey(const ScopeColumn& column) { Need(column.table_oid, kPrimaryKeyPart); }
  void Using(const ParsedFrom& join, std::vector<std::string> names) { using_[&join] = std::move(names); }
  // INSERT … SELECT converts this result of its query from `from` to `to`.
  void Inserted(const ParsedSelect& source, size_t result, const ExprPtr& from, const ExprPtr& to);
  // Of a query, or of RETURNING.
  void Results(const std::vector<ParsedTarget>& targets, const std::vector<ResultColumn>& columns);

  // Writes it all into the tree that was bound.
  Status WriteInto(ParsedSelect& query) const;
  Status WriteInto(ParsedNode& statement) const;
  Status WriteInto(ParsedExprPtr& expression) const { return Expression(expression); }
  // What the query reads of tables and views.
  std::vector<CatalogReader::Dependency> Needs() const;

 private:
  struct Note {
    ExprPtr bound, last;              // as it was bound, and with the casts that nobody wrote
    std::vector<std::string> names;   // of a column: its table's alias and its own
    std::vector<std::string> fields;  // what (record).* stands for
  };
  struct TableNote {
    ParsedTableName name;
    std::string alias;
    std::vector<std::string> columns;
  };
  enum class Casts : uint8_t { kShown, kUserDefined, kHidden };  // which implicit casts are written out

  static std::vector<std::string> NamesOf(const ScopeColumn& column, const Scope& scope);
  void Need(DescriptorId table);
  void Need(uint32_t table, uint32_t column);
  const Note* Find(const ParsedExpr& expr) const;

  Status Query(ParsedSelect& query, bool names_hidden) const;
  Status Clauses(ParsedSelect& query, bool names_hidden) const;
  Status With(std::vector<ParsedCte>& ctes) const;
  Status Change(const ChangeClauses& change) const;
  Status Insert(ParsedInsert& insert) const;
  Status CastResults(ParsedSelectPtr& source) const;
  Status Assignments(std::span<ParsedAssignment> set) const;
  Status Steps(std::vector<ParsedStep>& steps) const;
  Status Assigned(ParsedExprPtr& value) const;
  Status Targets(std::vector<ParsedTarget>& list, bool names_hidden) const;
  bool IsStarOfValue(const ParsedExpr& expr) const;
  Status Key(ParsedSelect& query, ParsedExprPtr& key) const;
  Status FromItem(ParsedFrom& item) const;
  Status Expression(ParsedExprPtr& expr, Casts casts = Casts::kShown) const;
  Status Literal(ParsedExprPtr& expr, const Note& note) const;
  Status FormClauses(ParsedExpr& call) const;
  Status Parts(ParsedExpr& expr) const;
  Status TypedRow(ParsedExprPtr& row, Oid type) const;
  Status ExpandAttributes(ParsedExprPtr star, std::vector<ParsedExprPtr>& out) const;
  Status Row(std::vector<ParsedExprPtr>& fields) const;
  Status List(std::vector<ParsedExprPtr>& list) const;
  Status Window(ParsedWindow& window) const;
  Status Sort(std::vector<ParsedSortItem>& items) const;

  std::unordered_map<const ParsedExpr*, Note> notes_;
  std::unordered_map<const Expr*, const ParsedExpr*> origins_;  // notes_ keep them alive, or kept_
  std::vector<ExprPtr> kept_;
  std::unordered_map<const ParsedExpr*, std::vector<std::vector<std::string>>> stars_;
  std::unordered_map<const ParsedFrom*, TableNote> tables_;
  std::unordered_map<const ParsedFrom*, std::vector<std::string>> using_;
  std::unordered_map<const std::vector<ParsedTarget>*, std::vector<std::string>> results_;
  std::unordered_map<const ParsedSelect*, std::map<size_t, Note>> inserted_;  // results with a user-defined cast
  std::unordered_map<const ParsedTypeName*, Type> defined_;
  std::unordered_map<const ParsedTypeName*, DescriptorId> row_types_;
  std::unordered_map<const ParsedExpr*, const Function*> calls_;
  absl::flat_hash_set<const ParsedExpr*> field_calls_;
  std::set<const ParsedExpr*> type_calls_;
  std::map<const ParsedExpr*, std::pair<std::string, Type>> forms_;
  std::vector<CatalogReader::Dependency> needs_;
  mutable std::set<const ParsedExpr*> assigned_;
  mutable std::unordered_map<const ParsedExpr*, ParsedExprPtr> meanings_;
  mutable int depth_ = 0;            // of set operations and subqueries, while they are written
  mutable size_t copied_bytes_ = 0;  // of results that are keys, too
};

}  // namespace orrery::sql
