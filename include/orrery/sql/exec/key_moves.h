// KeyMoves records how a transaction deletes rows and changes their primary keys in the tables that its cursors read,
// so that WHERE CURRENT OF finds a cursor's row wherever it is now. Not thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

class KeyMoves {
 public:
  explicit KeyMoves(MemoryAccount& parent) : memory_(parent) {}
  ~KeyMoves() { RollBackTo(0); }
  KeyMoves(const KeyMoves&) = delete;
  KeyMoves& operator=(const KeyMoves&) = delete;

  void Watch(DescriptorId table) { tables_.insert(table); }
  // The row has left `key`. `row` is the new full row, or empty if it was deleted.
  Status Note(const Table& table, std::string_view key, std::span<const Datum> row);

  // The number of moves so far, for savepoints and for Follow.
  size_t position() const { return order_.size(); }
  void RollBackTo(size_t position);
  // Replaces the key values that a row had at `since` with its current ones, or with nulls if it was deleted.
  void Follow(const Table& table, size_t since, std::span<Datum> key) const;

 private:
  using Moves = std::map<std::pair<std::string, size_t>, std::vector<Datum>>;  // by old key and position

  MemoryAccount& memory_;
  std::set<DescriptorId> tables_;
  Moves moves_;
  std::vector<Moves::iterator> order_;
};

}  // namespace orrery::sql
