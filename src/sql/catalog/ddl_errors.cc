#include "sql/catalog/ddl_errors.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"

namespace orrery::sql {

Status NoSuchTable(const TableName& name) {
  const std::string full = name.schema.empty() ? name.name : name.schema + "." + name.name;
  return Status(Code::kNotFound, "42P01", "relation \"" + full + "\" does not exist");
}

Status NoSuchSchema(std::string_view name) {
  return {Code::kNotFound, "3F000", "schema \"" + std::string(name) + "\" does not exist"};
}

DdlNotice Skipping(std::string_view sqlstate, const std::string& message) {
  return {.severity = "NOTICE", .sqlstate = std::string(sqlstate), .message = message + ", skipping"};
}

Status SystemCatalog(const Table& table) {
  if (table.descriptor.kind != RelationKind::kTable)
    return {Code::kInvalidArgument, "42809", "\"" + table.name() + "\" is not a table"};
  return Status(Code::kPermissionDenied, "42501", "permission denied: \"" + table.name() + "\" is a system catalog");
}

std::string HintToDrop(const Table& relation) {
  const std::string kind(KindName(relation));
  std::string word = kind;
  for (char& c : word) c = c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c;
  return "Use DROP " + word + " to remove a " + kind + ".";
}

Status StillNeeded(std::string_view object, const std::vector<Dependent>& dependents) {
  std::string detail;
  for (const Dependent& d : dependents) detail += (detail.empty() ? "" : "\n") + d.object + " depends on " + d.on;
  return Status(Code::kFailedPrecondition, "2BP01",
                "cannot drop " + std::string(object) + " because other objects depend on " +
                    (object == kManyObjects ? "them" : "it"))
      .WithDetail(detail)
      .WithHint("Use DROP ... CASCADE to drop the dependent objects too.");
}

void NoteCascade(const std::vector<Dependent>& dependents, DdlResult& result) {
  if (dependents.empty()) return;
  DdlNotice notice{.severity = "NOTICE", .sqlstate = "00000", .message = "drop cascades to " + dependents[0].object};
  if (dependents.size() > 1) {
    notice.message = "drop cascades to " + std::to_string(dependents.size()) + " other objects";
    for (const Dependent& d : dependents)
      notice.detail += (notice.detail.empty() ? "" : "\n") + ("drop cascades to " + d.object);
  }
  result.notices.push_back(std::move(notice));
}

Status NameIsTaken(std::string_view name) {
  return {Code::kAlreadyExists, "42P07", "relation \"" + std::string(name) + "\" already exists"};
}

Status NoSuchDatabase(std::string_view name) {
  return {Code::kNotFound, "3D000", "database \"" + std::string(name) + "\" does not exist"};
}

Status DatabaseExists(std::string_view name) {
  return {Code::kAlreadyExists, "42P04", "database \"" + std::string(name) + "\" already exists"};
}

Status RoleWasDropped(uint32_t role) {
  return {Code::kNotFound, "42704", "role " + std::to_string(role) + " was concurrently dropped"};
}

}  // namespace orrery::sql
