// Calls functions so that a timeout or a lack of memory can end them (base/work_limits.h).
#pragma once

#include <cstddef>
#include <span>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// 0 for a value of a fixed size.
inline size_t StepsToRead(const Datum& value) {
  if (value.kind() == Datum::Kind::kBytes) return value.as_bytes().size() + 1;
  return value.kind() == Datum::Kind::kNumeric ? value.as_packed_numeric().size() : 0;
}

// A volatile function has effects, and is never unwound.
inline Status CallInterruptibly(const Function& function, EvalContext& context, std::span<const Datum> args,
                                Datum* out) {
  size_t steps = 0;
  for (const Datum& arg : args) steps += StepsToRead(arg);
  // Operators on numbers and times are too short to count. Subscripts and factorial() have larger results.
  if (steps == 0 && args.size() <= 2 && function.result != oid::kNumeric) return function.evaluate(context, args, out);
  return Interruptibly(steps, [&] {
    if (function.volatility == Volatility::kVolatile) ForbidUnwinding();
    return function.evaluate(context, args, out);
  });
}

}  // namespace orrery::sql
