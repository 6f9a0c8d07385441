// The types of the extension ltree. Values are stored as text. A dot sorts before every character of a label, so paths
// are ordered by their bytes. Pure functions.
#pragma once

#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

using LtreeLabels = std::vector<std::string_view>;
LtreeLabels LabelsOfPath(std::string_view path);

StatusOr<Datum> ParseLtree(std::string_view text);
StatusOr<bool> MatchesLquery(std::string_view path, std::string_view query);
StatusOr<bool> MatchesLtxtquery(std::string_view path, std::string_view query);

}  // namespace orrery::sql
