#include "orrery/sql/types/eval_cache.h"

#include "sql/types/text/patterns.h"

namespace orrery::sql {

EvalCache::EvalCache() = default;
EvalCache::~EvalCache() = default;

void EvalCache::Clear() { rep_.reset(); }

EvalCache::Rep& EvalCache::rep() {
  if (!rep_) rep_ = std::make_unique<Rep>();
  return *rep_;
}

}  // namespace orrery::sql
