// What collations do, by ICU where they are its own: orders, sort keys, other cases. Pure functions of constant rules,
// which are read when they are first needed.
//
// Precondition of all: the collation is registered (collation.h), and the texts are UTF-8.
#pragma once

#include <compare>
#include <string>
#include <string_view>

#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

// Bytes that are ordered as the rules order the texts; none is zero. Different texts may have the same.
void AppendSortKey(Oid collation, std::string_view text, std::string& out);

// Two values of a collated type: by the rules, and where they see no difference by the bytes. An unclear collation
// gives the order of bytes: whoever may have one has refused it.
std::strong_ordering CompareCollated(Oid type, const Datum& a, const Datum& b);
// What the order of a type sees of a value: without the blanks at the end of a char(n), in lower case of a citext.
std::string ComparedText(Oid plain_type, std::string_view text);

enum class Letters : uint8_t { kUpper, kLower, kTitle };
std::string MapCase(Oid collation, Letters to, std::string_view text);
// Whether only ASCII's letters are letters to it, as in C.
bool KnowsAsciiAlone(Oid collation);

}  // namespace orrery::sql
