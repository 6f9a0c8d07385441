#include "sql/exec/dml/family_writer.h"

#include <algorithm>
#include <utility>

#include "orrery/kv/api/index_of_key.h"
#include "orrery/sql/exec/change_journal.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/key_moves.h"
#include "orrery/sql/exec/row_hooks.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

StatusOr<std::vector<Datum>> PartitionKeyOf(const std::vector<ExprPtr>& parts, ExprEnv& expr,
                                            std::span<const Datum> row) {
  std::vector<Datum> key(parts.size());
  for (size_t i = 0; i < key.size(); ++i) {
    RETURN_IF_ERROR(Evaluate(*parts[i], expr, row, &key[i]));
    key[i] = key[i].Owned();
  }
  return key;
}

Status NoPartitionFor(const Table& table, std::span<const Datum> key, const FormatContext& format) {
  const TableDescriptor& d = table.descriptor;
  std::string names;
  std::string values;
  std::vector<uint32_t> columns;
  for (size_t i = 0; i < key.size(); ++i) {
    const IndexPart& part = d.partition_key[i];
    names += (i > 0 ? ", " : "") + SqlOfPart(d, part);
    values +=
        (i > 0 ? ", " : "") + (key[i].is_null() ? "null" : FormatOrElide(TypeOfPart(d, part).oid, key[i], format));
    columns.push_back(part.column_id);
  }
  const Status error =
      Status(Code::kInvalidArgument, "23514", "no partition of relation \"" + d.name + "\" found for row")
          .WithFields({.schema = table.schema_name, .table = d.name})
          .WithDetail("Partition key of the failing row contains (" + names + ") = (" + values + ").");
  return ShowingKey(error, table, columns, "");
}

bool HasBeforeInsertTrigger(const Table& table) {
  return std::ranges::any_of(table.descriptor.triggers, [](const TriggerDescriptor& trigger) {
    return trigger.for_each_row && trigger.timing == TriggerTiming::kBefore && trigger.IsFor(TriggerEvent::kInsert);
  });
}

}  // namespace

StatusOr<bool> FitsPartition(const PhysicalRowRules& rules, ExprEnv& expr, std::span<const Datum> row) {
  for (const PartitionCheck& check : rules.partition_checks) {
    ASSIGN_OR_RETURN(const std::vector<Datum> key, PartitionKeyOf(check.key, expr, row));
    if (check.partitions->Route(key) != check.position) return false;
  }
  return true;
}

Status CheckPartition(const Table& table, const PhysicalRowRules& rules, ExprEnv& expr, std::span<const Datum> row) {
  ASSIGN_OR_RETURN(const bool fits, FitsPartition(rules, expr, row));
  if (fits) return OkStatus();
  const Status error = Status(Code::kInvalidArgument, "23514",
                              "new row for relation \"" + table.name() + "\" violates partition constraint")
                           .WithFields({.schema = table.schema_name, .table = table.name()});
  return WithFailingRow(error, table, row, RowOrigin::kUpdated, expr.eval.format);
}

Status ReadFamilyRow(const Table& table, std::string_view key, std::string_view value, std::span<Datum> row) {
  const TableFamily::Member* const member = table.family->MemberOfKey(key);
  if (member == nullptr) return InternalError("a row belongs to no partition of its table");
  std::vector<Datum> own(member->ordinals.size());
  RETURN_IF_ERROR(RowReader::Full(*member->table).Read(key, value, own));
  for (Datum& cell : own) cell = cell.Owned();
  table.family->Widen(*member, own, row);
  return OkStatus();
}

std::string KeyOfFamilyRow(const TableFamily& family, std::span<const Datum> row) {
  const TableFamily::Member& member = family.members[family.MemberOfRow(row)];
  std::string key;
  AppendKeyOfRow(*member.table, member.Own(row), key);
  return key;
}

const TableWriter& FamilyWriter::WriterOf(uint32_t member) {
  std::span<const uint32_t> arbiters;
  if (clause_ != nullptr) arbiters = clause_->members[member].arbiters;
  return writers_.try_emplace(member, *family_.members[member].table, rules_.members[member], arbiters).first->second;
}

Status FamilyWriter::Route(ExprEnv& expr, std::span<Datum> row) {
  uint32_t number = 0;
  while (family_.members[number].partitions) {
    const TableFamily::Member& member = family_.members[number];
    const std::vector<Datum> own = member.Own(row);
    if (number == 0) RETURN_IF_ERROR(CheckPartition(*member.table, rules_.members[0], expr, own));
    ASSIGN_OR_RETURN(const std::vector<Datum> key, PartitionKeyOf(rules_.members[number].partition_key, expr, own));
    const std::optional<uint32_t> position = member.partitions->Route(key);
    if (!position) return NoPartitionFor(*member.table, key, expr.eval.format);
    number = member.children[*position];
  }
  row[family_.tableoid] = Datum::Int(int64_t(family_.members[number].table->id().value()));
  return OkStatus();
}

StatusOr<bool> FamilyWriter::Reroute(ExprEnv& expr, std::span<Datum> row) {
  const uint32_t number = family_.MemberOfRow(row);
  ASSIGN_OR_RETURN(const bool fits, FitsPartition(rules_.members[number], expr, family_.members[number].Own(row)));
  if (fits) return false;
  RETURN_IF_ERROR(Route(expr, row));
  const TableFamily::Member& target = family_.members[family_.MemberOfRow(row)];
  if (!target.table->has_primary_key()) row[target.ordinals[target.table->key()[0].ordinal]] = Datum();  // a new row id
  return true;
}

StatusOr<bool> FamilyWriter::Fire(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after) {
  const uint32_t number = family_.MemberOfRow(before.empty() ? after : before);
  const TableFamily::Member& member = family_.members[number];
  std::vector<Datum> own = member.Own(after);
  ASSIGN_OR_RETURN(const bool goes_on, expr.hooks->BeforeChange(*member.table, member.Own(before), own));
  if (!goes_on || after.empty()) return goes_on;
  family_.Widen(member, own, after);
  ASSIGN_OR_RETURN(const bool fits, before.empty() ? FitsPartition(rules_.members[number], expr, own) : true);
  if (fits) return true;
  return Status(Code::kUnimplemented, "0A000",
                "moving row to another partition during a BEFORE FOR EACH ROW trigger is not supported");
}

StatusOr<Admission> FamilyWriter::Admit(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after,
                                        kv::Batch& batch) {
  has_left_ = false;
  if (before.empty()) RETURN_IF_ERROR(Route(expr, after));
  ASSIGN_OR_RETURN(const bool goes_on, Fire(expr, before, after));
  if (!goes_on) return Admission::kSkipped;
  ASSIGN_OR_RETURN(const bool moves, before.empty() || after.empty() ? false : Reroute(expr, after));
  if (!moves) return Admission::kGoesOn;
  ASSIGN_OR_RETURN(const bool leaves, Fire(expr, before, {}));
  if (!leaves) return Admission::kSkipped;
  if (!HasBeforeInsertTrigger(*family_.members[family_.MemberOfRow(after)].table)) return Admission::kGoesOn;
  return LeaveAndFire(expr, before, after, batch);
}

Status FamilyWriter::Leave(ExprEnv& expr, std::string_view key, std::string_view new_key, std::span<const Datum> row,
                           kv::Batch& batch) {
  const uint32_t from = family_.MemberOfRow(row);
  const TableFamily::Member& member = family_.members[from];
  if (expr.hooks != nullptr) {
    RETURN_IF_ERROR(expr.hooks->CheckChange(*member.table, key, true, 0));
    RETURN_IF_ERROR(expr.hooks->CheckChange(*family_.members[0].table, key, false, 0));
  }
  if (expr.journal != nullptr) expr.journal->Add(*member.table, JournalStep::Kind::kDelete, key);
  if (expr.key_moves != nullptr) RETURN_IF_ERROR(expr.key_moves->Note(*member.table, key, {}));
  batch.DeleteMoved(key, new_key);
  return WriterOf(from).DeleteEntries(expr, member.Own(row), batch);
}

// The triggers must not see the row in its former partition. They may change its new key, so the deletion withholds
// that key, and a statement that waits for the row fails with 40001, as in PostgreSQL.
StatusOr<Admission> FamilyWriter::LeaveAndFire(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after,
                                               kv::Batch& batch) {
  const std::string key = KeyOfFamilyRow(family_, before);
  RETURN_IF_ERROR(Leave(expr, key, kv::IndexOfKey(key), before, batch));
  ASSIGN_OR_RETURN(has_left_, Fire(expr, {}, after));
  if (has_left_) return Admission::kGoesOn;
  const uint32_t from = family_.MemberOfRow(before);
  const TableFamily::Member& root = family_.members[0];
  expr.hooks->SetMovesRow(true);
  RETURN_IF_ERROR(WriterOf(from).NoteChange(expr, key, family_.members[from].Own(before), {}));
  expr.hooks->SetMovesRow(false);
  RETURN_IF_ERROR(expr.hooks->AddToTransitionTables(*root.table, TriggerEvent::kUpdate, root.Own(before), {}));
  return Admission::kDeleted;
}

Status FamilyWriter::Complete(ExecEnv& env, ExprEnv& expr, std::span<Datum> row, CheckKind made) {
  if (row[family_.tableoid].is_null()) RETURN_IF_ERROR(Route(expr, row));
  if (made == CheckKind::kUpdated) RETURN_IF_ERROR(Reroute(expr, row).status());
  const uint32_t number = family_.MemberOfRow(row);
  std::vector<Datum> own = family_.members[number].Own(row);
  RETURN_IF_ERROR(WriterOf(number).Complete(env, expr, own, made));
  family_.Widen(family_.members[number], own, row);
  return OkStatus();
}

Status FamilyWriter::CheckPolicies(ExprEnv& expr, std::span<const Datum> row, CheckKind kind) {
  const uint32_t number = family_.MemberOfRow(row);
  return WriterOf(number).CheckPolicies(expr, family_.members[number].Own(row), kind);
}

Status FamilyWriter::Write(ExprEnv& expr, std::string_view key, std::span<const Datum> before,
                           std::span<const Datum> after, kv::Batch& batch) {
  const uint32_t from = family_.MemberOfRow(before.empty() ? after : before);
  const uint32_t to = after.empty() ? from : family_.MemberOfRow(after);
  const std::vector<Datum> old_row = family_.members[from].Own(before);
  const std::vector<Datum> new_row = family_.members[to].Own(after);
  if (before.empty()) return WriterOf(to).Insert(expr, new_row, batch);
  if (after.empty()) return WriterOf(from).Delete(expr, key, old_row, batch);
  if (from == to) return WriterOf(to).Update(expr, key, old_row, new_row, batch);
  if (!std::exchange(has_left_, false)) RETURN_IF_ERROR(Leave(expr, key, WriterOf(to).Key(new_row), before, batch));
  RETURN_IF_ERROR(WriterOf(to).WriteInsert(expr, new_row, batch));
  // Row triggers see a deletion and an insertion; foreign keys and transition tables see an update.
  if (expr.hooks != nullptr) {
    expr.hooks->SetMovesRow(true);
    const TableFamily::Member& root = family_.members[0];
    RETURN_IF_ERROR(expr.hooks->AfterChange(*family_.members[from].table, key, old_row, {}));
    RETURN_IF_ERROR(expr.hooks->AfterChange(*root.table, key, root.Own(before), root.Own(after)));
  }
  if (expr.foreign_keys != nullptr)
    RETURN_IF_ERROR(expr.foreign_keys->NoteMove(rules_.members[from], old_row, family_.members[from].Own(after)));
  RETURN_IF_ERROR(WriterOf(to).FinishChange(expr, "", {}, new_row));
  if (expr.hooks != nullptr) expr.hooks->SetMovesRow(false);
  return OkStatus();
}

}  // namespace orrery::sql
