// A Vector holds the values of one column. Its form follows from the values, not from their SQL type, so any type can
// be held and kernels must check the form. A vector that is shared through a VectorPtr is immutable.
#pragma once

#include <boost/core/noinit_adaptor.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/types/datum.h"

namespace orrery::sql::columnar {

template <class T>
using Buffer = std::vector<T, boost::noinit_adaptor<std::allocator<T>>>;  // new elements are not zeroed
using Selection = Buffer<uint32_t>;                                       // row numbers

inline constexpr size_t kBatchRows = 4096;
inline constexpr size_t kSmallDictionary = 1024;
inline constexpr uint8_t kNullTag = 255;
inline constexpr unsigned kDecimalScaleMax = 18;

enum class Form : uint8_t {
  kNull,  // there has been no other value
  kBool,
  kInt,
  kFloat,    // words are the bits
  kDecimal,  // numeric: words times 10^-scale
  kDatum,    // `datums`, which own their bytes
  kCoded,    // words are positions in `dictionary`, a kDatum vector that may have duplicates
};

struct Vector;
using VectorPtr = std::shared_ptr<const Vector>;

struct Vector {
  Form form = Form::kNull;
  uint8_t scale = 0;
  Buffer<int64_t> words;  // arbitrary where the value is NULL
  // kNullTag, or by how much a decimal's display scale is below `scale`. Empty: all are 0.
  std::vector<uint8_t> tags;
  std::vector<Datum> datums;
  uint64_t heap_bytes = 0;  // of the datums
  VectorPtr dictionary;
  // A packed vector has these in place of `words`, and can only be read through Gather.
  uint8_t width = 0;
  Buffer<uint8_t> offsets;  // from bounds.first
  std::pair<int64_t, int64_t> bounds;

  size_t size() const { return form == Form::kDatum ? datums.size() : words.size(); }
  uint8_t tag(size_t i) const { return tags.empty() ? 0 : tags[i]; }
  bool IsNull(size_t i) const { return tag(i) == kNullTag; }
  bool has_datums() const { return form >= Form::kDatum; }
  const Datum& Stored(size_t i) const {
    return form == Form::kDatum ? datums[i] : dictionary->datums[size_t(words[i])];
  }
  Datum At(size_t i) const { return form == Form::kInt && !IsNull(i) ? Datum::Int(words[i]) : Convert(i); }
  Datum Convert(size_t i) const;
  uint64_t bytes() const;  // without the dictionary

  // These change the form where necessary.
  void Append(const Datum& value) {
    form == Form::kInt&& value.kind() == Datum::Kind::kInt ? Push(value.as_int(), 0) : AppendAny(value);
  }
  void Append(const Vector& from, size_t i) {
    HasWordsLike(from) ? Push(from.words[i], from.tag(i)) : AppendAny(from.At(i));
  }
  void AppendAll(const Vector& from);
  void AppendNumeric(std::string_view packed);
  void AppendAny(const Datum& value);
  bool HasWordsLike(const Vector& other) const { return form == other.form && scale == other.scale && !has_datums(); }
  void Push(int64_t word, uint8_t new_tag) {
    if (new_tag != 0 || !tags.empty()) {
      tags.resize(words.size());
      tags.push_back(new_tag);
    }
    words.push_back(word);
  }
};

std::shared_ptr<Vector> NewVector(Form form, size_t size);  // its words are still to be set
inline VectorPtr Share(Vector vector) { return std::make_shared<const Vector>(std::move(vector)); }
VectorPtr Repeat(const Datum& value, size_t size);
// The values at offset + rows[i], or from `offset` on if `rows` is null.
VectorPtr Gather(const VectorPtr& from, size_t offset, const uint32_t* rows, size_t size);
// For keeping: narrow words, and a dictionary if strings repeat.
VectorPtr Pack(Vector vector);
// Decimals at a scale that is not lower; null if they do not fit.
VectorPtr Rescaled(const Vector& decimals, unsigned scale);
// Of the words that are not NULL; reversed if there are none.
std::pair<int64_t, int64_t> BoundsOf(const Vector& vector);
// A packed numeric as a word at its display scale. False if it does not fit.
bool ReadDecimal(std::string_view packed, int64_t& value, unsigned& scale);
Datum DecimalDatum(__int128 value, unsigned scale, unsigned display_scale);

// Work on equal rows needs to be done only once.
struct Repetitions {
  Selection firsts;    // the first row of each combination of words, ascending
  Selection first_of;  // for each row, its position in `firsts`
};
// None unless the words are close enough together for this to be cheap.
std::optional<Repetitions> FindRepetitions(std::span<const VectorPtr> columns, size_t size);

}  // namespace orrery::sql::columnar
