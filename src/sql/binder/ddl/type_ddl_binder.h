// TypeDdlBinder binds statements that create and alter types and domains.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <optional>
#include <string>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/parser/parsed_types.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/expr/expression_binder.h"

namespace orrery::sql {

class TypeDdlBinder {
 public:
  TypeDdlBinder(BindContext& context, ExpressionBinder& expressions, DefinitionBinder& definitions)
      : context_(context), catalog_(expressions.catalog()), expressions_(expressions), definitions_(definitions) {}

  StatusOr<BoundNode> Types(const TypeStatementPtr& statement);

 private:
  Status Define(const CreateComposite& create, TypeDescriptor& out);
  Status Define(const CreateDomain& create, const std::string& name, TypeDescriptor& out);
  Status Define(const CreateRange& create, TypeDescriptor& out);
  Status Alter(const AlterDomain& action, const ParsedTypeName& name, TypeDescriptor& made, BoundDdl& out);
  StatusOr<TypeAttribute> AttributeOf(const ParsedColumnDefinition& parsed);
  StatusOr<std::optional<std::string>> DomainDefaultSql(const ParsedExprPtr& expr, const std::string& name, Type base);
  StatusOr<DomainCheck> CheckOf(const ParsedConstraint& check, Type base);
  Status CheckRows(Oid domain, const std::string& condition, BoundDdl& out);

  BindContext& context_;
  CatalogResolver& catalog_;
  ExpressionBinder& expressions_;
  DefinitionBinder& definitions_;
};

}  // namespace orrery::sql
