// RuleRewriter binds an INSERT, UPDATE or DELETE together with the commands of its rules. As in PostgreSQL, a command
// is joined with the rows that the statement would change, so the statement is bound again for each command.
//
// Use each object for one call. The arguments of its constructor must outlive it.
#pragma once

#include <string_view>
#include <vector>

#include "orrery/sql/binder/routine_binding.h"
#include "sql/binder/dml/dml_binder.h"

namespace orrery::sql {

class RuleRewriter {
 public:
  RuleRewriter(BindContext& context, ExpressionBinder& expressions, QueryBinder& queries, DmlBinder& dml)
      : context_(context), expressions_(expressions), queries_(queries), dml_(dml) {}

  // Returns the statement whose result the client gets. The others go to RoutineUses::rules.
  StatusOr<BoundNode> Bind(const ParsedNode& statement, ChangePlace place);

 private:
  // The client's statement, or a command of a rule that `cause` fires.
  struct Change {
    const ParsedNode& node;
    const Change* cause = nullptr;
    TablePtr relation = nullptr;  // that has the rule
    const RuleDescriptor* rule = nullptr;
    const RuleCommand* command = nullptr;
    std::vector<DescriptorId> applied = {};  // RuleState::applied
  };
  struct Product {
    BoundNode node;
    std::string_view command;
    bool is_original = false;
    bool is_instead = false;
  };
  using Products = std::vector<Product>;
  using Rules = std::vector<const RuleDescriptor*>;

  StatusOr<BoundNode> BindOne(const Change& change, ChangeUse use);
  // Whether the command of a rule, or the rule's condition, refers to OLD or NEW.
  StatusOr<bool> UsesRows(const Change& command);
  StatusOr<ExprPtr> Condition(const RuleDescriptor& rule, const Table& relation, Scope rows);
  Rules RulesFor(const Change& change, const BoundNode& bound);
  Status Rewrite(Change& change, BoundNode bound, Products& out);
  Status AddCommands(const Change& change, const TablePtr& relation, const RuleDescriptor& rule, Products& out);
  Status AddRemainder(Change& change, BoundNode bound, const Rules& rules, Products& out);
  StatusOr<BoundNode> Finish(const ParsedNode& statement, Products products);

  BindContext& context_;
  ExpressionBinder& expressions_;
  QueryBinder& queries_;
  DmlBinder& dml_;
  ChangePlace place_ = ChangePlace::kTop;
  size_t commands_ = 0;
  bool has_instead_ = false;
};

}  // namespace orrery::sql
