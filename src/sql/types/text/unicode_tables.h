// What Unicode says of characters, as the locale C.UTF-8 has it.
#pragma once

#include <cstdint>
#include <span>

namespace orrery::sql {

struct CodeRange {
  uint32_t first = 0;
  uint32_t last = 0;
};
enum class CharClass : uint8_t { kAlpha, kLower, kUpper, kPunct, kPrint, kSpace, kBlank, kCntrl };
std::span<const CodeRange> CodeRangesOf(CharClass c);

// Every step-th character of first … last has its other case at itself + shift.
struct CaseRun {
  uint32_t first = 0;
  uint32_t last = 0;
  uint32_t step = 1;
  int32_t shift = 0;
};
std::span<const CaseRun> RunsToUpper();
std::span<const CaseRun> RunsToLower();

}  // namespace orrery::sql
