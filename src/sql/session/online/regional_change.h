// Making a table regional (docs/design/regional_tables.md). The trial, the statement in one transaction and the last
// step of its job all change the descriptors through these functions. They need a transaction.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sql/session/online/online_parts.h"

namespace orrery::sql {

// Whether the statement sets the storage parameter "regional" or "regional_by", which the binder does not know.
bool IsRegionalChange(const ParsedNode& node);

struct RegionalRequest {
  bool is_on = false;
  std::string column;  // empty: none was named
  std::vector<std::string> placement;
};
// Removes these parameters from the list.
StatusOr<RegionalRequest> TakeRegionalOptions(std::vector<ParsedOption>& options);
// Removes the placement parameters from the list, and returns them as "name=value". They apply to the table once it is
// partitioned: a plain table could not be strict without naming its regions.
StatusOr<std::vector<std::string>> TakePlacementOptions(std::vector<ParsedOption>& options);
// A column with the name, whose default is the gateway's region.
StatusOr<ParsedColumnDefinition> DefineRegionColumn(const std::string& name);
// The notice for a foreign key that gains the region.
DdlNotice FollowerNotice(const std::string& table, const std::string& parent, const std::string& column);

enum class RegionalRun : uint8_t { kReal, kTrial };
// ALTER TABLE … SET (regional …). The caller runs the jobs, validations and checks of foreign keys in `result`.
Status AlterToRegional(const OnlineParts& parts, const ParsedAlterTable& alter, RegionalRun run, DdlResult& result);
// The same for a table that the statement has just created, which needs none of those.
Status MakeNewTableRegional(const OnlineParts& parts, const TablePtr& table, const RegionalRequest& request,
                            DdlResult& result);
// Takes the locks for the next function, and waits at most `patience` for each. See RegionalDdl::LockForSwitch.
Status LockRegionalSwitch(const OnlineParts& parts, OnlineDdl& ddl, const Table& table, Duration patience,
                          std::vector<DescriptorId>& order);
// Replaces the table with the copy that its job has completed. `home` is the region of rows that had none.
Status PublishRegionalCopy(const OnlineParts& parts, const TablePtr& table, const std::string& home);

}  // namespace orrery::sql
