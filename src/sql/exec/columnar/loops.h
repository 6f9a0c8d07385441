// The inner loops over 64-bit words. Each is compiled for several instruction sets, of which the best that the CPU has
// is chosen when the program starts. All arrays have `out.size()` elements. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <utility>

// ThreadSanitizer is not ready yet when the loader chooses among clones.
#if defined(__x86_64__) && !__has_feature(thread_sanitizer)
#define ORRERY_VECTORIZED __attribute__((target_clones("avx2", "sse4.2", "default")))
#else
#define ORRERY_VECTORIZED
#endif

namespace orrery::sql::columnar {

// A set of these says which orders make a comparison true.
inline constexpr unsigned kLess = 1;
inline constexpr unsigned kEqual = 2;
inline constexpr unsigned kGreater = 4;

ORRERY_VECTORIZED void CompareWords(const int64_t* a, const int64_t* b, unsigned orders, std::span<int64_t> out);
ORRERY_VECTORIZED void MarkEqualWords(const int64_t* a, int64_t value, std::span<int64_t> out);  // sets those to 1
// These return false after an overflow.
ORRERY_VECTORIZED bool AddWords(const int64_t* a, const int64_t* b, std::span<int64_t> out);
ORRERY_VECTORIZED bool SubtractWords(const int64_t* a, const int64_t* b, std::span<int64_t> out);
bool MultiplyWords(const int64_t* a, const int64_t* b, std::span<int64_t> out);
ORRERY_VECTORIZED void FillWords(int64_t value, std::span<int64_t> out);
// The minimum and the maximum; reversed if there are no words.
ORRERY_VECTORIZED std::pair<int64_t, int64_t> BoundsOfWords(std::span<const int64_t> words);
// out[i] = base + in[rows[i]], where `in` has unsigned numbers of `width` bytes. Null `rows` means 0, 1, 2 …
ORRERY_VECTORIZED void WidenWords(const void* in, unsigned width, int64_t base, const uint32_t* rows,
                                  std::span<int64_t> out);

}  // namespace orrery::sql::columnar
