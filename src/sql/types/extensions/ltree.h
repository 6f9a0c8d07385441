// The types of the extension ltree. Values are stored as text, with a slash for each hyphen. A dot thus sorts before
// every character of a label, so paths are ordered by their bytes. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

using LtreeLabels = std::vector<std::string_view>;
LtreeLabels LabelsOfPath(std::string_view path);

// Only PostgreSQL 17 has hyphens in labels. The parser refuses the result for a text that is invalid in the dialect.
std::string StoredFormOfPath(std::string_view text, Dialect dialect);
void AppendPathText(const Datum& value, std::string& out);

// `text` is in the stored form.
StatusOr<Datum> ParseLtree(std::string_view text);
StatusOr<bool> MatchesLquery(std::string_view path, std::string_view query);
StatusOr<bool> MatchesLtxtquery(std::string_view path, std::string_view query);

}  // namespace orrery::sql
