// The product numbers of the extension isn. A value of each of its types is an integer: twice the 13 digits of the EAN,
// plus 1 if the input had a wrong check digit. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "orrery/sql/types/isn_oids.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {

enum class IsnKind : uint8_t { kEan, kIsbn, kIsmn, kIssn, kUpc };

struct IsnType {
  std::string_view name;
  IsnKind kind;
  bool is_short;  // whether its output omits the prefix of the EAN where possible
};

inline constexpr std::array<IsnType, 8> kIsnTypes = {{{"ean13", IsnKind::kEan, false},
                                                      {"isbn13", IsnKind::kIsbn, false},
                                                      {"ismn13", IsnKind::kIsmn, false},
                                                      {"issn13", IsnKind::kIssn, false},
                                                      {"isbn", IsnKind::kIsbn, true},
                                                      {"ismn", IsnKind::kIsmn, true},
                                                      {"issn", IsnKind::kIssn, true},
                                                      {"upc", IsnKind::kUpc, true}}};

// Null for any other type.
const TypeForms* FindIsnForms(Oid type);
// Whether the session accepts wrong check digits.
bool IsWeakIsnInput(const FormatContext& context);
// 22P02 if the number is not of that kind.
Status CheckIsnKind(const Datum& value, IsnKind kind);

struct IsnInterval {
  int64_t first;     // an EAN without its check digit
  uint16_t hyphens;  // bit N is set if a hyphen follows the first N digits
};
std::span<const IsnInterval> IsnIntervals();  // ascending, from 0

}  // namespace orrery::sql
