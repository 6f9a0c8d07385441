// Randomised tests have a short form for `./dev test` and a long form for `./dev test --full`.
#pragma once

#include <cstdint>
#include <cstdlib>

namespace orrery {

inline bool IsLongForm() { return std::getenv("ORRERY_TEST_LONG") != nullptr; }

// `count` in the long form, and otherwise a fifth of it, rounded up. For numbers of seeds and for the counts that they
// must reach together.
inline uint64_t Repetitions(uint64_t count) { return IsLongForm() ? count : (count + 4) / 5; }

}  // namespace orrery
