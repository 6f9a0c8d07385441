#include "sql/catalog/writers/routine_writer.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/type_names.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/catalog_scope.h"
#include "sql/catalog/txn/descriptor_changes.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/txn/schema_lookup.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {

Status RoutineWriter::CheckVersion() const {
  if (ddl_.scope.catalog().has_routines()) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000",
                "routines, triggers and stored row types have to wait until every node runs this release")
      .WithHint("A node of an older release would write rows without firing triggers.");
}

Status RoutineWriter::Change(const std::function<Status(AccessDescriptor&)>& change) const {
  AccessWriter writer(ddl_);
  ASSIGN_OR_RETURN(const AccessPtr before, writer.FindAccessForChange());
  AccessDescriptor after = before->descriptor();
  RETURN_IF_ERROR(change(after));
  if (after.routines == before->descriptor().routines) return OkStatus();
  return writer.PublishAccess(*before, std::move(after), before->types());
}

Status RoutineWriter::Put(RoutineDescriptor routine) const {
  const RoutinePtr made = MakeRoutine(std::move(routine));
  return Change([&](AccessDescriptor& access) {
    AddRoutines(access, {made});
    return AddRowTypes(made->Dependencies(), access);
  });
}

Status RoutineWriter::Remove(std::vector<Oid> routines) const {
  return Change([&](AccessDescriptor& access) {
    const auto goes = [&](Oid id) { return std::ranges::count(routines, id) > 0; };
    for (size_t known = 0; known < routines.size();) {
      known = routines.size();
      ChangeRoutines(access, [&](const RoutinePtr& routine) {
        if (!goes(routine->id) && std::ranges::any_of(routine->Dependencies(), goes)) routines.push_back(routine->id);
        return goes(routine->id) ? nullptr : routine;
      });
    }
    return OkStatus();
  });
}

Status RoutineWriter::AddRowTypes(const std::vector<Oid>& types, AccessDescriptor& access) const {
  for (const Oid oid : types) {
    const UserType* const type = FindUserType(oid);
    if (type == nullptr || type->relation == 0 || (access.routines && access.routines->Find(type->info.oid))) continue;
    RETURN_IF_ERROR(CheckVersion());
    AddRoutines(access, {StoredRowType(*type, ddl_.scope.database(), ddl_.schemas.FindSchema(type->schema))});
  }
  return OkStatus();
}

// Values of the row type in other tables are not rewritten.
Status RoutineWriter::CheckStoredValues(const Table& before, const Table& after) const {
  const auto is_rewritten = [&](const ColumnDescriptor& column) {
    const int old = before.OrdinalOfId(column.id);
    return !column.hidden &&
           (old < 0 ? column.default_sql.has_value() : before.columns()[old].full_type() != column.full_type());
  };
  if (std::ranges::none_of(after.columns(), is_rewritten)) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, LatestTablesOfDatabase(ddl_));
  for (const TablePtr& table : tables) {
    for (const ColumnDescriptor& column : table->columns()) {
      if (table->is_view() || !UsesType(column.type, RowTypeOf(after.id()))) continue;
      return {Code::kUnimplemented, "0A000",
              "cannot alter table \"" + after.name() + "\" because column \"" + table->name() + "." + column.name +
                  "\" uses its row type"};
    }
  }
  return OkStatus();
}

Status RoutineWriter::OnPublished(const Table* before, const Table& after) const {
  if (after.is_sequence()) return OkStatus();
  const Oid own = RowTypeOf(after.id());
  std::vector<Oid> used;
  for (const ColumnDescriptor& column : after.columns()) {
    if (UsesType(column.type, own))
      return {Code::kInvalidArgument, "42P16", "composite type " + after.name() + " cannot be made a member of itself"};
    used.push_back(column.type);
  }
  TableDescriptor copy = after.descriptor;
  for (const std::string* const sql : DefinitionsOf(copy))
    std::ranges::copy(TypesNamedBy(*sql), std::back_inserter(used));
  ASSIGN_OR_RETURN(const AccessPtr known, ddl_.schemas.FindAccess(ddl_.context));
  std::erase_if(used, [&](Oid oid) {
    const UserType* const type = FindUserType(oid);
    return type == nullptr || type->relation == 0 || FindRoutine(*known, type->info.oid);
  });
  std::vector<RoutinePtr> changed;
  if (const RoutinePtr stored = FindRoutine(*known, own); stored && before != nullptr) {
    RETURN_IF_ERROR(CheckStoredValues(*before, after));
    RoutinePtr present = StoredRowType(*MakeRowType(after), stored->database, after.descriptor.schema);
    if (present->fingerprint != stored->fingerprint) changed.push_back(std::move(present));
  }
  RefreshRowType(after);
  if (used.empty() && changed.empty()) return OkStatus();
  return Change([&](AccessDescriptor& access) {
    AddRoutines(access, changed);
    return AddRowTypes(used, access);
  });
}

Status RoutineWriter::OnRemoved(const Table& relation) const {
  if (relation.is_sequence()) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr known, ddl_.schemas.FindAccess(ddl_.context));
  return FindRoutine(*known, RowTypeOf(relation.id())) ? Remove({RowTypeOf(relation.id())}) : OkStatus();
}

}  // namespace orrery::sql
