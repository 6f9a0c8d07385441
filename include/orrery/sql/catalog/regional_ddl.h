// RegionalDdl has the catalog operations that make a table regional and add its partitions
// (docs/design/regional_tables.md). They lock tables as the transaction's DdlLocking says. It serves one statement, in
// one task; the arguments of its constructor must outlive it.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

class CatalogTxnImpl;

// A foreign key that must gain the region, because the key that it references does.
struct RegionFollower {
  TablePtr table;
  ForeignKeyDescriptor key;
  std::string column;  // for the region; the table may not have it yet
};

struct RegionalLayout {
  std::string column;
  std::vector<std::string> regions;
  std::vector<std::string> placement;  // options "name=value" that the table gains
  // The target of a finished online copy, whose storage IDs the partitions adopt. Null: they start empty.
  const TableDescriptor* copy = nullptr;
};

class RegionalDdl {
 public:
  // Notices, jobs and foreign keys to check are added to `result`.
  RegionalDdl(const runtime::Context& context, CatalogTxnImpl& catalog, DdlResult& result)
      : context_(context), catalog_(catalog), result_(result) {}

  // Checks that the plain table can become regional by this column, which it may not have yet; 0A000 otherwise. Locks
  // the tables of the followers. Precondition: the table is locked.
  StatusOr<std::vector<RegionFollower>> Prepare(const TablePtr& table, const std::string& column);
  // Adds the region to the table's keys and to the followers, and creates the partitions. Unless there is a copy, it
  // requests a job for each, which must write only that partition's rows. Precondition: all have their columns.
  Status Partition(DescriptorId table, const RegionalLayout& layout, std::span<const RegionFollower> followers);
  // Takes the locks that publishing the table's copy needs, on the table and on those related to it by foreign keys.
  // `order` persists between attempts: a table whose lock was not granted comes first in the next.
  Status LockForSwitch(const Table& table, std::vector<DescriptorId>& order);
  // Makes a list-partitioned table regional, and creates a partition for each of the regions that has none.
  Status Complete(DescriptorId table, std::span<const std::string> regions);
  // The tables of a database that are regional or are becoming so. For the current one, it locks their descriptors.
  StatusOr<std::vector<TablePtr>> List(DescriptorId database);

 private:
  const runtime::Context& context_;
  CatalogTxnImpl& catalog_;
  DdlResult& result_;
};

// 0A000 for a foreign key whose meaning the region would change in other ways than by requiring it to match.
Status CheckMayFollowRegion(bool is_match_full_with_nulls, ForeignKeyAction on_update);

}  // namespace orrery::sql
