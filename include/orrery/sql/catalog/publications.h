// What publications contain, and the options of statements about them and about subscriptions. Pure functions.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/catalog/replication_descriptors.h"
#include "orrery/sql/parser/parsed_replication.h"

namespace orrery::sql {

// Null if there is none.
template <class Objects>
auto* FindReplicationObject(Objects& all, DescriptorId database, std::string_view name) {
  const auto found =
      std::ranges::find_if(all, [&](const auto& one) { return one.database == database && one.name == name; });
  return found == all.end() ? nullptr : &*found;
}
// 42704.
Status NoSuchPublication(std::string_view name);

bool IsPublishable(const Table& table);
// The index of the replica identity; null if there is none.
const Table::Index* IdentityIndexOf(const Table& table);

// It borrows from the tables and from the publication.
struct PublishedTable {
  const Table* table = nullptr;       // null: not published
  std::span<const uint32_t> columns;  // the column list; empty: there is none
  std::string filter_sql;             // with the table's present column names; empty: all rows
  bool Has(const ColumnDescriptor& column) const {
    return !column.hidden && (columns.empty() || std::ranges::binary_search(columns, column.id));
  }
};
// The table under whose name the changes of `table`, which is in the publication's database, are published.
PublishedTable PublishedAs(const PublicationDescriptor& publication, const Table& table,
                           absl::FunctionRef<const Table*(DescriptorId)> find);
// The same for all tables of the database, which are ordered by ID. Each result appears once.
std::vector<PublishedTable> PublishedTables(const PublicationDescriptor& publication, std::span<const TablePtr> tables);

// 42601 for an option that is repeated or not allowed.
Status CheckOptionNames(const ReplicationStatement& statement, std::initializer_list<std::string_view> allowed);
std::optional<std::string> TextOption(const ReplicationStatement& statement, std::string_view name);
StatusOr<bool> FlagOption(const ReplicationStatement& statement, std::string_view name, bool otherwise);
// 42602 or 42622.
Status CheckSlotName(const std::string& name);

}  // namespace orrery::sql
