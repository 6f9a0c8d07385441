#include "sql/catalog/deparse/whole_rows.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {
namespace {

// "t.*" is the only place where an expression over one table names that table.
void RenameWholeRow(const std::string& old_name, const TableDescriptor& table, std::string& sql) {
  const std::string before = QuoteIdentifier(old_name) + ".*";
  const std::string after = QuoteIdentifier(table.name) + ".*";
  for (size_t i = 0; i < sql.size(); ++i) {
    if (sql.compare(i, before.size(), before) == 0) {
      sql.replace(i, before.size(), after);
      i += after.size() - 1;
    } else if (sql[i] == '\'' || sql[i] == '"') {
      i = std::min(sql.find(sql[i], i + 1), sql.size());
    }
  }
}

}  // namespace

void SetTableName(TableDescriptor& table, const std::string& name) {
  const std::string old_name = std::exchange(table.name, name);
  for (CheckDescriptor& check : table.checks) RenameWholeRow(old_name, table, check.sql);
  for (IndexDescriptor& index : table.indexes) {
    RenameWholeRow(old_name, table, index.predicate_sql);
    for (IndexPart& part : index.parts) RenameWholeRow(old_name, table, part.expression_sql);
  }
  for (PolicyDescriptor& policy : table.policies) {
    for (std::string* const sql : {&policy.using_sql, &policy.with_check_sql})
      if (!IsKeptQuery(*sql)) RenameWholeRow(old_name, table, *sql);
  }
}

}  // namespace orrery::sql
