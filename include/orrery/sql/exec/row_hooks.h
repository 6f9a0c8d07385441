// RowHooks connects the data changes of one statement with its triggers, and with the statements that routines run
// while it is in progress. Rows are full rows; `before` is empty for an INSERT and `after` for a DELETE. Not
// thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

struct PhysicalAssignment;

class RowHooks {
 public:
  virtual ~RowHooks() = default;
  // Fires BEFORE or INSTEAD OF row triggers, which may change `after`. False: the row is skipped.
  virtual StatusOr<bool> BeforeChange(const Table& table, std::span<const Datum> before, std::span<Datum> after) = 0;
  // Precedes the writes of a row. `key` is that of `before`; 27000 if a routine has changed that row since it was read,
  // when nested_change_count was `read_at`.
  virtual Status CheckChange(const Table& table, std::string_view key, bool deletes, uint64_t read_at) const = 0;
  // Queues AFTER row triggers. Their conditions may call routines, so a flush must be able to send the row's writes.
  virtual Status AfterChange(const Table& table, std::string_view key, std::span<const Datum> before,
                             std::span<const Datum> after) = 0;
  // The part of AfterChange that fills transition tables.
  virtual Status AddToTransitionTables(const Table& table, TriggerEvent event, std::span<const Datum> before,
                                       std::span<const Datum> after) = 0;
  // The next updates assign these columns of `table`. Each part of a statement has its own, which outlive the run.
  virtual void SetAssigned(const Table& table, const std::vector<PhysicalAssignment>& set) = 0;
  // While set, deletions and insertions are the halves of an update that moves a row to another partition.
  virtual void SetMovesRow(bool moves) = 0;
  // Counts the rows that routines have written so far in the tables that this statement uses.
  virtual uint64_t nested_change_count() const = 0;
  // `flush` sends the writes that an operator has collected. It is called before a routine could miss them, and only
  // while the plan runs.
  virtual void AddWriter(const Table& table, std::function<Status()> flush) = 0;
  // Whether the statement's expressions call volatile routines, which must see the rows before theirs.
  virtual bool calls_volatile() const = 0;
};

}  // namespace orrery::sql
