#include "orrery/sql/catalog/exclusions.h"

#include <algorithm>

#include "absl/strings/str_replace.h"
#include "orrery/sql/catalog/generated_sql.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::sql {

IndexDescriptor AsDeclared(IndexDescriptor index) {
  std::ranges::stable_sort(index.parts, {}, &IndexPart::declared_position);
  return index;
}

DdlValidation DeferrableKeyValidation(const Table& table, const IndexDescriptor& index) {
  std::string columns;
  std::string values;
  std::string present = "true";
  for (const IndexPart& part : index.parts) {
    const std::string column = SqlOfPart(table.descriptor, part);
    columns += (columns.empty() ? "" : ", ") + column;
    values += values.empty() ? "%s" : ", %s";
    if (!index.nulls_not_distinct)
      present += " AND " + NullTestOperand(column, TypeOfPart(table.descriptor, part).oid) + " IS NOT NULL";
  }
  return {"SELECT pg_catalog.format('Key (%s)=(" + values + ") is duplicated.', '" +
              absl::StrReplaceAll(columns, {{"'", "''"}}) + "', " + columns + ") FROM ONLY " + SqlOfTable(table) +
              " WHERE " + present + " GROUP BY " + columns + " HAVING pg_catalog.count(*) > 1 LIMIT 1",
          Status(Code::kFailedPrecondition, "23505", "could not create unique index \"" + index.name + "\"")
              .WithFields({.schema = table.schema_name, .table = table.name(), .constraint = index.name})};
}

DdlValidation ExclusionValidation(const Table& table, const IndexDescriptor& index) {
  std::string targets;
  std::string conflict;
  std::string groups;
  std::string present = "true";
  for (const IndexPart& part : index.parts) {
    const std::string name = "k" + std::to_string(part.declared_position);
    targets += ", " + SqlOfPart(table.descriptor, part) + " AS " + name;
    conflict += " AND a." + name + " " + part.exclusion_operator + " b." + name;
    present += " AND " + NullTestOperand(name, TypeOfPart(table.descriptor, part).oid) + " IS NOT NULL";
    if (part.exclusion_operator == "=") groups += (groups.empty() ? "PARTITION BY " : ", ") + name;
  }
  const std::string rows = "WITH r AS (SELECT pg_catalog.row_number() OVER () AS n" + targets + " FROM ONLY " +
                           SqlOfTable(table) + (index.predicate_sql.empty() ? "" : " WHERE " + index.predicate_sql) +
                           ") ";
  const std::string last = "k" + std::to_string(index.parts.back().declared_position);
  const std::string pairs = ConflictsAreAdjacent(table.descriptor, index)
                                ? "(SELECT " + last + " && pg_catalog.lag(" + last + ") OVER (" + groups +
                                      " ORDER BY " + last + ") AS c FROM r WHERE " + present + ") w WHERE c"
                                : "r a, r b WHERE a.n < b.n" + conflict;
  return {rows + "SELECT NULL FROM " + pairs + " LIMIT 1",
          Status(Code::kFailedPrecondition, "23P01", "could not create exclusion constraint \"" + index.name + "\"")
              .WithFields({.schema = table.schema_name, .table = table.name(), .constraint = index.name})};
}

bool ConflictsAreAdjacent(const TableDescriptor& table, const IndexDescriptor& index) {
  const TypeInfo* const type = FindType(BaseTypeOf(TypeOfPart(table, index.parts.back()).oid));
  return type != nullptr && type->kind == 'r' && index.parts.back().exclusion_operator == "&&" &&
         size_t(std::ranges::count(index.parts, "=", &IndexPart::exclusion_operator)) + 1 == index.parts.size();
}

}  // namespace orrery::sql
