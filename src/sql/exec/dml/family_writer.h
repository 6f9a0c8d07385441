// FamilyWriter implements TableWriter for a family table: it routes rows to partitions and passes them to the writers
// of the members. Rows are those of the family. It belongs to one execution and is not thread-safe.
#pragma once

#include <map>
#include <span>
#include <string_view>

#include "orrery/sql/catalog/table_family.h"
#include "sql/exec/dml/table_writer.h"

namespace orrery::sql {

class FamilyWriter {
 public:
  FamilyWriter(const Table& table, const PhysicalRowRules& rules) : family_(*table.family), rules_(rules) {}

  // Precondition: no row has been written.
  void SetConflictClause(const PhysicalOnConflict& clause) { clause_ = &clause; }
  const TableWriter& WriterOf(uint32_t member);

  // As in TableWriter. Admit and Complete set the `tableoid` of a new or moving row.
  StatusOr<Admission> Admit(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after, kv::Batch& batch);
  Status Complete(ExecEnv& env, ExprEnv& expr, std::span<Datum> row, CheckKind made);
  Status CheckPolicies(ExprEnv& expr, std::span<const Datum> row, CheckKind kind);
  // An insertion has no `before`, and a deletion no `after`.
  Status Write(ExprEnv& expr, std::string_view key, std::span<const Datum> before, std::span<const Datum> after,
               kv::Batch& batch);

 private:
  Status Route(ExprEnv& expr, std::span<Datum> row);
  // Routes an updated row that no longer fits its partition, and returns whether it did.
  StatusOr<bool> Reroute(ExprEnv& expr, std::span<Datum> row);
  StatusOr<bool> Fire(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after);
  // Removes a moving row from its partition.
  Status Leave(ExprEnv& expr, std::string_view key, std::string_view new_key, std::span<const Datum> row,
               kv::Batch& batch);
  // Removes a moving row from its partition, and then fires the BEFORE INSERT triggers of the next one.
  StatusOr<Admission> LeaveAndFire(ExprEnv& expr, std::span<const Datum> before, std::span<Datum> after,
                                   kv::Batch& batch);

  const TableFamily& family_;
  const PhysicalRowRules& rules_;
  const PhysicalOnConflict* clause_ = nullptr;
  std::map<uint32_t, TableWriter> writers_;
  bool has_left_ = false;  // set from LeaveAndFire until that row is written
};

// Whether the row satisfies the bounds of its table and of that table's ancestors.
StatusOr<bool> FitsPartition(const PhysicalRowRules& rules, ExprEnv& expr, std::span<const Datum> row);
// 23514 if it does not.
Status CheckPartition(const Table& table, const PhysicalRowRules& rules, ExprEnv& expr, std::span<const Datum> row);
// Decodes the stored row of a member as a row of the family table.
Status ReadFamilyRow(const Table& table, std::string_view key, std::string_view value, std::span<Datum> row);
// Only the columns of TableFamily::identity matter.
std::string KeyOfFamilyRow(const TableFamily& family, std::span<const Datum> row);

}  // namespace orrery::sql
