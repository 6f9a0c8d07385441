// Kinds of routines, parameters and triggers. The numbers are stored (docs/formats/catalog.md).
#pragma once

#include <cstdint>

namespace orrery::sql {

// Routines, and the objects that are stored with them.
enum class RoutineKind : uint8_t {
  kFunction = 0,
  kProcedure = 1,
  kAggregate = 2,
  kOperator = 3,
  kCast = 4,
  kEventTrigger = 5,
  kRowType = 6,  // of a relation, once a stored object refers to it
  kSearchConfiguration = 9,
  // Only in statements:
  kRoutine = 7,  // a function, procedure or aggregate
  kTrigger = 8,
  kRule = 10,
};
enum class ParameterMode : uint8_t { kIn = 0, kOut = 1, kInOut = 2, kVariadic = 3, kTable = 4 };
enum class TriggerTiming : uint8_t { kAfter = 0, kBefore = 1, kInsteadOf = 2 };
// The bits of pg_trigger.tgtype.
enum class TriggerEvent : uint8_t { kInsert = 4, kDelete = 8, kUpdate = 16, kTruncate = 32 };
// For which values of session_replication_role a trigger fires.
enum class TriggerFiring : uint8_t { kOrigin = 0, kNever = 1, kReplica = 2, kAlways = 3 };

}  // namespace orrery::sql
