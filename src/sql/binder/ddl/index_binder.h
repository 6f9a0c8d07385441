// IndexBinder binds statements about indexes, and PRIMARY KEY and UNIQUE constraints.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

// 42704 if there is no such class.
Status CheckBtreeOperatorClass(std::string_view name);

class IndexBinder {
 public:
  enum class KeyOf : uint8_t { kNewTable, kTable };

  IndexBinder(BindContext& context, ExpressionBinder& expressions, DefinitionBinder& definitions)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        definitions_(definitions) {}

  StatusOr<BoundNode> CreateIndex(const ParsedCreateIndex& create);
  StatusOr<BoundNode> AlterIndex(const ParsedAlterIndex& alter);
  StatusOr<BoundNode> Reindex(const ParsedReindex& reindex) const;

  Status AddKey(const ParsedConstraint& constraint, TableDescriptor& table);
  StatusOr<std::vector<uint32_t>> KeyColumns(const ParsedConstraint& constraint, const TableDescriptor& table,
                                             KeyOf of);
  StatusOr<IndexDescriptor> UniqueIndex(const ParsedConstraint& constraint, const TableDescriptor& table, KeyOf of);
  StatusOr<IndexDescriptor> ExclusionIndex(const ParsedConstraint& constraint, const TableDescriptor& table);
  StatusOr<std::vector<uint32_t>> IncludedInKey(const ParsedConstraint& constraint, const TableDescriptor& table) const;
  StatusOr<IndexPart> IndexPartOf(const ParsedIndexElement& element, std::string_view method,
                                  const TableDescriptor& table);
  static bool IsRepeated(const IndexDescriptor& index, const TableDescriptor& table);
  Status CheckKeyIndex(const ParsedConstraint& constraint, const Table& table);
  Status ClassOfInverted(const ParsedIndexElement& element, Oid type, IndexPart& part) const;

 private:
  Status NoKeyColumn(const ParsedConstraint& constraint, const std::string& name, const TableDescriptor& table,
                     KeyOf of) const;
  Status OrderOfPart(const ParsedIndexElement& element, Oid type, IndexPart& part);
  StatusOr<IndexDescriptor> IndexOf(const ParsedCreateIndex& create, const TableDescriptor& table);
  Status IncludeColumns(std::span<const std::string> names, const TableDescriptor& table, IndexDescriptor& index) const;
  Status IndexMethod(const ParsedCreateIndex& create, IndexDescriptor& index) const;

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  DefinitionBinder& definitions_;
};

}  // namespace orrery::sql
