// The options of CREATE and ALTER SEQUENCE, in the order and with the errors of PostgreSQL's init_params.
#include <limits>

#include "orrery/sql/types/type.h"
#include "sql/catalog/sequences/sequences.h"

namespace orrery::sql {

namespace {

struct TypeLimits {
  int64_t min, max;
};
TypeLimits LimitsOf(Oid type) {
  if (type == oid::kInt2) return {std::numeric_limits<int16_t>::min(), std::numeric_limits<int16_t>::max()};
  if (type == oid::kInt4) return {std::numeric_limits<int32_t>::min(), std::numeric_limits<int32_t>::max()};
  return {std::numeric_limits<int64_t>::min(), std::numeric_limits<int64_t>::max()};
}

Status InvalidOption(const std::string& message) { return {Code::kInvalidArgument, "22023", message}; }
std::string Shown(int64_t value) { return "(" + std::to_string(value) + ")"; }

Status CheckInType(std::string_view option, int64_t value, Oid type) {
  const TypeLimits limits = LimitsOf(type);
  if (value >= limits.min && value <= limits.max) return OkStatus();
  return InvalidOption(std::string(option) + " " + Shown(value) + " is out of range for sequence data type " +
                       std::string(TypeName(type)));
}

// `value` is that of START or RESTART.
Status CheckBetween(std::string_view option, int64_t value, const SequenceDescriptor& s) {
  const std::string shown = std::string(option) + " value " + Shown(value);
  if (value < s.min) return InvalidOption(shown + " cannot be less than MINVALUE " + Shown(s.min));
  if (value > s.max) return InvalidOption(shown + " cannot be greater than MAXVALUE " + Shown(s.max));
  return OkStatus();
}

Status ApplyLimits(const SequenceOptions& options, bool is_new, Oid old_type, SequenceDescriptor& s) {
  // The limits of the old type become those of the new one; others were chosen.
  const bool retyped = !is_new && options.type.has_value();
  const bool reset_max = retyped && s.max == LimitsOf(old_type).max;
  const bool reset_min = retyped && s.min == LimitsOf(old_type).min;
  const TypeLimits limits = LimitsOf(s.type);
  if (options.max && options.max->value) {
    s.max = *options.max->value;
  } else if (is_new || options.max || reset_max) {
    s.max = s.increment > 0 || reset_max ? limits.max : -1;
  }
  RETURN_IF_ERROR(CheckInType("MAXVALUE", s.max, s.type));
  if (options.min && options.min->value) {
    s.min = *options.min->value;
  } else if (is_new || options.min || reset_min) {
    s.min = s.increment < 0 || reset_min ? limits.min : 1;
  }
  RETURN_IF_ERROR(CheckInType("MINVALUE", s.min, s.type));
  if (s.min < s.max) return OkStatus();
  return InvalidOption("MINVALUE " + Shown(s.min) + " must be less than MAXVALUE " + Shown(s.max));
}

}  // namespace

Status ApplySequenceOptions(const SequenceOptions& options, SequenceChange change, SequenceDescriptor& s,
                            SequenceState& state) {
  const bool is_new = change == SequenceChange::kCreate;
  const Oid old_type = s.type;
  if (is_new) s.type = oid::kInt8;
  if (options.type) s.type = *options.type;
  if (s.type != oid::kInt2 && s.type != oid::kInt4 && s.type != oid::kInt8) {
    const bool of_identity = is_new ? s.identity : change == SequenceChange::kAlterIdentity;
    return InvalidOption(of_identity ? "identity column type must be smallint, integer, or bigint"
                                     : "sequence type must be smallint, integer, or bigint");
  }
  if (options.increment) s.increment = *options.increment;
  if (s.increment == 0) return InvalidOption("INCREMENT must not be zero");
  if (options.cycle) s.cycle = *options.cycle;
  RETURN_IF_ERROR(ApplyLimits(options, is_new, old_type, s));
  if (is_new) s.start = s.increment > 0 ? s.min : s.max;
  if (options.start) s.start = *options.start;
  RETURN_IF_ERROR(CheckBetween("START", s.start, s));
  if (is_new) state = {.last_value = s.start};
  if (options.restart) state = {.last_value = options.restart->value.value_or(s.start)};
  RETURN_IF_ERROR(CheckBetween("RESTART", state.last_value, s));
  if (options.cache) s.cache = *options.cache;
  if (s.cache > 0) return OkStatus();
  return InvalidOption("CACHE " + Shown(s.cache) + " must be greater than zero");
}

}  // namespace orrery::sql
