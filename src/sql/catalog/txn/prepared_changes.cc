// PREPARE TRANSACTION and the catalog: what a transaction has used stays as it is, and what it has changed is handed to
// whoever ends it.
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/descriptor_changes.h"

namespace orrery::sql {

namespace {

// A table before and after a schema change; a descriptor without bytes: there is none.
struct DescribedTable {
  std::string descriptor;
  std::string schema;
  template <class V>
  void Visit(V& v) {
    v(1, descriptor);
    v(2, schema);
  }
};
struct DescribedChange {
  DescribedTable before;
  DescribedTable after;
  bool starts_empty = false;
  template <class V>
  void Visit(V& v) {
    v(1, before);
    v(2, after);
    v(3, starts_empty);
  }
};
struct DescribedChanges {
  std::vector<DescribedChange> changes;
  template <class V>
  void Visit(V& v) {
    v(1, changes);
  }
};

DescribedTable Describe(const TablePtr& table) {
  return table ? DescribedTable{wire::Encode(table->descriptor), table->schema_name} : DescribedTable();
}

StatusOr<TablePtr> TableOf(DescribedTable described) {
  if (described.descriptor.empty()) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(described.descriptor));
  return MakeTable(std::move(descriptor), std::move(described.schema));
}

}  // namespace

StatusOr<std::string> DescriptorChanges::DescribeChanges() const {
  DescribedChanges out;
  for (const Change& change : changes_) {
    if (change.access || !kept_storages_.empty())
      return UnsupportedError("PREPARE TRANSACTION after changes of roles, schemas, types or extensions");
    out.changes.push_back({Describe(change.before), Describe(change.after), change.starts_empty});
  }
  return out.changes.empty() ? std::string() : wire::Encode(out);
}

// New users of the tables wait for the locks on the descriptors.
void DescriptorChanges::LeaveChanges() { Finish(); }

Status DescriptorChanges::TakeChanges(std::string_view described) {
  DescribedChanges taken;
  RETURN_IF_ERROR(wire::Decode(described, taken));
  for (DescribedChange& change : taken.changes) {
    ASSIGN_OR_RETURN(TablePtr before, TableOf(std::move(change.before)));
    ASSIGN_OR_RETURN(TablePtr after, TableOf(std::move(change.after)));
    changes_.push_back({.before = std::move(before), .after = std::move(after), .starts_empty = change.starts_empty});
  }
  return OkStatus();
}

}  // namespace orrery::sql
