// CustomPlans caches the plans of one statement whose best plan depends on its parameters or on the column cache.
// Values with similar estimates share a plan, so the statement is not planned for each execution. Thread-safe.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "orrery/runtime/sync.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

class CustomPlans {
 public:
  using Signature = std::vector<int>;  // the result of each probe of the generic plan; then what is not cached

  explicit CustomPlans(std::shared_ptr<const BoundStatement> statement) : statement_(std::move(statement)) {}

  const BoundStatement& statement() const { return *statement_; }
  // Null if there is none.
  ExecutablePlanPtr Find(const Signature& signature) {
    const runtime::MutexLock lock(mutex_);
    const auto found = std::ranges::find(plans_, signature, &Entry::first);
    return found == plans_.end() ? nullptr : found->second;
  }
  void Insert(Signature signature, ExecutablePlanPtr plan) {
    const runtime::MutexLock lock(mutex_);
    if (plans_.size() >= kPlansMax) plans_.erase(plans_.begin());
    plans_.emplace_back(std::move(signature), std::move(plan));
  }

 private:
  static constexpr size_t kPlansMax = 16;
  using Entry = std::pair<Signature, ExecutablePlanPtr>;

  const std::shared_ptr<const BoundStatement> statement_;
  runtime::Mutex mutex_{"custom_plans"};
  std::vector<Entry> plans_ ABSL_GUARDED_BY(mutex_);  // the oldest first
};

}  // namespace orrery::sql
