#include "sql/session/routines/audit_steps.h"

#include <algorithm>
#include <map>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/foreign_key_audit.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/session/audit_step.h"
#include "sql/session/runner/restricted_operation.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_roles.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {
namespace {

constexpr uint64_t kAuditStepBytes = 128 << 10;

// The positions of the table's indexes or foreign keys, by AuditStep::part.
std::map<uint64_t, uint32_t> AuditedParts(const Table& table, AuditStep::Subject subject) {
  std::map<uint64_t, uint32_t> parts;
  if (subject == AuditStep::Subject::kForeignKeys) {
    const std::vector<ForeignKeyDescriptor>& keys = table.descriptor.foreign_keys;
    for (uint32_t i = 0; i < keys.size(); ++i)
      if (!keys[i].not_valid) parts[keys[i].id.value()] = i;
    return parts;
  }
  for (uint32_t i = 1; i < table.indexes.size(); ++i) {
    const IndexDescriptor& index = table.indexes[i].descriptor;
    if (!index.is_pending() && (subject == AuditStep::Subject::kIndexes || HasComputedEntries(index)))
      parts[index.id.value()] = i;
  }
  if (!parts.empty()) parts[0] = 0;
  return parts;
}

// This and the next function return the first fault, or nothing.
StatusOr<std::string> AuditIndexPage(const SessionParts& parts, const TablePtr& table, AuditedPage page) {
  SessionState& state = parts.state;
  const RestrictedOperation as_owner(state, parts.transaction, *parts.roles.known(), OwnerOf(table->descriptor));
  ASSIGN_OR_RETURN(const BoundStatement bound,
                   parts.compiler.NewBinder(BindAs::kServer).BindJob(state.context, {.from = table, .to = table}));
  ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = parts.catalog.Functions()}));
  ASSIGN_OR_RETURN(const std::vector<IndexFault> faults,
                   FindIndexFaultsInPage(state.context, *parts.transaction.txn, *plan, state.eval, page));
  return faults.empty() ? "" : "index " + faults[0].index + ": " + faults[0].key + ": " + faults[0].fault;
}

StatusOr<std::string> AuditChildPage(const SessionParts& parts, ForeignKeyUse use, kv::Batch& read) {
  const ForeignKeyDescriptor& key = use.child->descriptor.foreign_keys[use.foreign_key];
  ASSIGN_OR_RETURN(const TableUse parent, parts.catalog.Get().FindTableById(parts.state.context, key.parent));
  if (!parent.table) return "foreign key " + key.name + ": the referenced table is missing";
  use.parent = parent.table;
  const RestrictedOperation as_owner(parts.state, parts.transaction, *parts.roles.known(),
                                     OwnerOf(use.parent->descriptor));
  const Status checked =
      FindOrphanInPage(parts.state.context, *parts.transaction.txn, use, parts.state.eval, read,
                       [&](auto keys) { return parts.runner.foreign_keys().SeesParents(use, keys); });
  if (checked.sqlstate() == "23503") return "foreign key " + key.name + ": " + checked.fields().detail;
  RETURN_IF_ERROR(checked);
  return std::string();
}

Status AdvanceAudit(const SessionParts& parts, const TablePtr& table, AuditStep& step) {
  if (step.storage != table->descriptor.storage)
    step = {.table = step.table, .subject = step.subject, .storage = table->descriptor.storage, .rows = step.rows};
  const std::map<uint64_t, uint32_t> all = AuditedParts(*table, step.subject);
  const auto part = all.lower_bound(step.part);
  step.is_done = part == all.end();
  if (step.is_done) return OkStatus();
  const bool of_indexes = step.subject != AuditStep::Subject::kForeignKeys;
  const bool corrects = step.subject == AuditStep::Subject::kStaleEntries;
  const ComputedEntries computed = corrects ? ComputedEntries::kRecompute : ComputedEntries::kCheck;
  const std::string& prefix = table->indexes[of_indexes ? part->second : 0].key_prefix;
  kv::Batch read;
  read.Scan({part->first == step.part && step.key.starts_with(prefix) ? step.key : prefix, ordered::PrefixEnd(prefix)});
  read.max_keys = std::max<uint64_t>(step.rows, 1);
  read.max_bytes = kAuditStepBytes;
  RETURN_IF_ERROR(parts.transaction.txn->Run(parts.state.context, read));
  ASSIGN_OR_RETURN(step.fault, of_indexes ? AuditIndexPage(parts, table, {part->second, read, computed})
                                          : AuditChildPage(parts, {table, nullptr, part->second}, read));
  const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
  step.bytes += page.rows.bytes();
  step.part = page.resume ? part->first : part->first + 1;
  step.key = page.resume ? page.resume->start : "";
  step.is_done = (!step.fault.empty() && !corrects) || all.lower_bound(step.part) == all.end();
  return OkStatus();
}

}  // namespace

StatusOr<std::string> RunAuditStep(const SessionParts& parts, std::string_view encoded) {
  AuditStep step;
  if (!wire::Decode(encoded, step).ok() || step.subject > AuditStep::Subject::kStaleEntries)
    return InvalidArgumentError("invalid audit step");
  if (!parts.transaction.txn || parts.transaction.txn->isolation() == kv::IsolationLevel::kReadCommitted)
    return Status(Code::kFailedPrecondition, "25000", "an audit step needs a REPEATABLE READ transaction");
  if (step.subject == AuditStep::Subject::kStaleEntries &&
      parts.transaction.txn->isolation() != kv::IsolationLevel::kSerializable)
    return Status(Code::kFailedPrecondition, "25000", "correcting index entries needs a SERIALIZABLE transaction");
  ASSIGN_OR_RETURN(const TableUse use, parts.catalog.Get().FindTableById(parts.state.context, step.table));
  if (!use.table) return Status(Code::kNotFound, "42P01", "relation " + ToString(step.table) + " does not exist");
  RETURN_IF_ERROR(ToSqlError(AdvanceAudit(parts, use.table, step)));
  return wire::Encode(step);
}

}  // namespace orrery::sql
