#include "sql/catalog/ddl/policy_ddl.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl_errors.h"

namespace orrery::sql {

namespace {

Status Syntax(std::string_view message) { return {Code::kInvalidArgument, "42601", message}; }

PolicyCommand CommandOf(std::string_view name) {
  static constexpr std::array<std::string_view, 5> kNames = {"all", "select", "insert", "update", "delete"};
  return PolicyCommand(std::find(kNames.begin(), kNames.end(), name) - kNames.begin());
}

Status NoPolicy(const std::string& name, const Table& table) {
  return {Code::kNotFound, "42704", "policy \"" + name + "\" for table \"" + table.name() + "\" does not exist"};
}

PolicyDescriptor* FindPolicy(TableDescriptor& table, const std::string& name) {
  for (PolicyDescriptor& policy : table.policies)
    if (policy.name == name) return &policy;
  return nullptr;
}

bool HasWord(std::string_view text, std::string_view word) {
  const auto in_word = [&](size_t i) { return i < text.size() && (std::isalnum(uint8_t(text[i])) || text[i] == '_'); };
  for (size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1))
    if ((at == 0 || !in_word(at - 1)) && !in_word(at + word.size())) return true;
  return false;
}

// Older releases have kept a condition with a subquery in the user's words.
bool IsAsWritten(std::string_view sql) {
  if (IsKeptQuery(sql)) return false;
  std::string lower(sql);
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  return HasWord(lower, "select");
}

bool Names(std::string_view sql, std::string_view column) {
  return !sql.empty() && !IsKeptQuery(sql) && (IsAsWritten(sql) ? HasWord(sql, column) : UsesColumn(sql, column));
}

}  // namespace

std::vector<const PolicyDescriptor*> PoliciesOf(const TableDescriptor& table, std::string_view column) {
  std::vector<const PolicyDescriptor*> out;
  const auto found = std::ranges::find(table.columns, column, &ColumnDescriptor::name);
  const auto needs = [&](const std::string& sql) {
    return Names(sql, column) || (found != table.columns.end() && ReadsColumn(sql, table, found->id));
  };
  for (const PolicyDescriptor& policy : table.policies)
    if (needs(policy.using_sql) || needs(policy.with_check_sql)) out.push_back(&policy);
  return out;
}

Status CheckPoliciesOfRenamed(const TableDescriptor& table, std::string_view column) {
  for (const PolicyDescriptor& policy : table.policies)
    for (const std::string* const sql : {&policy.using_sql, &policy.with_check_sql})
      if (IsAsWritten(*sql) && HasWord(*sql, column))
        return UnsupportedError("renaming what a subquery of policy \"" + policy.name + "\" names");
  return OkStatus();
}

Status CheckPoliciesOfRenamed(const TableDescriptor& table) { return CheckPoliciesOfRenamed(table, table.name); }

StatusOr<TablePtr> PolicyDdl::TableOfPolicy(const ParsedTableName& name) {
  ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, {name.schema, name.name}));
  if (!table) return TablePtr();
  if (table->virtual_table) return SystemCatalog(*table);
  return table;
}

StatusOr<std::vector<RoleId>> PolicyDdl::RolesOfPolicy(const std::vector<ParsedRoleName>& names) {
  std::vector<RoleId> out;
  for (const ParsedRoleName& name : names) {
    ASSIGN_OR_RETURN(const RoleId role, roles_.Find(name));
    if (role == kEverybody) {
      if (names.size() > 1) ddl_.Warn("22023", "ignoring specified roles other than PUBLIC");
      return std::vector<RoleId>();
    }
    out.push_back(role);
  }
  return out;
}

Status PolicyDdl::Run(const ChangePolicy& statement) {
  const PolicyCommand command = CommandOf(statement.policy_command);
  const bool reads_only = command == PolicyCommand::kSelect || command == PolicyCommand::kDelete;
  if (statement.creates && reads_only && !statement.with_check_sql.empty())
    return Syntax("WITH CHECK cannot be applied to SELECT or DELETE");
  if (statement.creates && command == PolicyCommand::kInsert && !statement.using_sql.empty())
    return Syntax("only WITH CHECK expression allowed for INSERT");
  ASSIGN_OR_RETURN(const TablePtr table, TableOfPolicy(statement.table));
  if (!table) return ddl_.schemas.NoTable({statement.table.schema, statement.table.name});
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table));
  if (statement.creates && table->descriptor.kind != RelationKind::kTable)
    return {Code::kInvalidArgument, "42809", "\"" + table->name() + "\" is not a table"};
  TableDescriptor after = table->descriptor;
  const auto taken = [&](const std::string& name) {
    return Status(Code::kAlreadyExists, "42710",
                  "policy \"" + name + "\" for table \"" + table->name() + "\" already exists");
  };
  PolicyDescriptor* policy = FindPolicy(after, statement.name);
  if (statement.creates) {
    if (policy != nullptr) return taken(statement.name);
    policy = &after.policies.emplace_back();
    ASSIGN_OR_RETURN(policy->id, ddl_.scope.NewId(ddl_.context, 1));
    policy->name = statement.name;
    policy->command = command;
    policy->restrictive = !statement.permissive;
  }
  if (policy == nullptr) return NoPolicy(statement.name, *table);
  if (!statement.new_name.empty()) {
    if (FindPolicy(after, statement.new_name) != nullptr) return taken(statement.new_name);
    policy->name = statement.new_name;
  }
  const bool altered_reads_only =
      policy->command == PolicyCommand::kSelect || policy->command == PolicyCommand::kDelete;
  if (altered_reads_only && !statement.with_check_sql.empty())
    return Syntax("only USING expression allowed for SELECT, DELETE");
  if (policy->command == PolicyCommand::kInsert && !statement.using_sql.empty())
    return Syntax("only WITH CHECK expression allowed for INSERT");
  if (statement.roles) {
    ASSIGN_OR_RETURN(policy->roles, RolesOfPolicy(*statement.roles));
  }
  if (!statement.using_sql.empty()) policy->using_sql = statement.using_sql;
  if (!statement.with_check_sql.empty()) policy->with_check_sql = statement.with_check_sql;
  return writer_.Replace(table, std::move(after)).status();
}

Status PolicyDdl::Run(const DropPolicy& statement) {
  ASSIGN_OR_RETURN(const TablePtr table, TableOfPolicy(statement.table));
  if (!table) {
    const Status missing = ddl_.schemas.NoTable({statement.table.schema, statement.table.name});
    if (!statement.if_exists) return missing;
    ddl_.result.notices.push_back(Skipping("00000", std::string(missing.message())));
    return OkStatus();
  }
  TableDescriptor after = table->descriptor;
  if (std::erase_if(after.policies, [&](const PolicyDescriptor& p) { return p.name == statement.name; }) > 0) {
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *table, "relation", table->name()));
    return writer_.Replace(table, std::move(after)).status();
  }
  if (!statement.if_exists) return NoPolicy(statement.name, *table);
  ddl_.result.notices.push_back(
      Skipping("00000", "policy \"" + statement.name + "\" for relation \"" + table->name() + "\" does not exist"));
  return OkStatus();
}

}  // namespace orrery::sql
