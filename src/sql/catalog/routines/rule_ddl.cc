#include "sql/catalog/routines/rule_ddl.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {
namespace {

Status CheckRuleName(TableDescriptor& relation, const std::string& name) {
  if (name == "_RETURN")
    return {Code::kInvalidArgument, "42P17",
            "non-view rule for \"" + relation.name + "\" must not be named \"_RETURN\""};
  if (!FindRuleOf(relation, name).ok()) return OkStatus();
  return {Code::kAlreadyExists, "42710", "rule \"" + name + "\" for relation \"" + relation.name + "\" already exists"};
}

Status AddRule(const DdlContext& ddl, const CreateRule& create, RuleDescriptor rule, TableDescriptor& relation) {
  if (const auto old = FindRuleOf(relation, rule.name); old.ok() && create.replace) {
    rule.oid = (*old)->oid;
    rule.comment = (*old)->comment;
    rule.firing = (*old)->firing;
    **old = std::move(rule);
    return OkStatus();
  }
  RETURN_IF_ERROR(CheckRuleName(relation, rule.name));
  ASSIGN_OR_RETURN(const DescriptorId id, ddl.scope.NewId(ddl.context, 1));
  rule.oid = Oid(id.value());
  relation.rules.push_back(std::move(rule));
  return OkStatus();
}

}  // namespace

StatusOr<RuleDescriptor*> FindRuleOf(TableDescriptor& relation, const std::string& name) {
  const auto found = std::ranges::find(relation.rules, name, &RuleDescriptor::name);
  if (found != relation.rules.end()) return &*found;
  if (name == "_RETURN" && !relation.view.query_sql.empty()) return UnsupportedError("changing the rule \"_RETURN\"");
  return Status(Code::kNotFound, "42704",
                "rule \"" + name + "\" for relation \"" + relation.name + "\" does not exist");
}

Status RunRuleCommand(const DdlContext& ddl, const RoutineCommand& command, const TablePtr& relation) {
  TableDescriptor after = relation->descriptor;
  if (const auto* const drop = std::get_if<DropRoutines>(&command.statement->action)) {
    const auto rule = FindRuleOf(after, drop->targets[0].names[0]);
    if (drop->if_exists && rule.status().code() == Code::kNotFound) {
      ddl.NoteSkipped("00000", std::string(rule.status().message()));
      return OkStatus();
    }
    RETURN_IF_ERROR(rule.status());
    RETURN_IF_ERROR(ddl.privileges.CheckOwner(ddl.context, *relation, "relation", after.name));
    after.rules.erase(after.rules.begin() + (*rule - after.rules.data()));
  }
  RETURN_IF_ERROR(ddl.privileges.CheckOwner(ddl.context, *relation));
  if (const auto* const create = std::get_if<CreateRule>(&command.statement->action))
    RETURN_IF_ERROR(AddRule(ddl, *create, command.rule, after));
  if (const auto* const alter = std::get_if<AlterRoutine>(&command.statement->action)) {
    ASSIGN_OR_RETURN(RuleDescriptor* const rule, FindRuleOf(after, alter->target.names[0]));
    RETURN_IF_ERROR(CheckRuleName(after, alter->new_name));
    if (!alter->new_name.empty()) rule->name = alter->new_name;
    rule->comment = alter->comment.value_or(rule->comment);
  }
  std::ranges::sort(after.rules, {}, &RuleDescriptor::name);
  return DescriptorWriter(ddl).Replace(relation, std::move(after)).status();
}

}  // namespace orrery::sql
