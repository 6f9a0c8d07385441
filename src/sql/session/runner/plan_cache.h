// PlanCache: what compiling a statement text gave, shared by all sessions of a node. Entries are immutable;
// whether one still fits the catalog is asked of CatalogTxn::Use by whoever takes it. Thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/binder/routine_binding.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

class CustomPlans;

// A statement ready to run. Queries and data changes have a plan; COPY, EXPLAIN and DDL keep what the binder
// made of them; the rest (BEGIN, SET, …) is run from the parsed tree.
struct CompiledStatement {
  std::shared_ptr<const ParsedStatement> parsed;  // null: an empty query
  std::string text;
  uint64_t query_id = 0;                          // of pg_stat_statements
  std::shared_ptr<const BoundStatement> bound;    // COPY, EXPLAIN, DDL
  ExecutablePlanPtr plan;                         // of the statement itself, or of the one inside COPY, EXPLAIN
  std::vector<Type> parameter_types;
  std::map<Oid, std::shared_ptr<const CastPath>> parameter_checks;  // by type; null if it has no constraints
  std::vector<ResultColumn> result;
  std::vector<TableUse> uses;
  std::vector<RequiredPrivilege> privileges;
  std::vector<Oid> functions;                     // that it calls
  std::optional<RoleId> made_for;                 // row security: the plan is this role's alone,
  uint64_t made_with = 0;                         // and made with this version of Access
  bool names_types = false;                       // as is one that knows types that users have made
  std::string names;                              // SessionNames::KeyOfPlan() that it was made with
  ResolvedNames resolved;
  RoutineUses routines;
  std::vector<std::shared_ptr<const CompiledStatement>> before, after;  // the commands of its rules
  // In place of a plan: the arguments of CALL, or the results of a query without tables in a routine.
  std::optional<std::vector<ExprPtr>> expressions;
  ConstantErrors constant_errors;                 // of that plan
  uint64_t statistics = 0;                        // StatisticsBook::version() that it was made with
  PlannerControls controls;                       // likewise
  std::shared_ptr<CustomPlans> custom_plans;      // null if `plan` suits all values of the parameters
  std::string as_of;                              // AS OF SYSTEM TIME of the query; empty: none
  std::vector<ResultColumn> declared;             // see declared_result()
  std::string cursor;                             // of WHERE CURRENT OF; empty: none
  TablePtr cursor_target;                         // the changed table: its key follows behind the parameters
  std::string_view command;
  Duration planning{0};                           // how long it took to make it
  uint64_t heap_bytes = 0;                        // that binding and planning have left allocated
  bool cacheable = false;
  bool passes_rows_on = false;                    // EXECUTE and FETCH of what has rows
  // The columns as a prepared statement tells them: without what only its plan says of their modifiers.
  const std::vector<ResultColumn>& declared_result() const { return declared.empty() ? result : declared; }
  bool is_plan() const { return plan != nullptr && bound == nullptr; }
  // Rows may have no columns: SELECT FROM t.
  bool returns_rows() const { return passes_rows_on || !result.empty() || (is_plan() && command == "SELECT"); }
};
using CompiledStatementPtr = std::shared_ptr<const CompiledStatement>;

class PlanCache {
 public:
  PlanCache(size_t capacity, size_t bytes_max) : capacity_(capacity), bytes_max_(bytes_max) {}

  CompiledStatementPtr Find(const PlanKey& key) {
    runtime::MutexLock lock(mutex_);
    auto it = entries_.find(key);
    if (it == entries_.end()) return nullptr;
    order_.splice(order_.begin(), order_, it->second.position);
    return it->second.statement;
  }
  void Insert(const PlanKey& key, CompiledStatementPtr statement) {
    std::vector<CompiledStatementPtr> driven_out;  // it takes long to destroy one: not under the mutex
    runtime::MutexLock lock(mutex_);
    auto [it, inserted] = entries_.try_emplace(key);
    it->second.statement.swap(statement);
    if (!inserted) return;
    order_.push_front(key);
    it->second.position = order_.begin();
    bytes_ += it->second.bytes = std::max<size_t>(BytesOf(key), it->second.statement->heap_bytes);
    for (; entries_.size() > capacity_ || bytes_ > bytes_max_; order_.pop_back()) {
      const auto last = entries_.find(order_.back());
      bytes_ -= last->second.bytes;
      driven_out.push_back(std::move(last->second.statement));
      entries_.erase(last);
    }
  }
  // Texts without their literals, by their hashes: whether one has been seen before, so that a plan for it may pay, and
  // was not refused. What others have driven out is seen for the first time again.
  bool IsShape(uint64_t hash) {
    std::atomic<uint64_t>& place = shapes_[hash % shapes_.size()];
    const uint64_t known = place.load(std::memory_order_relaxed);
    if (known != ~hash && known != hash) place.store(hash, std::memory_order_relaxed);
    return known == hash;
  }
  void RefuseShape(uint64_t hash) { shapes_[hash % shapes_.size()].store(~hash, std::memory_order_relaxed); }
  void Clear() {
    runtime::MutexLock lock(mutex_);
    entries_.clear();
    order_.clear();
    bytes_ = 0;
  }

 private:
  struct Entry {
    CompiledStatementPtr statement;
    std::list<PlanKey>::iterator position;
    size_t bytes = 0;
  };
  // An estimate for the text with its trees and its plan.
  static size_t BytesOf(const PlanKey& key) { return 4096 + 32 * key.text.size(); }

  const size_t capacity_;
  const size_t bytes_max_;
  size_t bytes_ = 0;
  std::array<std::atomic<uint64_t>, 1024> shapes_{};
  runtime::Mutex mutex_{"plan_cache"};
  absl::flat_hash_map<PlanKey, Entry> entries_;  // looked up only
  std::list<PlanKey> order_;                     // the latest used first
};

}  // namespace orrery::sql
