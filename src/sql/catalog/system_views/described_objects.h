// Objects in a few words, as pg_describe_object() says them: "index t_pkey", "column id of table t".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/types/functions.h"
#include "sql/catalog/relations.h"

namespace orrery::sql {

// Where the words come from: all as the reader sees it.
struct DescribedCatalog {
  const Access& access;
  const Relations& relations;
  const FunctionCatalog& functions;
  std::span<const std::string> path;
  DescriptorId database;
};
inline constexpr Oid kPublicationTableClass = 6106;

// A row of pg_depend.
struct DescribedObject {
  Oid class_oid = 0;
  Oid object = 0;
  int64_t part = 0;  // a column's number
};

// nullopt: there is no such object, or none of that class has a name here.
std::optional<std::string> DescribeObject(const DescribedCatalog& catalog, const DescribedObject& object);

}  // namespace orrery::sql
