// Knobs are constants that a test's seed may move to an extreme, as in FoundationDB, so that small workloads take the
// paths of large ones. knob_table.h lists them. Their values belong to the process, and change only while no node runs.
#pragma once

#include <array>
#include <cstddef>
#include <string>

#include "orrery/base/knob_table.h"
#include "orrery/base/status.h"

namespace orrery {
namespace knobs {

// The position of a knob in the table. An unknown name does not compile.
struct Index {
  consteval Index(const char* name) {  // NOLINT(google-explicit-constructor): callers write only the name
    while (kTable[value].name != name) ++value;
  }
  size_t value = 0;
};

extern std::array<int64_t, std::size(kTable)> values;

}  // namespace knobs

template <class Number = size_t>
Number Knob(knobs::Index knob) {
  return Number(knobs::values[knob.value]);
}
inline Duration KnobTime(knobs::Index knob) { return Knob<Duration>(knob); }

// The setting that a seed stands for, such as "eval.scan_series_min=low,store.cleanup_age=high". It may be empty.
std::string ChooseKnobs(uint64_t seed);
// Applies such a setting, or that of a seed in decimal digits. All other knobs get their usual values.
Status SetKnobs(std::string_view setting);

}  // namespace orrery
