// The parts of a stored definition's text that refer to composite types by id: attributes, rows and constants
// (docs/design/definitions.md). Pure functions; types are those that FindUserType knows.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// A column of a relation or an attribute of a composite type: pg_attribute.attnum, which is never reused.
struct PartId {
  Oid object = 0;
  uint32_t number = 0;
  friend auto operator<=>(const PartId&, const PartId&) = default;
};
// The identifier #16400.2.
std::string PartName(PartId part);
std::optional<PartId> ParsePartName(std::string_view name);

// The text with quoted identifiers replaced; string literals are skipped. `replace` gets the identifier without its
// quotes, and returns SQL text or nullopt. It is asked about `"qualifier"."name"` as a whole if there is a qualifier.
using ReplaceName = std::function<std::optional<std::string>(std::string_view name)>;
std::string WithQuotedNames(std::string_view sql, std::string_view qualifier, const ReplaceName& replace);

// Whether values of the type are rows of a composite type, or arrays of them.
bool HoldsComposite(Oid type);
// Such a value, not NULL, with attributes by position and labels by number: #{16777216,2}.
std::string StoredRowText(Oid type, const Datum& value);
// Attributes that were added since are NULL. Constraints of domains are not checked. 22P02 for other text.
StatusOr<Datum> ParseStoredRow(Oid type, std::string_view text, const FormatContext& context);

// A default or generation expression that was written as ROW(…) without a cast is stored with this prefix.
inline constexpr std::string_view kUncastRow = "/*row*/";
inline bool IsUncastRow(std::string_view sql) { return sql.starts_with(kUncastRow); }

// The text with attributes by their present names, and rows and constants as users write them. Types stay by id.
std::string WithAttributeNames(std::string_view sql);

}  // namespace orrery::sql
