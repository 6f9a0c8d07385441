// The options and members of a publication.
#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/replication/replication_ddl.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {
namespace {

Status SetPublicationOptions(const ReplicationStatement& statement, PublicationDescriptor& publication) {
  RETURN_IF_ERROR(CheckOptionNames(statement, {"publish", "publish_via_partition_root"}));
  ASSIGN_OR_RETURN(publication.via_root, FlagOption(statement, "publish_via_partition_root", publication.via_root));
  const std::optional<std::string> list = TextOption(statement, "publish");
  if (!list) return OkStatus();
  static constexpr std::string_view kActions[] = {"insert", "update", "delete", "truncate"};
  publication.actions = 0;
  for (const auto word : absl::StrSplit(*list, ',', absl::SkipWhitespace())) {
    const std::string action = absl::AsciiStrToLower(absl::StripAsciiWhitespace(word));
    const auto* const found = std::ranges::find(kActions, action);
    if (found == std::end(kActions))
      return {Code::kInvalidArgument, "42601",
              "unrecognized value for publication option \"publish\": \"" + action + "\""};
    publication.actions |= 1U << (found - kActions);
  }
  return OkStatus();
}

StatusOr<std::vector<uint32_t>> PublicationColumns(const Table& table, const std::vector<std::string>& names) {
  std::vector<uint32_t> ids;
  for (const std::string& name : names) {
    const int ordinal = table.FindColumn(name);
    const std::string subject = "column \"" + name + "\"";
    if (ordinal < 0)
      return Status(Code::kNotFound, "42703", subject + " of relation \"" + table.name() + "\" does not exist");
    const ColumnDescriptor& column = table.columns()[size_t(ordinal)];
    if (column.generated == Generated::kStored)
      return Status(Code::kInvalidArgument, "42P10", "cannot use generated " + subject + " in publication column list");
    if (std::ranges::count(ids, column.id) > 0)
      return Status(Code::kInvalidArgument, "42710", "duplicate " + subject + " in publication column list");
    ids.push_back(column.id);
  }
  std::ranges::sort(ids);
  return ids;
}

class MemberChanges {
 public:
  MemberChanges(const DdlContext& ddl, const ReplicationStatement& statement, PublicationDescriptor& publication)
      : ddl_(ddl), publication_(publication), removes_(statement.action == ReplicationStatement::Action::kRemove) {}

  Status Apply(const ReplicationStatement::Member& member) {
    if (member.table.name.empty()) return ApplySchema(member.table.schema);
    const TableName name{member.table.schema, member.table.name};
    ASSIGN_OR_RETURN(const TableUse use, ddl_.lookup.FindTable(ddl_.context, name.schema, name.name));
    if (!use.table) return ddl_.schemas.NoTable(name);
    for (std::vector<TablePtr> pending{use.table}; !pending.empty();) {
      const TablePtr table = pending.back();
      pending.pop_back();
      RETURN_IF_ERROR(ApplyTable(*table, member));
      if (member.table.only || table->descriptor.is_partitioned()) continue;
      for (const ChildTable& child : table->descriptor.children) {
        ASSIGN_OR_RETURN(const TableUse found, ddl_.lookup.FindTableById(ddl_.context, child.id));
        if (found.table && !seen_.contains(child.id)) pending.push_back(found.table);
      }
    }
    return OkStatus();
  }

 private:
  Status ApplySchema(std::string name) {
    if (!removes_) RETURN_IF_ERROR(CheckSuperuserTo(ddl_, "add or set schemas"));
    for (const std::string& schema : ddl_.scope.search_path()) {
      if (name.empty() && ddl_.schemas.FindSchema(schema)) name = schema;
    }
    const DescriptorId id = ddl_.schemas.FindSchema(name);
    if (!id) return NoSuchSchema(name);
    if (name.starts_with("pg_"))
      return {Code::kInvalidArgument, "22023", "cannot add schema \"" + name + "\" to publication"};
    return Change({.object = id}, "schema \"" + name + "\"");
  }

  Status ApplyTable(const Table& table, const ReplicationStatement::Member& member) {
    const std::string subject = "relation \"" + table.name() + "\"";
    if (removes_) return Change({.object = table.id()}, subject);
    RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, table));
    if (!IsPublishable(table)) return {Code::kInvalidArgument, "22023", "cannot add " + subject + " to publication"};
    ASSIGN_OR_RETURN(std::vector<uint32_t> columns, PublicationColumns(table, member.columns));
    if (member.filter && !ddl_.scope.catalog().has_composite_keys()) return AwaitsUpgrade("a row filter");
    std::string filter = member.filter ? WithColumnIds(member.filter_sql, table.descriptor) : "";
    return Change({.object = table.id(), .columns = std::move(columns), .filter_sql = std::move(filter)}, subject);
  }

  Status Change(PublicationMember member, const std::string& subject) {
    auto& members = publication_.members;
    const auto found = std::ranges::find(members, member.object, &PublicationMember::object);
    if (!removes_ && seen_.contains(member.object) && !(member.filter_sql.empty() && found->filter_sql.empty()))
      return {Code::kAlreadyExists, "42710", "conflicting or redundant WHERE clauses for " + subject};
    if (!seen_.insert(member.object).second && (removes_ || found->columns == member.columns)) return OkStatus();
    if (removes_) {
      if (found == members.end()) return {Code::kNotFound, "42704", subject + " is not part of the publication"};
      members.erase(found);
      return OkStatus();
    }
    if (found != members.end())
      return {Code::kAlreadyExists, "42710",
              subject + " is already member of publication \"" + publication_.name + "\""};
    ASSIGN_OR_RETURN(member.id, ddl_.scope.NewId(ddl_.context, 1));
    members.push_back(std::move(member));
    return OkStatus();
  }

  const DdlContext& ddl_;
  PublicationDescriptor& publication_;
  const bool removes_;
  std::set<DescriptorId> seen_;
};

// A column list would contradict a schema that is published whole. A parent's list and row filter do not apply to
// partitions that are published under their own names.
Status CheckColumnLists(const DdlContext& ddl, const PublicationDescriptor& publication) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  const bool has_schema = std::ranges::any_of(publication.members, [&](const PublicationMember& member) {
    return access->FindSchema(member.object) != nullptr;
  });
  for (const PublicationMember& member : publication.members) {
    if (member.columns.empty() && member.filter_sql.empty()) continue;
    ASSIGN_OR_RETURN(const TableUse use, ddl.lookup.FindTableById(ddl.context, member.object));
    if (!use.table) continue;
    const std::string what = member.columns.empty() ? "publication WHERE clause" : "column list";
    Status refusal(Code::kInvalidArgument, "22023",
                   "cannot use " + what + " for relation \"" + use.table->schema_name + "." + use.table->name() +
                       "\" in publication \"" + publication.name + "\"");
    if (has_schema && !member.columns.empty())
      return std::move(refusal).WithHint("A publication cannot have both schemas and column lists.");
    if (use.table->descriptor.is_partitioned() && !publication.via_root)
      return std::move(refusal).WithHint("Set publish_via_partition_root.");
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::vector<std::string>> PublicationsOf(const DdlContext& ddl, DescriptorId table) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindAccess(ddl.context));
  std::vector<std::string> names;
  for (const PublicationDescriptor& publication : access->descriptor().publications) {
    if (std::ranges::count(publication.members, table, &PublicationMember::object) > 0)
      names.push_back(publication.name);
  }
  return names;
}

Status DefineObject(const DdlContext& ddl, const ReplicationStatement& statement, PublicationDescriptor& publication) {
  if (statement.action == ReplicationStatement::Action::kCreate) {
    if (statement.all_tables) RETURN_IF_ERROR(CheckSuperuserTo(ddl, "create FOR ALL TABLES publication"));
    publication.all_tables = statement.all_tables;
    publication.actions = PublicationDescriptor::kAllActions;
  }
  RETURN_IF_ERROR(SetPublicationOptions(statement, publication));
  if (publication.all_tables && !statement.members.empty())
    return {Code::kFailedPrecondition, "55000",
            "publication \"" + publication.name + "\" is defined as FOR ALL TABLES"};
  if (statement.action == ReplicationStatement::Action::kSet) publication.members.clear();
  MemberChanges changes(ddl, statement, publication);
  for (const ReplicationStatement::Member& member : statement.members) RETURN_IF_ERROR(changes.Apply(member));
  return CheckColumnLists(ddl, publication);
}

}  // namespace orrery::sql
