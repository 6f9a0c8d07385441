// ObjectNames: catalog objects by the names that the reg* types read and print: regclass 'public.t', regprocedure
// 'abs(integer)'. Made for a statement; one task at a time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// "public"."t", public . t: identifiers between dots, in lower case unless quoted. 42602 for anything else.
StatusOr<std::vector<std::string>> SplitQualifiedName(std::string_view text);

class ObjectNames {
 public:
  // All must outlive it; `catalog` may be null: then there are no relations. Types are looked for with the
  // privileges of `role`.
  ObjectNames(const runtime::Context& context, CatalogReader* catalog, const FunctionCatalog& functions,
              std::string_view database, RoleId role = kRoleOid)
      : context_(context), catalog_(catalog), functions_(functions), database_(database), role_(role) {}

  // kNotFound where there is no such object; other codes for what is no name. May wait for KV.
  StatusOr<Oid> Find(Oid reg_type, std::string_view text) const;
  // As the type prints it; nullopt: as a number. Relations are CatalogInfo's.
  std::optional<std::string> NameOf(Oid reg_type, Oid object) const;
  // An error of reading the catalog. The results of Find and NameOf are then wrong, and the caller must return this.
  const Status& failure() const { return failure_; }
  const FunctionCatalog& functions() const { return functions_; }

 private:
  struct Qualified {
    std::string schema;  // empty: by the search path
    std::string name;
  };
  StatusOr<Qualified> Split(std::string_view text, std::string_view kind) const;
  AccessPtr FindAccess() const;
  StatusOr<Oid> FindTypeOid(std::string_view text) const;
  StatusOr<Oid> FindRelation(std::string_view text) const;
  StatusOr<Oid> FindCollationOid(std::string_view text) const;
  std::optional<std::string> NameOfCollation(Oid collation) const;
  StatusOr<Oid> FindFunction(std::string_view text) const;
  StatusOr<Oid> FindProcedure(std::string_view text) const;
  StatusOr<Oid> FindOperator(std::string_view text) const;
  StatusOr<Oid> FindExactOperator(std::string_view text) const;
  StatusOr<std::string> OperatorName(std::string_view text) const;

  const runtime::Context& context_;
  CatalogReader* const catalog_;
  const FunctionCatalog& functions_;
  const std::string_view database_;
  const RoleId role_;
  mutable Status failure_;
};

}  // namespace orrery::sql
