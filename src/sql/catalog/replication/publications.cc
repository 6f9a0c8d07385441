#include "orrery/sql/catalog/publications.h"

#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

Status NoSuchPublication(std::string_view name) {
  return {Code::kNotFound, "42704", "publication \"" + std::string(name) + "\" does not exist"};
}

bool IsPublishable(const Table& table) {
  const TableDescriptor& d = table.descriptor;
  return d.kind == RelationKind::kTable && !table.virtual_table && !d.temporary && !d.unlogged &&
         !table.schema_name.starts_with("pg_");
}

const Table::Index* IdentityIndexOf(const Table& table) {
  const ReplicaIdentity identity = table.descriptor.replica_identity;
  if (identity == ReplicaIdentity::kDefault || table.descriptor.primary_key_marks.replica_identity)
    return table.has_primary_key() ? table.indexes.data() : nullptr;
  for (const Table::Index& index : table.indexes) {
    if (identity == ReplicaIdentity::kIndex && index.descriptor.marks.replica_identity) return &index;
  }
  return nullptr;
}

PublishedTable PublishedAs(const PublicationDescriptor& publication, const Table& table,
                           absl::FunctionRef<const Table*(DescriptorId)> find) {
  PublishedTable out;
  if (!IsPublishable(table) || (table.descriptor.is_partitioned() && !publication.via_root)) return out;
  const auto member = [&](DescriptorId id) {
    const auto found = std::ranges::find(publication.members, id, &PublicationMember::object);
    return found == publication.members.end() ? nullptr : &*found;
  };
  for (const Table* at = &table; at != nullptr;
       at = at->descriptor.is_partition ? find(at->descriptor.parents[0]) : nullptr) {
    if (publication.all_tables || member(at->id()) != nullptr || member(at->descriptor.schema) != nullptr)
      out.table = publication.via_root ? at : &table;
  }
  if (const auto* const own = out.table != nullptr ? member(out.table->id()) : nullptr) {
    out.columns = own->columns;
    if (member(out.table->descriptor.schema) == nullptr)
      out.filter_sql = WithColumnNames(own->filter_sql, out.table->descriptor);
  }
  return out;
}

std::vector<PublishedTable> PublishedTables(const PublicationDescriptor& publication,
                                            std::span<const TablePtr> tables) {
  const auto find = [&](DescriptorId id) {
    const auto found = std::ranges::lower_bound(tables, id, {}, &Table::id);
    return found != tables.end() && (*found)->id() == id ? found->get() : nullptr;
  };
  std::vector<PublishedTable> out;
  for (const TablePtr& table : tables) {
    const PublishedTable published = PublishedAs(publication, *table, find);
    if (published.table == table.get()) out.push_back(published);
  }
  return out;
}

Status CheckOptionNames(const ReplicationStatement& statement, std::initializer_list<std::string_view> allowed) {
  const std::string kind = statement.is_subscription ? "subscription" : "publication";
  for (const ParsedOption& option : statement.options) {
    if (std::ranges::count(allowed, option.name) == 0)
      return {Code::kInvalidArgument, "42601", "unrecognized " + kind + " parameter: \"" + option.name + "\""};
    if (std::ranges::count(statement.options, option.name, &ParsedOption::name) > 1)
      return {Code::kInvalidArgument, "42601", "conflicting or redundant options"};
  }
  return OkStatus();
}

std::optional<std::string> TextOption(const ReplicationStatement& statement, std::string_view name) {
  const auto found = std::ranges::find(statement.options, name, &ParsedOption::name);
  if (found == statement.options.end()) return std::nullopt;
  return found->has_value ? found->value : "true";
}

StatusOr<bool> FlagOption(const ReplicationStatement& statement, std::string_view name, bool otherwise) {
  const std::optional<std::string> text = TextOption(statement, name);
  if (!text) return otherwise;
  const StatusOr<Datum> value = ParseText({oid::kBool}, *text, {});
  if (!value.ok()) return Status(Code::kInvalidArgument, "42601", std::string(name) + " requires a Boolean value");
  return value->as_bool();
}

Status CheckSlotName(const std::string& name) {
  constexpr size_t kBytesMax = 63;
  const std::string subject = "replication slot name \"" + name + "\"";
  if (name.empty()) return {Code::kInvalidArgument, "42602", subject + " is too short"};
  if (name.size() > kBytesMax) return {Code::kInvalidArgument, "42622", subject + " is too long"};
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string::npos) return OkStatus();
  return Status(Code::kInvalidArgument, "42602", subject + " contains invalid character")
      .WithHint("Use lower case letters, digits and underscores.");
}

}  // namespace orrery::sql
