// Changes of types that users make: what all of them have, and enums.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/ddl/enum_numbers.h"
#include "sql/catalog/ddl/type_changes.h"
#include "sql/catalog/records.h"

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
  }
  return "";
}

}  // namespace

Status CatalogTxnImpl::Run(const runtime::Context& context, const TypeCommandPtr& command, DdlResult& result) {
  RETURN_IF_ERROR(CheckHasNames());
  ASSIGN_OR_RETURN(AccessPtr access, FindAccessForChange(context));
  return TypeChanges(*this, context, std::move(access), *command, result).Run();
}

Status CatalogTxnImpl::TypeChanges::Run() {
  RETURN_IF_ERROR(std::visit([&](const auto& action) { return Apply(action); }, command_.statement->action));
  if (!changes_) return OkStatus();
  for (size_t i = 0; i < types_.size() && !txn_.catalog_.has_definition_ids(); ++i)
    for (std::string* const sql : DefinitionsOf(types_[i])) *sql = WithAttributeNames(*sql);
  return txn_.PublishAccess(context_, *access_, access_->descriptor(), access_->roles(), std::move(types_));
}

// What a transaction has made only itself can name; what it has changed others go on to use as it was.
void CatalogTxnBase::KnowOwnTypes(const Access& before, const Access& after) {
  for (const TypeDescriptor& type : after.types()) {
    const TypeDescriptor* const old = before.FindType(type.id);
    if (old != nullptr && old->version == type.version) continue;
    if (old == nullptr) own_types_.push_back(type.id);
    if (std::find(own_types_.begin(), own_types_.end(), type.id) == own_types_.end()) {
      if (const UserType* const known = FindUserType(Oid(type.id.value()))) known->is_changing.store(true);
      continue;
    }
    const SchemaDescriptor* const schema = after.FindSchema(type.schema);  // which may be as new
    const std::shared_ptr<UserType> own =
        MakeUserType(type, schema != nullptr ? schema->name : SchemaNameOf(type.schema));
    own->is_own = true;
    RegisterUserType(own);
  }
}

Status CatalogTxnImpl::HoldTypes(const runtime::Context& context, const TableDescriptor* before,
                                 const TableDescriptor& after) {
  std::vector<DescriptorId> types;
  for (const ColumnDescriptor& column : after.columns) {
    const UserType* const made = FindUserType(column.type);
    if (made == nullptr) continue;
    const auto is_it = [&](const ColumnDescriptor& old) { return old.type == column.type; };
    if (before != nullptr && std::any_of(before->columns.begin(), before->columns.end(), is_it)) continue;
    const DescriptorId id(made->info.oid);
    if (std::find(own_types_.begin(), own_types_.end(), id) != own_types_.end()) continue;
    if (std::find(types.begin(), types.end(), id) == types.end()) types.push_back(id);
  }
  if (types.empty()) return OkStatus();
  kv::Batch hold;
  for (const DescriptorId id : types) hold.Get(TypeKey(id), kv::LockStrength::kShared, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(WaitForLocks(context, [&](const runtime::Context& limited) { return txn_->Run(limited, hold); }));
  for (size_t i = 0; i < types.size(); ++i) {
    if (std::get<kv::GetResponse>(hold.responses[i]).value) continue;
    return {Code::kNotFound, "42704", "type \"" + std::string(TypeName(Oid(types[i].value()))) + "\" does not exist"};
  }
  return OkStatus();
}

// ---- names

bool CatalogTxnImpl::TypeChanges::IsTaken(DescriptorId schema, std::string_view name) const {
  return std::any_of(types_.begin(), types_.end(), [&](const TypeDescriptor& type) {
    return type.schema == schema && (type.name == name || type.array_name == name);
  });
}

std::string CatalogTxnImpl::TypeChanges::ArrayNameFor(DescriptorId schema, const std::string& name) const {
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

Status CatalogTxnImpl::TypeChanges::CheckName(DescriptorId schema, const std::string& name) {
  for (TypeDescriptor& type : types_) {
    if (type.schema != schema) continue;
    if (type.name == name) return AlreadyExists("type \"" + name + "\"");
    if (type.array_name != name) continue;
    type.array_name = ArrayNameFor(schema, name);
    ++type.version;
  }
  ASSIGN_OR_RETURN(const NamespaceRecord relation, txn_.FindRelation(context_, txn_.SchemaNameOf(schema), name));
  return relation.id && !relation.table ? AlreadyExists("type \"" + name + "\"") : OkStatus();
}

std::string CatalogTxnImpl::TypeChanges::NameOf(const TypeDescriptor& type) const {
  const std::string schema = txn_.SchemaNameOf(type.schema);
  return (schema == "public" ? "" : QuoteIdentifier(schema) + ".") + QuoteIdentifier(type.name);
}

TypeDescriptor* CatalogTxnImpl::TypeChanges::FindById(Oid oid) {
  const auto it =
      std::find_if(types_.begin(), types_.end(), [&](const TypeDescriptor& type) { return type.id.value() == oid; });
  return it == types_.end() ? nullptr : &*it;
}

StatusOr<TypeDescriptor*> CatalogTxnImpl::TypeChanges::Find(const ParsedTypeName& name, std::string_view wanted) {
  const std::string& last = name.names.back();
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  const auto is_not = [&](std::string_view what) {
    return Status(Code::kInvalidArgument, "42809", std::string(what) + " is not " + std::string(wanted));
  };
  const TypeInfo* const built_in = schema.empty() || schema == "pg_catalog" ? FindTypeByName(last) : nullptr;
  if (built_in != nullptr && !wanted.empty()) return is_not(built_in->sql_name);
  ASSIGN_OR_RETURN(const Oid oid, FindTypeNamed(context_, txn_, txn_.role_, schema, last));
  if (TypeDescriptor* const found = FindById(oid)) return found;
  if (oid != oid::kInvalid && !wanted.empty()) return is_not(TypeName(oid));
  if (wanted.empty()) return static_cast<TypeDescriptor*>(nullptr);
  ASSIGN_OR_RETURN(const TableUse use, txn_.FindTable(context_, schema, last));
  if (use.table) return is_not(QuoteIdentifier(last));
  return static_cast<TypeDescriptor*>(nullptr);
}

StatusOr<TypeDescriptor*> CatalogTxnImpl::TypeChanges::Target() {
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

StatusOr<TypeDescriptor*> CatalogTxnImpl::TypeChanges::TargetOf(UserTypeKind kind) {
  RETURN_IF_ERROR(Find(command_.statement->type, KindInWords(kind)).status());
  ASSIGN_OR_RETURN(TypeDescriptor* const found, Target());
  if (found->kind == kind) return found;
  return Status(Code::kInvalidArgument, "42809", NameOf(*found) + " is not " + std::string(KindInWords(kind)));
}

Status CatalogTxnImpl::TypeChanges::CheckOwner(const TypeDescriptor& type) const {
  const RoleId owner = type.owner == 0 ? kRoleOid : type.owner;
  return IsOwner(*access_, txn_.role_, owner) ? OkStatus() : NotOwner("type", NameOf(type));
}

// ---- all kinds

Status CatalogTxnImpl::TypeChanges::Create() {
  const ParsedTypeName& name = command_.statement->type;
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  ASSIGN_OR_RETURN(const std::string chosen, txn_.SchemaForCreation(context_, schema));
  if (txn_.IsTemporary(chosen)) return UnsupportedError("types in temporary schemas");
  TypeDescriptor type = command_.made;
  type.schema = txn_.FindSchema(chosen);
  type.name = name.names.back();
  RETURN_IF_ERROR(CheckName(type.schema, type.name));
  constexpr uint64_t kOidsOfType = 3;  // its own, its array type's, and its row in pg_class
  const uint64_t parts = type.labels.size() + type.checks.size();
  ASSIGN_OR_RETURN(type.id, txn_.NewId(context_, kOidsOfType + parts));
  type.array = DescriptorId(type.id.value() + 1);
  if (type.kind == UserTypeKind::kComposite) type.relation = DescriptorId(type.id.value() + 2);
  uint64_t next = type.id.value() + kOidsOfType;
  for (EnumLabel& label : type.labels) label.oid = uint32_t(next++);
  for (DomainCheck& check : type.checks) check.oid = uint32_t(next++);
  type.array_name = ArrayNameFor(type.schema, type.name);
  type.owner = txn_.role_ == kRoleOid ? 0 : txn_.role_;
  if (type.kind == UserTypeKind::kDomain) RETURN_IF_ERROR(txn_.CheckMayUseType(context_, type.base));
  for (const TypeAttribute& attribute : type.attributes)
    RETURN_IF_ERROR(txn_.CheckMayUseType(context_, attribute.type));
  ASSIGN_OR_RETURN(type.grants, CatalogTxnBase::FirstGrants(*access_, txn_.role_, ObjectKind::kType, type.schema));
  types_.push_back(std::move(type));
  changes_ = true;
  return OkStatus();
}

Status CatalogTxnImpl::TypeChanges::Apply(const RenameInType& action) {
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
    for (DomainCheck& check : type->checks) {
      if (check.name != action.old_name) continue;
      check.name = action.new_name;
      return OkStatus();
    }
    return {Code::kNotFound, "42704",
            "constraint \"" + action.old_name + "\" for domain " + NameOf(*type) + " does not exist"};
  }
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kComposite));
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

Status CatalogTxnImpl::TypeChanges::Apply(const ChangeTypeOwner& action) {
  ASSIGN_OR_RETURN(TypeDescriptor* const type, Target());
  RoleId owner = txn_.role_;
  if (action.owner.kind == ParsedRoleName::Kind::kNamed) {
    const RoleDescriptor* const role = access_->Find(action.owner.name);
    if (role == nullptr) return {Code::kNotFound, "42704", "role \"" + action.owner.name + "\" does not exist"};
    owner = role->id;
  }
  if (!access_->IsMember(txn_.role_, owner))
    return {Code::kPermissionDenied, "42501", "must be member of role \"" + access_->NameOf(owner) + "\""};
  type->owner = owner == kRoleOid ? 0 : owner;
  return OkStatus();
}

Status CatalogTxnImpl::TypeChanges::Apply(const ChangeTypeSchema& action) {
  ASSIGN_OR_RETURN(TypeDescriptor* const type, Target());
  const Oid oid = Oid(type->id.value());
  ASSIGN_OR_RETURN(const std::string schema, txn_.SchemaForCreation(context_, action.schema));
  if (txn_.IsTemporary(schema)) return UnsupportedError("types in temporary schemas");
  const DescriptorId target = txn_.FindSchema(schema);
  if (type->schema == target) return OkStatus();
  RETURN_IF_ERROR(CheckName(target, type->name));
  TypeDescriptor& moved = *FindById(oid);
  moved.array_name = ArrayNameFor(target, moved.name);
  moved.schema = target;
  return OkStatus();
}

// ---- enums

Status CatalogTxnImpl::TypeChanges::Apply(const CreateEnum& action) {
  for (const std::string& label : action.labels)
    if (label.size() > kNameBytesMax) return InvalidLabel(label);
  RETURN_IF_ERROR(Create());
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

Status CatalogTxnImpl::TypeChanges::Apply(const AddEnumLabel& action) {
  if (action.label.size() > kNameBytesMax) return InvalidLabel(action.label);
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kEnum));
  std::vector<EnumLabel>& labels = type->labels;
  if (FindLabel(labels, action.label) != labels.end()) {
    const Status status = AlreadyExists("enum label \"" + action.label + "\"");
    if (!action.if_not_exists) return status;
    result_.notices.push_back(Skipping("42710", std::string(status.message())));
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
  EnumLabel added{.oid = 0, .order = *number, .name = action.label, .is_new = true};
  ASSIGN_OR_RETURN(const DescriptorId oid, txn_.NewId(context_, 1));
  added.oid = uint32_t(oid.value());
  labels.insert(place, std::move(added));
  return OkStatus();
}

Status CatalogTxnImpl::TypeChanges::Apply(const RenameEnumLabel& action) {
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
