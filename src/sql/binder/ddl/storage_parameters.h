// Storage parameters: WITH (…) of CREATE TABLE, SET (…) and RESET (…) of ALTER TABLE (PostgreSQL documentation,
// CREATE TABLE, "Storage Parameters"). Checked and kept; PostgreSQL's own have no meaning here. Pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

// "fillfactor=50", as pg_class shows them; those of the TOAST table, which does not exist, are checked alone.
// 22023 with PostgreSQL's text for unknown names and bad values.
StatusOr<std::vector<std::string>> ReadStorageParameters(std::span<const ParsedOption> options);
// The same for indexes: those of "btree" and "hash", or of "gin".
StatusOr<std::vector<std::string>> ReadIndexParameters(std::span<const ParsedOption> options,
                                                       std::string_view method = "btree");
// And for columns: n_distinct.
StatusOr<std::vector<std::string>> ReadColumnParameters(std::span<const ParsedOption> options);
// `present` with those of `changes` set anew, or taken away.
StatusOr<std::vector<std::string>> SetStorageParameters(std::span<const std::string> present,
                                                        std::span<const ParsedOption> changes);
StatusOr<std::vector<std::string>> ResetStorageParameters(std::span<const std::string> present,
                                                          std::span<const ParsedOption> names);

// ctid and its kin, which no column may be called.
bool IsSystemColumn(std::string_view name);

}  // namespace orrery::sql
