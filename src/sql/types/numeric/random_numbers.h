// Distributions over a session's random numbers.
#pragma once

#include <cmath>
#include <numbers>

#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

inline StatusOr<VolatileSource*> VolatileSourceOf(const EvalContext& context) {
  if (context.volatile_source == nullptr) return InternalError("a volatile function is called without a session");
  return context.volatile_source;
}

// With mean 0 and standard deviation 1, by the Box-Muller transform.
inline double DrawNormal(VolatileSource& source) {
  const auto uniform = [&] { return double((source.NextSeeded() >> 11) + 1) * 0x1p-53; };  // never 0
  const double radius = std::sqrt(-2 * std::log(uniform()));
  return radius * std::sin(2 * std::numbers::pi * uniform());
}

// From 0 through `last`. The bias is below 2^-64.
inline uint64_t DrawUpTo(VolatileSource& source, uint64_t last) {
  const unsigned __int128 high = source.NextSeeded();
  return uint64_t((high << 64 | source.NextSeeded()) % (static_cast<unsigned __int128>(last) + 1));
}

}  // namespace orrery::sql
