// Sets of code points, and their partition into classes that a pattern does not tell apart.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace orrery::sql {

// Which characters are letters, and have another case: in the collation C those of ASCII alone.
enum class LetterSet : uint8_t { kUnicode, kAscii };

class CharSet {
 public:
  struct Range {
    uint32_t first = 0;
    uint32_t last = 0;
    auto operator<=>(const Range&) const = default;
  };
  static constexpr uint32_t kMax = 0x10FFFF;

  CharSet() = default;
  explicit CharSet(uint32_t c) { Add(c, c); }

  // Ranges may come in any order and overlap until Normalize.
  void Add(uint32_t first, uint32_t last) { ranges_.push_back({first, last}); }
  void Add(const CharSet& other) { ranges_.insert(ranges_.end(), other.ranges_.begin(), other.ranges_.end()); }
  // Adds the characters that differ from members in case alone.
  void AddOtherCases(LetterSet letters);
  void Normalize();
  // Of a normalized set.
  CharSet Complement() const;
  CharSet UpTo(uint32_t last) const;
  std::span<const Range> ranges() const { return ranges_; }
  auto operator<=>(const CharSet&) const = default;

 private:
  std::vector<Range> ranges_;
};

// The set of a POSIX class (alpha, digit, space … and word); null if there is no such class.
const CharSet* FindCharClass(std::string_view name, LetterSet letters);

// Numbers for characters: those that are in the same sets have the same number.
class Alphabet {
 public:
  explicit Alphabet(std::span<const CharSet> sets);

  size_t size() const { return size_; }  // numbers are below it
  uint32_t ClassOf(uint32_t c) const {
    if (c < ascii_.size()) return ascii_[c];
    const auto it = std::upper_bound(starts_.begin(), starts_.end(), c);
    return classes_[size_t(it - starts_.begin()) - 1];
  }
  bool Contains(size_t set, uint32_t character_class) const { return members_[set * size_ + character_class] != 0; }

 private:
  size_t size_ = 0;
  std::array<uint32_t, 128> ascii_{};
  std::vector<uint32_t> starts_;  // first code points of intervals, from 0
  std::vector<uint32_t> classes_;
  std::vector<uint8_t> members_;
};

}  // namespace orrery::sql
