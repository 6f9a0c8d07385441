// Changes of types that users make: what all of them have, and enums.
#include "sql/catalog/ddl/type_ddl.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/access/privilege_checks.h"
#include "sql/catalog/ddl/composite_users.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl/enum_numbers.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/dependency_locks.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

constexpr size_t kNameBytesMax = 63;

Status AlreadyExists(const std::string& what) { return {Code::kAlreadyExists, "42710", what + " already exists"}; }
Status InvalidLabel(const std::string& label) {
  return Status(Code::kInvalidArgument, "42602", "invalid enum label \"" + label + "\"")
      .WithDetail("Labels must be 63 bytes or less.");
}
Status NoLabel(const std::string& label) {
  return {Code::kInvalidArgument, "22023", "\"" + label + "\" is not an existing enum label"};
}
Status NoRoomForLabel(const std::string& label) {
  return Status(Code::kResourceExhausted, "54000", "there is no room for enum label \"" + label + "\" at this position")
      .WithHint("Make a new type with all labels, and ALTER TABLE … ALTER COLUMN … TYPE with USING.");
}

auto FindLabel(std::vector<EnumLabel>& labels, std::string_view name) {
  return std::find_if(labels.begin(), labels.end(), [&](const EnumLabel& label) { return label.name == name; });
}

std::string_view KindInWords(UserTypeKind kind) {
  switch (kind) {
    case UserTypeKind::kEnum: return "an enum";
    case UserTypeKind::kDomain: return "a domain";
    case UserTypeKind::kComposite: return "a composite type";
    case UserTypeKind::kRange:
    case UserTypeKind::kMultirange: return "a range type";
  }
  return "";
}

}  // namespace

Status TypeDdl::Execute(const DdlContext& ddl, const TypeCommand& command) {
  RETURN_IF_ERROR(ddl.scope.CheckHasNames());
  ASSIGN_OR_RETURN(AccessPtr access, AccessWriter(ddl).FindAccessForChange());
  return TypeDdl(ddl, std::move(access), command).Run();
}

Status TypeDdl::Run() {
  RETURN_IF_ERROR(DependencyLocks(ddl_).HoldRelations(command_.made.default_sql.value_or("")));
  for (const DomainCheck& check : command_.made.checks) RETURN_IF_ERROR(DependencyLocks(ddl_).HoldRelations(check.sql));
  RETURN_IF_ERROR(std::visit([&](const auto& action) { return Apply(action); }, command_.statement->action));
  if (!changes_) return OkStatus();
  for (TypeDescriptor& type : types_) DefinitionForms(ddl_).Fit(type);
  return AccessWriter(ddl_).PublishAccess(*access_, access_->descriptor(), std::move(types_));
}

// ---- names

bool TypeDdl::HasNotNullConstraint(const TypeDescriptor& domain) const {
  return domain.not_null && ddl_.schemas.dialect() == Dialect::k17;
}

bool TypeDdl::IsTaken(DescriptorId schema, std::string_view name) const {
  return std::any_of(types_.begin(), types_.end(), [&](const TypeDescriptor& type) {
    return type.schema == schema && (type.name == name || type.array_name == name);
  });
}

std::string TypeDdl::ArrayNameFor(DescriptorId schema, const std::string& name) const {
  std::string out = "_" + name;
  while (true) {
    if (out.size() > kNameBytesMax) {
      size_t end = kNameBytesMax;
      while ((uint8_t(out[end]) & 0xC0) == 0x80) --end;
      out.resize(end);
    }
    if (!IsTaken(schema, out)) return out;
    out.insert(out.begin(), '_');
  }
}

Status TypeDdl::CheckName(DescriptorId schema, const std::string& name) {
  for (TypeDescriptor& type : types_) {
    if (type.schema != schema) continue;
    if (type.name == name) return AlreadyExists("type \"" + name + "\"");
    if (type.array_name != name) continue;
    type.array_name = ArrayNameFor(schema, name);
    ++type.version;
  }
  ASSIGN_OR_RETURN(const NamespaceRecord relation,
                   ddl_.lookup.FindRelation(ddl_.context, ddl_.schemas.SchemaNameOf(schema), name));
  return relation.id && !relation.table ? AlreadyExists("type \"" + name + "\"") : OkStatus();
}

std::string TypeDdl::NameOf(const TypeDescriptor& type) const {
  const std::string schema = ddl_.schemas.SchemaNameOf(type.schema);
  return (schema == "public" ? "" : QuoteIdentifier(schema) + ".") + QuoteIdentifier(type.name);
}

TypeDescriptor* TypeDdl::FindById(Oid oid) {
  const auto it =
      std::find_if(types_.begin(), types_.end(), [&](const TypeDescriptor& type) { return type.id.value() == oid; });
  return it == types_.end() ? nullptr : &*it;
}

StatusOr<TypeDescriptor*> TypeDdl::Find(const ParsedTypeName& name, std::string_view wanted) {
  const std::string& last = name.names.back();
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  const auto is_not = [&](std::string_view what) {
    return Status(Code::kInvalidArgument, "42809", std::string(what) + " is not " + std::string(wanted));
  };
  const TypeInfo* const built_in = schema.empty() || schema == "pg_catalog" ? FindTypeByName(last) : nullptr;
  const bool is_built_in = built_in != nullptr && !wanted.empty();
  if (is_built_in && ExtensionOfType(built_in->oid).empty()) return is_not(built_in->sql_name);
  ASSIGN_OR_RETURN(const Oid oid, ddl_.schemas.FindType(ddl_.context, schema, last));
  if (TypeDescriptor* const found = FindById(oid)) return found;
  if (is_built_in) return is_not(built_in->sql_name);
  if (oid != oid::kInvalid && !wanted.empty()) return is_not(TypeName(oid));
  if (wanted.empty()) return static_cast<TypeDescriptor*>(nullptr);
  ASSIGN_OR_RETURN(const TableUse use, ddl_.lookup.FindTable(ddl_.context, schema, last));
  if (use.table) return is_not(QuoteIdentifier(last));
  return static_cast<TypeDescriptor*>(nullptr);
}

StatusOr<TypeDescriptor*> TypeDdl::Target() {
  const ParsedTypeName& name = command_.statement->type;
  ASSIGN_OR_RETURN(TypeDescriptor* const found, Find(name, ""));
  if (found == nullptr) {
    std::string shown;
    for (const std::string& part : name.names) shown += (shown.empty() ? "" : ".") + part;
    return Status(Code::kNotFound, "42704", "type \"" + shown + "\" does not exist");
  }
  if (command_.statement->is_about_domain && found->kind != UserTypeKind::kDomain)
    return Status(Code::kInvalidArgument, "42809", NameOf(*found) + " is not a domain");
  RETURN_IF_ERROR(CheckOwner(*found));
  changes_ = true;
  ++found->version;
  return found;
}

StatusOr<TypeDescriptor*> TypeDdl::TargetOf(UserTypeKind kind) {
  RETURN_IF_ERROR(Find(command_.statement->type, KindInWords(kind)).status());
  ASSIGN_OR_RETURN(TypeDescriptor* const found, Target());
  if (found->kind == kind) return found;
  return Status(Code::kInvalidArgument, "42809", NameOf(*found) + " is not " + std::string(KindInWords(kind)));
}

Status TypeDdl::CheckOwner(const TypeDescriptor& type) const {
  const RoleId owner = type.owner == 0 ? kRoleOid : type.owner;
  return IsOwner(*access_, ddl_.scope.role(), owner) ? OkStatus() : NotOwner("type", NameOf(type));
}

// ---- all kinds

Status TypeDdl::Create(const ParsedTypeName& name) {
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  ASSIGN_OR_RETURN(const std::string chosen, SchemaLocks(ddl_).SchemaForCreation(schema));
  if (ddl_.scope.IsTemporary(chosen) && !ddl_.scope.catalog().has_version_26())
    return AwaitsUpgrade("a temporary type");
  TypeDescriptor type = command_.made;
  type.schema = ddl_.schemas.FindSchema(chosen);
  type.name = name.names.back();
  type.not_null_name = HasNotNullConstraint(type) ? type.NotNullName() : "";
  RETURN_IF_ERROR(CheckName(type.schema, type.name));
  constexpr uint64_t kOidsOfType = 3;  // its own, its array type's, and its row in pg_class
  const uint64_t parts = type.labels.size() + type.checks.size();
  ASSIGN_OR_RETURN(type.id, ddl_.scope.NewId(ddl_.context, kOidsOfType + parts));
  type.array = DescriptorId(type.id.value() + 1);
  if (type.kind == UserTypeKind::kComposite) type.relation = DescriptorId(type.id.value() + 2);
  uint64_t next = type.id.value() + kOidsOfType;
  for (EnumLabel& label : type.labels) label.oid = uint32_t(next++);
  for (DomainCheck& check : type.checks) check.oid = uint32_t(next++);
  type.array_name = ArrayNameFor(type.schema, type.name);
  type.is_new = ddl_.schemas.dialect() == Dialect::k17;
  type.owner = ddl_.scope.role() == kRoleOid ? 0 : ddl_.scope.role();
  if (type.kind == UserTypeKind::kDomain) RETURN_IF_ERROR(ddl_.privileges.CheckMayUseType(ddl_.context, type.base));
  for (const TypeAttribute& attribute : type.attributes)
    RETURN_IF_ERROR(ddl_.privileges.CheckMayUseType(ddl_.context, attribute.type));
  ASSIGN_OR_RETURN(type.grants,
                   ddl_.privileges.FirstGrants(*access_, ddl_.scope.role(), ObjectKind::kType, type.schema));
  types_.push_back(std::move(type));
  changes_ = true;
  return OkStatus();
}

Status TypeDdl::Apply(const RenameInType& action) {
  using Part = RenameInType::Part;
  if (action.part == Part::kType) {
    ASSIGN_OR_RETURN(TypeDescriptor* const type, Target());
    const DescriptorId id = type->id;
    RETURN_IF_ERROR(CheckName(type->schema, action.new_name));
    TypeDescriptor& renamed = *FindById(Oid(id.value()));
    renamed.name = action.new_name;
    renamed.array_name.clear();
    renamed.array_name = ArrayNameFor(renamed.schema, action.new_name);
    return OkStatus();
  }
  if (action.part == Part::kConstraint) {
    ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kDomain));
    for (const DomainCheck& check : type->checks)
      if (check.name == action.new_name)
        return AlreadyExists("constraint \"" + check.name + "\" for domain " + NameOf(*type));
    if (HasNotNullConstraint(*type) && type->NotNullName() == action.old_name) {
      type->not_null_name = action.new_name;
      return OkStatus();
    }
    for (DomainCheck& check : type->checks) {
      if (check.name != action.old_name) continue;
      check.name = action.new_name;
      return OkStatus();
    }
    return {Code::kNotFound, "42704",
            "constraint \"" + action.old_name + "\" for domain " + NameOf(*type) + " does not exist"};
  }
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kComposite));
  RETURN_IF_ERROR(CheckHasNoTypedTable(ddl_, *type, action.cascade));
  TypeAttribute* renamed = nullptr;
  for (TypeAttribute& attribute : type->attributes) {
    if (attribute.dropped) continue;
    if (attribute.name == action.old_name) renamed = &attribute;
    if (attribute.name == action.new_name)
      return {Code::kAlreadyExists, "42701",
              "column \"" + action.new_name + "\" of relation \"" + type->name + "\" already exists"};
  }
  if (renamed == nullptr) return {Code::kNotFound, "42703", "column \"" + action.old_name + "\" does not exist"};
  renamed->name = action.new_name;
  return OkStatus();
}

Status TypeDdl::Apply(const ChangeTypeOwner& action) {
  ASSIGN_OR_RETURN(TypeDescriptor* const type, Target());
  RoleId owner = ddl_.scope.role();
  if (action.owner.kind == ParsedRoleName::Kind::kNamed) {
    const RoleDescriptor* const role = access_->Find(action.owner.name);
    if (role == nullptr) return {Code::kNotFound, "42704", "role \"" + action.owner.name + "\" does not exist"};
    owner = role->id;
  }
  if (!access_->IsMember(ddl_.scope.role(), owner))
    return {Code::kPermissionDenied, "42501", "must be member of role \"" + access_->NameOf(owner) + "\""};
  type->owner = owner == kRoleOid ? 0 : owner;
  return OkStatus();
}

Status TypeDdl::Apply(const ChangeTypeSchema& action) {
  ASSIGN_OR_RETURN(TypeDescriptor* const type, Target());
  const Oid oid = Oid(type->id.value());
  ASSIGN_OR_RETURN(const std::string schema, SchemaLocks(ddl_).SchemaForCreation(action.schema));
  if (ddl_.scope.IsTemporary(schema) || access_->FindSchema(type->schema) == nullptr)
    return {Code::kUnimplemented, "0A000", "cannot move objects into or out of temporary schemas"};
  const DescriptorId target = ddl_.schemas.FindSchema(schema);
  if (type->schema == target) return OkStatus();
  RETURN_IF_ERROR(CheckName(target, type->name));
  TypeDescriptor& moved = *FindById(oid);
  moved.array_name = ArrayNameFor(target, moved.name);
  moved.schema = target;
  return OkStatus();
}

// ---- enums

Status TypeDdl::Apply(const CreateEnum& action) {
  for (const std::string& label : action.labels)
    if (label.size() > kNameBytesMax) return InvalidLabel(label);
  RETURN_IF_ERROR(Create(command_.statement->type));
  TypeDescriptor& type = types_.back();
  for (size_t i = 0; i < type.labels.size(); ++i) {
    const std::optional<int64_t> number = NumberForLabel(std::span(type.labels).first(i), i);
    if (!number) return NoRoomForLabel(type.labels[i].name);
    type.labels[i].order = *number;
  }
  std::vector<std::string> sorted = action.labels;
  std::sort(sorted.begin(), sorted.end());
  if (const auto twice = std::adjacent_find(sorted.begin(), sorted.end()); twice != sorted.end()) {
    return Status(Code::kAlreadyExists, "23505",
                  "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"")
        .WithDetail("Key (enumtypid, enumlabel)=(" + ToString(type.id) + ", " + *twice + ") already exists.");
  }
  return OkStatus();
}

Status TypeDdl::Apply(const AddEnumLabel& action) {
  if (action.label.size() > kNameBytesMax) return InvalidLabel(action.label);
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kEnum));
  std::vector<EnumLabel>& labels = type->labels;
  if (FindLabel(labels, action.label) != labels.end()) {
    const Status status = AlreadyExists("enum label \"" + action.label + "\"");
    if (!action.if_not_exists) return status;
    ddl_.result.notices.push_back(Skipping("42710", std::string(status.message())));
    changes_ = false;
    return OkStatus();
  }
  auto place = labels.end();
  if (!action.neighbour.empty()) {
    place = FindLabel(labels, action.neighbour);
    if (place == labels.end()) return NoLabel(action.neighbour);
    if (action.is_after) ++place;
  }
  const std::optional<int64_t> number = NumberForLabel(labels, size_t(place - labels.begin()));
  if (!number) return NoRoomForLabel(action.label);
  EnumLabel added{.oid = 0, .order = *number, .name = action.label, .is_new = !type->is_new};
  ASSIGN_OR_RETURN(const DescriptorId oid, ddl_.scope.NewId(ddl_.context, 1));
  added.oid = uint32_t(oid.value());
  labels.insert(place, std::move(added));
  return OkStatus();
}

Status TypeDdl::Apply(const RenameEnumLabel& action) {
  if (action.new_name.size() > kNameBytesMax) return InvalidLabel(action.new_name);
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kEnum));
  const auto renamed = FindLabel(type->labels, action.old_name);
  if (renamed == type->labels.end()) return NoLabel(action.old_name);
  if (FindLabel(type->labels, action.new_name) != type->labels.end())
    return AlreadyExists("enum label \"" + action.new_name + "\"");
  renamed->name = action.new_name;
  return OkStatus();
}

}  // namespace orrery::sql
