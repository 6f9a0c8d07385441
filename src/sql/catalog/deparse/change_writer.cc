// The part of QueryWriter that writes INSERT, UPDATE, DELETE and MERGE.
#include <algorithm>
#include <variant>

#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/cursor_words.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/deparse/query_writer.h"

namespace orrery::sql {

void QueryWriter::BodyStatement(const ParsedNode& statement) {
  indent_ = 1;
  if (const auto* const query = std::get_if<ParsedSelectPtr>(&statement)) Query(**query, {}, Names::kHidden);
  else Change(ClausesOfChange(statement), Names::kHidden);
}

void QueryWriter::RuleStatement(const ParsedNode& statement) {
  if (const auto* const query = std::get_if<ParsedSelectPtr>(&statement)) Query(**query, {}, Names::kShown);
  else Change(ClausesOfChange(statement), Names::kShown);
}

void QueryWriter::Clause(std::string_view word, int indent, const ParsedExprPtr& expression) {
  if (!expression) return;
  Line(word, -kStandardIndent, kStandardIndent, indent);
  if (IsWord(*expression, kCurrentOf)) out_ += "CURRENT OF " + QuoteIdentifier(expression->names[0]);
  else Expression(*expression);
}

void QueryWriter::Change(const ChangeClauses& change, Names names) {
  const int saved = indent_;
  const bool is_merge = !change.actions.empty();
  With(*change.ctes);
  indent_ += kStandardIndent;
  out_ += change.insert != nullptr ? " INSERT INTO "
          : is_merge               ? " MERGE INTO "
          : change.set.empty()     ? " DELETE FROM "
                                   : " UPDATE ";
  // Without AS, an alias called set would be read as the keyword.
  if (const std::string name = RelationName(*change.table); name != *change.alias)
    out_ += (change.insert != nullptr || *change.alias == "set" ? " AS " : " ") + QuoteIdentifier(*change.alias);
  if (change.insert != nullptr) Insert(*change.insert);
  Assignments(change.set);
  From(change.from, change.set.empty() ? " USING " : " FROM ");
  if (change.condition != nullptr) Clause(is_merge ? " ON " : " WHERE ", is_merge ? 2 : 1, *change.condition);
  const bool names_source =
      std::ranges::count(change.actions, ParsedMergeAction::Match::kTargetOnly, &ParsedMergeAction::match) > 0;
  for (const ParsedMergeAction& action : change.actions) MergeAction(action, names_source);
  if (change.returning != nullptr && !change.returning->empty()) {
    Line(" RETURNING", -kStandardIndent, kStandardIndent, 1);
    Targets(*change.returning, {}, names);
  }
  indent_ = saved;
}

void QueryWriter::AssignedColumn(const std::string& name, const std::vector<ParsedStep>& steps) {
  out_ += QuoteIdentifier(name);
  for (const ParsedStep& step : steps) {
    if (!step.field.empty()) {
      out_ += "." + QuoteIdentifier(step.field);
      continue;
    }
    out_ += "[";
    if (step.lower) Expression(*step.lower);
    if (step.slice) out_ += ":";
    if (step.upper) Expression(*step.upper);
    out_ += "]";
  }
}

void QueryWriter::Assignments(std::span<const ParsedAssignment> set) {
  for (size_t i = 0; i < set.size(); ++i) {
    const ParsedAssignment& one = set[i];
    out_ += i == 0 ? " SET " : ", ";
    if (one.fields > 0 && one.field == 0) out_ += "(";
    AssignedColumn(one.column, one.steps);
    if (one.field + 1 < one.fields) continue;
    out_ += one.fields > 0 ? ") = " : " = ";
    Expression(*set[i - one.field].expr);
  }
}

void QueryWriter::InsertColumns(const std::vector<ParsedInsert::Column>& columns, ParsedInsert::Overriding overriding) {
  for (size_t i = 0; i < columns.size(); ++i) {
    out_ += i == 0 ? " (" : ", ";
    AssignedColumn(columns[i].name, columns[i].steps);
  }
  if (!columns.empty()) out_ += ")";
  if (overriding == ParsedInsert::Overriding::kUser) out_ += " OVERRIDING USER VALUE";
  if (overriding == ParsedInsert::Overriding::kSystem) out_ += " OVERRIDING SYSTEM VALUE";
}

void QueryWriter::Insert(const ParsedInsert& insert) {
  InsertColumns(insert.columns, insert.overriding);
  out_ += " ";
  const ParsedSelect* const source = insert.source.get();
  if (source == nullptr) {
    out_ += "DEFAULT VALUES";
  } else if (source->values.empty() || !source->ctes.empty() || !source->order_by.empty() || source->limit ||
             source->offset) {
    Query(*source, {}, Names::kHidden);
  } else if (source->values.size() > 1) {
    Values(*source);
  } else {
    Line("VALUES (", -kStandardIndent, kStandardIndent, 2);
    List(source->values[0]);
    out_ += ")";
  }
  if (insert.on_conflict) OnConflict(*insert.on_conflict);
}

void QueryWriter::OnConflict(const ParsedOnConflict& conflict) {
  out_ += " ON CONFLICT";
  size_t count = 0;
  for (const std::string& column : conflict.columns) out_ += (count++ == 0 ? "(" : ", ") + QuoteIdentifier(column);
  for (size_t i = 0; i < conflict.expressions.size(); ++i) {
    out_ += count++ == 0 ? "((" : ", (";
    Expression(*conflict.expressions[i]);
    out_ += ")";
    if (!conflict.operator_classes[i].empty()) out_ += " " + QuoteIdentifier(conflict.operator_classes[i]);
  }
  if (count > 0) out_ += ")";
  Clause(" WHERE ", 1, conflict.target_where);
  if (!conflict.constraint.empty()) out_ += " ON CONSTRAINT " + QuoteIdentifier(conflict.constraint);
  out_ += conflict.action == ParsedOnConflict::Action::kNothing ? " DO NOTHING" : " DO UPDATE";
  Assignments(conflict.set);
  Clause(" WHERE ", 1, conflict.where);
}

void QueryWriter::MergeAction(const ParsedMergeAction& action, bool names_target) {
  using Kind = ParsedMergeAction::Kind;
  constexpr std::string_view kMatches[] = {" WHEN MATCHED", " WHEN NOT MATCHED", " WHEN NOT MATCHED BY SOURCE"};
  Line(kMatches[size_t(action.match)], -kStandardIndent, kStandardIndent, 2);
  if (names_target && action.match == ParsedMergeAction::Match::kSourceOnly) out_ += " BY TARGET";
  Clause(" AND ", 3, action.condition);
  Line(" THEN ", -kStandardIndent, kStandardIndent, 3);
  if (action.kind != Kind::kInsert) {
    out_ += action.kind == Kind::kUpdate ? "UPDATE" : action.kind == Kind::kDelete ? "DELETE" : "DO NOTHING";
    return Assignments(action.set);
  }
  out_ += "INSERT";
  InsertColumns(action.columns, action.overriding);
  if (action.values.empty()) {
    out_ += " DEFAULT VALUES";
    return;
  }
  Line(" VALUES (", -kStandardIndent, kStandardIndent, 4);
  List(action.values);
  out_ += ")";
}

}  // namespace orrery::sql
