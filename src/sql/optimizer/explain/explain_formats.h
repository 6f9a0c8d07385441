// EXPLAIN's documents beside text: one of JSON, written as PostgreSQL writes each format. Private to explain.cc.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "orrery/sql/binder/bound_statement.h"

namespace orrery::sql {

// `query`: the members of the document of one query. Precondition: the format is not text.
std::string WriteExplained(const nlohmann::ordered_json& query, ExplainOptions::Format format);

}  // namespace orrery::sql
