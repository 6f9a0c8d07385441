// TypeDdl: statements about types that users make. For one statement.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/drop_objects.h"

namespace orrery::sql {

class TypeDdl {
 public:
  static Status Execute(const DdlContext& ddl, const TypeCommand& command);

 private:
  // `access`: FindAccessForChange's.
  TypeDdl(const DdlContext& ddl, AccessPtr access, const TypeCommand& command)
      : ddl_(ddl), access_(std::move(access)), types_(access_->types()), command_(command) {}

  Status Run();
  Status Create(const ParsedTypeName& name);
  Status Apply(const CreateEnum& action);
  Status Apply(const CreateComposite&) { return Create(command_.statement->type); }
  Status Apply(const CreateDomain&) { return Create(command_.statement->type); }
  Status Apply(const AddEnumLabel& action);
  Status Apply(const RenameEnumLabel& action);
  Status Apply(const RenameInType& action);
  Status Apply(const ChangeTypeOwner& action);
  Status Apply(const ChangeTypeSchema& action);
  Status Apply(const CreateRange& action);      // type_ddl_range.cc
  Status Apply(const AlterDomain& action);      // type_ddl_domain.cc
  Status Apply(const AlterAttributes& action);  // type_ddl_composite.cc
  Status Apply(const DropTypes& action);        // type_ddl_drop.cc

  // The type that the statement is about, to be changed. 42704 if there is none, 42809 if it is of another `kind`.
  StatusOr<TypeDescriptor*> Target();
  StatusOr<TypeDescriptor*> TargetOf(UserTypeKind kind);
  // Null: there is none. Built-in types and tables' are 42809, "x is not …".
  StatusOr<TypeDescriptor*> Find(const ParsedTypeName& name, std::string_view wanted);
  TypeDescriptor* FindById(Oid oid);
  Status CheckOwner(const TypeDescriptor& type) const;
  std::string NameOf(const TypeDescriptor& type) const;
  // 42710 for a name that a type or relation has. An array type makes room.
  Status CheckName(DescriptorId schema, const std::string& name);
  std::string ArrayNameFor(DescriptorId schema, const std::string& name) const;
  // Under PostgreSQL 15, NOT NULL of a domain is not a constraint with a name.
  bool HasNotNullConstraint(const TypeDescriptor& domain) const;
  bool IsTaken(DescriptorId schema, std::string_view name) const;

  // type_ddl_composite.cc. `position`: in `attributes`.
  Status DropAttributes(const AlterAttributes& action);
  Status CheckMayRetype(const TypeDescriptor& type, size_t position);

  // type_ddl_drop.cc
  Status AddToDrop(const ParsedTypeName& name, const DropTypes& action, DropRequest& request);

  const DdlContext ddl_;
  AccessPtr access_;
  std::vector<TypeDescriptor> types_;  // as they are to be
  const TypeCommand& command_;
  bool changes_ = false;
};

}  // namespace orrery::sql
