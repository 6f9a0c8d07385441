// The multibyte character sets of Chinese, Japanese and Korean, with ICU's tables. ASCII always stands for itself, and
// no other character is converted to or from it, so a conversion cannot create a quote or a backslash.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "orrery/sql/types/encoding.h"

struct UConverter;

namespace orrery::sql {

bool IsEastAsian(Encoding encoding);
// The length of the first character, judging by its beginning. It may exceed the text, which is not empty.
size_t EastAsianLength(std::string_view bytes, Encoding encoding);
// Whether a character has the form that the encoding requires. It need not be assigned.
bool IsWellFormedEastAsian(std::string_view character, Encoding encoding);
// The number of characters, or 22021.
StatusOr<size_t> CountEastAsian(std::string_view bytes, Encoding encoding);

// Converts single characters outside ASCII. Not thread-safe.
class EastAsianConverter {
 public:
  explicit EastAsianConverter(Encoding encoding) : encoding_(encoding) {}

  // 0 if it is not assigned.
  uint32_t Decode(std::string_view character);
  // False if the set lacks it.
  bool Append(uint32_t point, std::string& out);

 private:
  UConverter* Open();

  const Encoding encoding_;
  std::shared_ptr<UConverter> converter_;  // opened on first use
};

}  // namespace orrery::sql
