// Names PostgreSQL chooses for constraints that were given none. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// True if the stored expression mentions a column of that name.
bool UsesColumn(std::string_view expression_sql, std::string_view column);
// The name of the table whose whole row the expression refers to; empty if there is none.
std::string WholeRowIn(std::string_view expression_sql);
// The ids of the columns that it mentions, in the order of the table.
std::vector<uint32_t> ColumnsOfExpression(const TableDescriptor& table, std::string_view expression_sql);
// <table>_<column>_check if the expression is about one column, else <table>_check; a number is appended
// until no check of the table has the name.
std::string ChooseCheckName(const TableDescriptor& descriptor, std::string_view check_sql);

// The parts of an index as PostgreSQL names its columns: t_lower_idx has "lower". No two are the same.
std::vector<std::string> IndexColumnNames(const TableDescriptor& table, const IndexDescriptor& index);
// "<first>_<second>_<label>", the longer of the two cut where that would be more than 63 bytes.
std::string MakeObjectName(std::string first, std::string second, std::string_view label);
// What an index without a name would like to be called: "t_a_b_idx", "t_a_key", "t_pkey". Where that is taken, a number
// follows the label.
std::string IndexNameFor(const TableDescriptor& table, const IndexDescriptor& index, int attempt);
// The columns of PRIMARY KEY, by id. One that is deferrable is an index like others, and rows lie under a hidden row id.
std::vector<uint32_t> PrimaryKeyColumns(const TableDescriptor& table);
// Makes a hidden row id the table's key.
void AddRowId(TableDescriptor& table);
// Whether a constraint of the table has that name.
bool HasConstraint(const TableDescriptor& table, std::string_view name);

}  // namespace orrery::sql
