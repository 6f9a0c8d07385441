#include "sql/session/transaction/session_temporaries.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/optimizer/lock_rows.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "sql/session/portals/session_parts.h"

namespace orrery::sql {
namespace {

bool WritesPermanentTable(const PhysicalNode& node, const PhysicalPlan& plan) {
  const auto is_permanent = [](const TablePtr& table) { return !table->descriptor.temporary; };
  switch (node.kind) {
    case PhysicalKind::kInsert: return is_permanent(node.As<PhysicalInsert>().table);
    case PhysicalKind::kUpdate: return is_permanent(node.As<PhysicalUpdate>().table);
    case PhysicalKind::kDelete: return is_permanent(node.As<PhysicalDelete>().table);
    case PhysicalKind::kMerge: return is_permanent(node.As<PhysicalMerge>().table);
    case PhysicalKind::kPointInsert: return is_permanent(node.As<PhysicalPointInsert>().table);
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete: return is_permanent(node.As<PhysicalPoint>().table);
    case PhysicalKind::kPointGet: return plan.locks != RowLock::kNone && is_permanent(node.As<PhysicalPoint>().table);
    case PhysicalKind::kLockRows:
      return std::ranges::any_of(node.As<PhysicalLockRows>().targets, is_permanent, &PhysicalLockRows::Target::table);
    default: return false;
  }
}

}  // namespace

bool WritesOnlyTemporaryTables(const PhysicalPlan& plan) {
  const auto is_temporary = [](const TableUse& use) { return use.table && use.table->descriptor.temporary; };
  if (std::ranges::none_of(plan.uses, is_temporary)) return false;
  std::vector<const PhysicalNode*> open{plan.root.get()};
  for (const PhysicalSubplan& subplan : plan.subplans) open.push_back(subplan.root.get());
  while (!open.empty()) {
    const PhysicalNode* const node = open.back();
    open.pop_back();
    if (node == nullptr) continue;
    if (WritesPermanentTable(*node, plan)) return false;
    for (const PhysicalNodePtr& input : node->inputs) open.push_back(input.get());
  }
  return true;
}

Status Session::Temporaries::Discard(ResultSink& sink) {
  if (!session_.names_.temporary().id) return OkStatus();
  return session_.WithRetries(Commit::kLater, &sink, [&](kv::Txn&) { return DropAll(); });
}

Status Session::Temporaries::DropAll() {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, session_.Catalog().ListTables(session_.context_));
  DropViewsCommand views{.views = {}, .materialized = false, .if_exists = true, .cascade = true};
  DropTablesCommand tables{.tables = {}, .if_exists = true, .cascade = true};
  DropSequencesCommand sequences{.sequences = {}, .if_exists = true, .cascade = true};
  for (const TablePtr& relation : relations) {
    if (!relation->descriptor.temporary) continue;
    auto& names = relation->is_view() ? views.views : relation->is_sequence() ? sequences.sequences : tables.tables;
    names.push_back({"pg_temp", relation->name()});
  }
  RETURN_IF_ERROR(session_.CheckNotInUse(tables));
  std::vector<DdlCommand> commands;
  if (!views.views.empty()) commands.emplace_back(std::make_shared<const ViewCommand>(ViewCommand{std::move(views)}));
  if (!tables.tables.empty()) commands.emplace_back(std::move(tables));
  if (!sequences.sequences.empty()) commands.emplace_back(std::move(sequences));
  CatalogTxn& catalog = session_.Catalog();
  catalog.SetRole(kRoleOid);  // they belong to the session, whichever role created them; Catalog() sets it back
  for (const DdlCommand& command : commands) {
    DdlResult unreported;
    RETURN_IF_ERROR(catalog.RunDdl(session_.context_, command, unreported));
  }
  return OkStatus();
}

Status Session::Temporaries::CheckOnCommit() {
  CatalogTxn* const catalog = session_.transaction_.catalog.get();
  if (catalog == nullptr || !catalog->has_changes()) return OkStatus();
  const std::set<DescriptorId> emptied = session_.names_.temporary().to_empty;  // a look-up may add to it
  for (const DescriptorId id : emptied) {
    ASSIGN_OR_RETURN(const TableUse parent, catalog->FindTableById(session_.context_, id));
    if (!parent.table) continue;
    for (const ReferenceDescriptor& reference : parent.table->descriptor.referenced_by) {
      ASSIGN_OR_RETURN(const TableUse child, catalog->FindTableById(session_.context_, reference.child));
      if (!child.table || child.table->descriptor.on_commit == OnCommit::kDeleteRows) continue;
      return Status(Code::kUnimplemented, "0A000", "unsupported ON COMMIT and foreign key combination")
          .WithDetail("Table \"" + child.table->name() + "\" references \"" + parent.table->name() +
                      "\", but they do not have the same ON COMMIT setting.");
    }
  }
  return OkStatus();
}

}  // namespace orrery::sql
