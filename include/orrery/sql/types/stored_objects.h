// How the text of a stored definition refers to collations, row types of tables, objects of extensions and the values
// of the reg* types (docs/formats/catalog.md). Pure functions; string literals are never mistaken for references.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// COLLATE pg_collation."16400". No schema can have this name.
inline constexpr std::string_view kCollationsByOid = "pg_collation";

// The stand-in for the schema of an extension's function, such as #citext; empty for any other function.
std::string ExtensionMarkOf(Oid function);
// The extension that such a stand-in means; empty if the name is not one.
std::string_view MarkedExtension(std::string_view schema);
// A user-defined function or operator has its OID in place of its schema: "#16400".f(x). 0 if `schema` is no such mark.
Oid MarkedRoutine(std::string_view schema);
// A user-defined cast is stored as a call of its function under this name: "#16400"."::"(x)::integer. Only the mark
// selects the function, so releases that do not know the name compute the same value.
inline constexpr std::string_view kCastCall = "::";
std::vector<Oid> RoutinesNamedBy(std::string_view sql);

// A reference stays as it is if its member is null or returns nullopt.
struct ObjectNaming {
  using Name = std::optional<std::string>;
  std::function<Name(Oid reg_type, Oid object)> constant = nullptr;
  std::function<Name(Oid table)> row_type = nullptr;
  std::function<Name(Oid collation)> collation = nullptr;
  // The qualifier of the extension's types, functions and operators, with its dot; empty for none.
  std::function<Name(std::string_view extension)> extension = nullptr;
  // The present name of a user-defined function or operator, qualified if necessary.
  std::function<Name(Oid routine)> routine = nullptr;
  std::function<Name(Oid type)> type = nullptr;  // a user-defined one
};
std::string WithObjectNames(std::string_view sql, const ObjectNaming& naming);
// With collations and objects of extensions by their unqualified names, as before cluster version 13.
std::string WithUnqualifiedObjects(std::string_view sql);

bool NamesCollation(std::string_view sql, Oid collation);

}  // namespace orrery::sql
