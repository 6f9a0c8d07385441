// TablePins holds the descriptor leases that a transaction has pinned. A schema change waits until all pins on its
// table are released. It belongs to one transaction and is not thread-safe. The arguments of its constructor must
// outlive it.
#pragma once

#include <algorithm>
#include <span>

#include "absl/container/inlined_vector.h"
#include "orrery/base/status.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"
#include "sql/catalog/lease_manager.h"
#include "sql/catalog/txn/catalog_scope.h"

namespace orrery::sql {

class TablePins {
 public:
  explicit TablePins(CatalogScope& scope) : scope_(scope) {}
  TablePins(const TablePins&) = delete;
  TablePins& operator=(const TablePins&) = delete;
  ~TablePins() { Unpin(); }

  std::span<const TableLeasePtr> all() const { return {pins_.data(), pins_.size()}; }
  bool Contains(const TableLeasePtr& lease) const { return std::ranges::find(pins_, lease) != pins_.end(); }
  // Takes over a pin that the caller has acquired.
  void Add(const TableLeasePtr& lease) { pins_.push_back(lease); }

  Timestamp CommitDeadline() const;
  // Releases all pins.
  void Unpin();
  // Locks the descriptors of the pinned tables for PREPARE TRANSACTION.
  Status HoldTablesForGood(const runtime::Context& context);

 private:
  CatalogScope& scope_;
  absl::InlinedVector<TableLeasePtr, 4> pins_;
};

}  // namespace orrery::sql
