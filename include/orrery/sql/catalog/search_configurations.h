// SearchNames resolves and shows the names of a database's text search configurations (kRegconfig) and dictionaries
// (kRegdictionary). Built-in ones take precedence. Immutable; `access` must outlive it.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/catalog/routines.h"

namespace orrery::sql {

class SearchNames {
 public:
  SearchNames(const Access& access, DescriptorId database, std::vector<std::string> path)
      : access_(access), database_(database), path_(std::move(path)) {}

  // 42704, 3F000, or 42501 if the role, unless it is 0, may not use the schema that the name gives.
  StatusOr<Oid> Find(Oid type, std::span<const std::string> name, RoleId role) const;
  // Of an object that is not built in. It is qualified if necessary.
  std::optional<std::string> NameOf(Oid type, Oid object) const;

 private:
  Oid FindIn(Oid type, DescriptorId schema, const std::string& name) const;  // 0 if there is none
  DescriptorId SchemaOfUnaccent() const;

  const Access& access_;
  const DescriptorId database_;
  const std::vector<std::string> path_;
};

}  // namespace orrery::sql
