// ExpressionBinder: the part of StatementBinder that binds expressions: names and types of what they are made of,
// operators and functions, casts. Queries inside them are the statement's. Private to sql/binder.
//
// A literal or parameter whose type is still open has type `unknown`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/binder/binder.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/dml/changed_view.h"
#include "sql/binder/requirements.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class QueryNotes;  // query_notes.h

class ExpressionBinder {
 public:
  virtual ~ExpressionBinder() = default;

 protected:
  using P = ParsedExpr;
  using ExprOr = StatusOr<ExprPtr>;

  ExpressionBinder(const BinderOptions& options, const runtime::Context& context, std::string_view query)
      : options_(options), context_(context), query_(query) {}

  // What is the statement's: StatementBinder has them.
  virtual StatusOr<Output> Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns,
                                  const LockClauses& around = {}) = 0;
  virtual ExprOr WindowExpr(const P& expr, const Scope& scope) = 0;
  virtual ExprOr GroupingExpr(const P& expr, const Scope& scope) = 0;

  // binder.cc
  Status Error(std::string_view sqlstate, std::string_view message, int position = -1) const;
  Status At(const Status& status, int position) const;
  // Of an expression that a table keeps: PostgreSQL's ALTER TABLE does not tell where in it a fault is.
  StatusOr<std::string> Stored(StatusOr<std::string> sql) const;
  ColumnId NewColumn() { return next_column_++; }
  StatusOr<TablePtr> FindTable(const ParsedTableName& name);
  StatusOr<ParsedSelectPtr> StoredQuery(std::string_view sql);  // of a view, ready to be bound
  // Whether a name's first part of three is that of the session's database. 0A000, at `position`, if it is another's.
  Status CheckDatabase(const ParsedTableName& name) const;
  Status NoRelation(const ParsedTableName& name) const;  // bind_with.cc
  StatusOr<TablePtr> UseFound(TableUse use, const ParsedTableName& name);
  StatusOr<Type> ResolveType(const ParsedTypeName& name);

  // bind_type.cc: types that users make
  StatusOr<Oid> MadeType(const ParsedTypeName& name);
  std::optional<Datum> StoredLabels(const P& cast, Type type) const;
  StatusOr<std::shared_ptr<const DomainRules>> RulesOf(Oid domain);  // null: it asks nothing
  StatusOr<std::shared_ptr<const CastPath>> RulesWithin(Oid type);
  Status AddRules(CastPath& path);
  ExprOr Ruled(ExprPtr expr);  // what comes from a client, with what domains in it ask
  ExprOr DomainCondition(const P& expr, Type base);
  ExprOr CoerceToDomain(const ExprPtr& expr, Oid domain, CastContext context);
  ExprOr DomainDefault(const ColumnDescriptor& column);
  ExprOr FieldOfType(const ExprPtr& row, const std::string& name, int position);
  ExprOr StoredRow(const P& call, const Scope& scope);  // pg_type."16400"(a, b)
  ExprOr FieldOfScalar(const ExprPtr& value, const P& expr);
  ExprOr BindAs(const P& expr, const Scope& scope, Type target, CastContext context, int cast_position = -1);
  ExprPtr RowOfSubquery(const Output& output, int position);
  Status CheckOrders(std::string_view name, std::span<const ExprPtr> left, std::span<const ExprPtr> right,
                     int position);
  StatusOr<std::vector<ExprPtr>> FieldsOfValue(const P& expr, const Scope& scope);  // (c).*, with their names
  // bind_parts.cc: `old` with a new value at the end of the steps; null: NULL.
  struct AssignedPart {
    const ColumnDescriptor& column;
    std::span<const ParsedStep> steps;
    const P& value;
    int position;
  };
  ExprOr AssignPart(ExprPtr old, const AssignedPart& part, const Scope& scope);
  ExprOr AssignStep(const ExprPtr& old, Type type, const AssignedPart& part, size_t step, const Scope& scope);
  ExprOr AssignField(const ExprPtr& old, Type type, const AssignedPart& part, size_t step, const Scope& scope);
  ExprOr AssignElement(const ExprPtr& old, Type type, const AssignedPart& part, size_t step, const Scope& scope);
  ExprOr AssignSlice(const ExprPtr& array, ExprPtr value, std::span<const ParsedStep> steps, const Scope& scope);

  // bind_expression.cc: dispatch and leaves
  ExprOr Bind(const P& expr, const Scope& scope);
  static int BeginningOf(const Expr& expr);
  static ExprPtr BeginningAt(ExprPtr expr, int position);
  ExprOr BindKind(const P& expr, const Scope& scope);
  ExprOr Literal(const P& expr);
  ExprOr Parameter(const P& expr);
  ExprOr Column(const P& expr, const Scope& scope);
  ExprPtr ColumnExpr(const ScopeColumn& column, int position);
  ExprOr PlainColumn(const P& expr, const Scope& scope);
  ExprOr QualifiedColumn(const P& expr, const Scope& scope);
  Status MissingTable(std::string_view table, const Scope& scope, int position) const;
  Status BadLateral(std::string_view table, int position) const;
  Status MissingColumn(std::string_view table, const std::string& name, const Scope& scope,
                       int position) const;  // bind_hints.cc
  ExprOr Field(const P& expr, const Scope& scope);
  ExprOr Keyword(const P& expr);
  ExprOr Cast(const P& expr, const Scope& scope);
  static ExprPtr WithoutModifier(const ExprPtr& expr);
  ExprOr Logical(const P& expr, const Scope& scope);
  ExprOr Test(const P& expr, const Scope& scope);
  ExprOr Case(const P& expr, const Scope& scope);
  ExprOr Common(const P& expr, const Scope& scope, Expr::Kind kind, std::string_view construct);
  ExprOr NullIf(const P& expr, const Scope& scope);
  ExprOr Between(const P& expr, const Scope& scope);
  static constexpr size_t kListMax = 1000;  // the elements of a longer list are an array
  ExprOr In(const P& expr, const Scope& scope);
  ExprOr InArray(const ExprPtr& value, std::vector<ExprPtr> elements, const sql::Operator& equal, Oid type,
                 const P& expr);
  ExprOr DistinctFrom(const P& expr, const Scope& scope);
  ExprOr DistinctValues(ExprPtr a, ExprPtr b, const P& expr);
  ExprOr AnyArray(const P& expr, const Scope& scope);

  // bind_function.cc: operators, functions, aggregates, subqueries
  ExprOr Operator(const P& expr, const Scope& scope);
  ExprOr ApplyOperator(std::string_view name, ExprPtr left, ExprPtr right, int position);
  ExprOr CompareRows(std::string_view name, const P& left, const P& right, const Scope& scope, int position);
  ExprOr CompareRow(std::string_view name, std::span<const ExprPtr> left, std::span<const ExprPtr> right, int position);
  ExprOr Function(const P& expr, const Scope& scope);
  static ExprPtr Represented(const ExprPtr& expr, Oid type);
  StatusOr<std::vector<ExprPtr>> Arguments(const P& expr, const Scope& scope);
  StatusOr<ResolvedFunction> ResolveVariadic(const P& expr, std::span<const ExprPtr> args) const;
  ExprOr FunctionStyleCast(const P& expr, const ExprPtr& value);
  ExprOr ScalarCall(const P& expr, const ResolvedFunction& resolved, std::vector<ExprPtr> args);
  static void PackVariadic(const sql::Function& function, std::vector<ExprPtr>& args);
  static bool IsWindowFunction(std::string_view name);  // bind_window.cc
  bool IsOfExtension(std::string_view function) const;
  ExprOr CallFunction(std::string_view name, std::vector<ExprPtr> args, int position);
  ExprOr Aggregate(const P& expr, const ResolvedFunction& resolved, std::vector<ExprPtr> args, const Scope& scope);
  ExprOr AddAggregate(const P& expr, AggregateCall call, Type type, const Scope& scope);
  ExprOr WithinGroup(const P& expr, const Scope& scope);  // bind_ordered_set.cc
  ExprOr Subquery(const P& expr, const Scope& scope);
  ExprOr QuantifiedSubquery(const P& expr, const Scope& scope, Output output);
  ExprOr CompareRowWithSubquery(const P& expr, const Scope& scope);
  Status CompareInside(std::string_view name, std::span<const ExprPtr> left, int position, Output& output);
  Status AggregateOrder(const P& expr, const Scope& scope, AggregateCall& call);
  StatusOr<const Scope*> LevelOf(const AggregateCall& call, const Scope& scope) const;
  Status NestedAggregate(const AggregateCall& call, ColumnId inner) const;
  Status NoAggregateSyntax(const P& expr) const;
  Status NoSuchFunction(const P& expr, std::span<const ExprPtr> args) const;
  ExprOr CallInSchema(const P& expr, const Scope& scope);

  // bind_row_fields.cc
  std::vector<RowColumn> ColumnsOfRow(const Expr& row) const;
  std::vector<RowColumn> ColumnsOfRowIn(const Relation& query, ColumnId column) const;
  void NoteRowColumns(const Relation& query, std::span<const RelationColumn> columns);

  // bind_sets.cc: set-returning functions
  bool ReturnsSet(std::string_view function) const;
  ExprOr RowsOf(std::string_view name, const P& expr, std::vector<ExprPtr> args);
  ExprPtr FieldOfRecord(const ExprPtr& row, size_t number, Type type, int position);
  ExprOr SetReturning(const P& expr, const Scope& scope);
  ExprOr SetFunctionOf(const P& expr, std::vector<ExprPtr> args);
  ExprOr Series(const P& expr, std::vector<ExprPtr> args);
  ExprOr Subscripts(const P& expr, const std::vector<ExprPtr>& args);
  ExprOr ExpandedArray(const P& expr, const std::vector<ExprPtr>& args);
  Status NoSets(int sets_before, std::string_view construct) const;

  // bind_system_column.cc
  ExprOr SystemColumn(const ScopeTable& of, const Scope& level, const std::string& name, int position);

  // bind_array.cc
  ExprOr RowExpr(const P& expr, const Scope& scope);
  // Entries of a row or of VALUES, where t.* stands for all of its columns.
  StatusOr<std::vector<ExprPtr>> Fields(const std::vector<ParsedExprPtr>& fields, const Scope& scope);
  ExprPtr RowOf(std::string_view table, const Scope& level, int position);
  ExprPtr PresenceOf(const ScopeTable& table, const std::vector<ExprPtr>& columns, int position);
  ExprPtr WholeRowOf(const ScopeTable& table, const Scope& level, int position);
  ExprOr StoredWholeRow(const P& expr, const Scope& scope);  // as ReadStoredQuery gives it
  ExprOr ArrayExpr(const P& expr, const Scope& scope, Type target);
  ExprOr ArrayIndex(const P& subscript, const Scope& scope);
  ExprOr SubscriptExpr(const P& expr, const Scope& scope);
  // bind_subscripts.cc: those of jsonb
  ExprOr JsonSubscript(const P& subscript, const Scope& scope);
  ExprOr JsonSubscriptExpr(const P& expr, const ExprPtr& json, const Scope& scope);
  ExprOr AssignJsonPart(const ExprPtr& old, const AssignedPart& part, size_t step, const Scope& scope);

  // bind_collation.cc
  StatusOr<Oid> FindCollationNamed(const std::vector<std::string>& names, int position);
  ExprOr CollateExpr(const P& expr, const Scope& scope);
  ExprOr CollationFor(const ExprPtr& value, int position) const;
  uint32_t MergedCollation(std::span<const ExprPtr> exprs);
  Status Disagreement(uint32_t a, uint32_t b, int position) const;
  Status CheckOneCollation(const Expr& expr) const;
  uint32_t Effective(uint32_t collation) const;
  bool AsksForCollation(const sql::Function& function, uint32_t effective) const;
  ExprPtr Collated(ExprPtr expr);
  ExprOr Ordered(ExprPtr expr) const;
  StatusOr<uint32_t> CommonCollation(std::span<const Type> pair, bool may_be_unclear, int position) const;
  const sql::Function* CollatedAggregate(const sql::Function* function, std::vector<ExprPtr>& args, Type& result);

  // coerce.cc
  static ExprPtr CastExpr(ExprPtr arg, CastPath path);
  ExprOr Coerce(const ExprPtr& expr, Type target, CastContext context);
  ExprOr CoerceTo(const ExprPtr& expr, Type target, CastContext context);
  ExprOr CoerceUnknown(const ExprPtr& expr, Type target, CastContext context);
  Status CoerceOutput(Output& output, std::span<const Type> types, CastContext context, std::string_view construct);
  bool NamesSequence(std::string_view text);  // bind_sequence.cc
  ExprOr CoerceBool(const ExprPtr& expr, std::string_view construct);
  ExprOr Assign(const ExprPtr& expr, const ColumnDescriptor& column, int position);
  ExprOr KnownType(const ExprPtr& expr);  // unknown becomes text
  enum class Needs : uint8_t { kEquality, kOrder };
  Status CheckCompares(Oid type, Needs needs, int position) const;
  ExprPtr Fold(ExprPtr expr);
  Status CheckConverts(Oid type, Oid common, std::string_view construct, int position) const;
  StatusOr<Oid> CommonTypeOf(std::span<const ExprPtr> exprs, std::string_view construct);

  // A WITH query is bound wherever it is named: what that makes of a short statement has a limit.
  static constexpr ColumnId kColumnsMax = 1 << 20;

  const StackLimit stack_;
  const BinderOptions& options_;
  const runtime::Context& context_;
  std::string_view query_;
  std::vector<Oid> parameters_;  // kUnknown: still open
  ColumnId next_column_ = 1;
  std::vector<TableUse> uses_;
  Requirements required_;
  PolicyState policies_;
  bool cacheable_ = true;
  bool names_types_ = false;  // BoundStatement's
  std::map<Oid, std::shared_ptr<const DomainRules>> domains_;
  bool alters_ = false;        // a table that is there
  bool reads_writer_ = false;  // ScopeTable::writer of some table
  bool places_ = true;         // errors say where in the query
  // Constants are worked out: not in expressions that the catalog keeps, which shows them as they were written.
  bool folds_ = true;
  QueryNotes* notes_ = nullptr;  // of a query that is to be kept
  bool keeps_ = false;           // the query is not to be run now
  std::shared_ptr<const ChangedView> through_;        // null: the statement names the table itself
  std::vector<DescriptorId> views_;                   // whose queries are being bound
  std::vector<ParsedSelectPtr> view_queries_;         // others point into them
  const std::vector<ParsedCte>* top_ctes_ = nullptr;  // of the statement itself
  CteFrame* ctes_ = nullptr;                          // the innermost one to be seen
  std::vector<const ParsedCte*> hidden_ctes_;         // of the same WITH, but not before the one that is being bound
  uint32_t next_common_ = 0;
  std::map<const ParsedSelect*, std::string> scalar_names_;  // what scalar subqueries call their column
  // Set-returning functions met so far in the present query, and where the last one stands.
  int sets_ = 0;
  int last_set_position_ = -1;
  int outer_joins_ = 0;  // whose nullable side is being bound
  struct Disagreeing {
    uint32_t first = 0, second = 0;
    int position = -1;
  };
  std::map<ColumnId, std::vector<RowColumn>> row_columns_;  // of columns that are rows, where these are known
  Disagreeing disagreeing_;                                 // collations that were last found to be no single one
  Status collation_fault_;  // of an expression that has been made since Bind was asked for it
};

}  // namespace orrery::sql
