#include "orrery/sql/catalog/object_names.h"

#include <algorithm>
#include <array>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/search_configurations.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/catalog/unlocked_lookup.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/version_22.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr std::string_view kBlanks = " \t\n\r\f\v";

std::string_view Trim(std::string_view text) {
  const size_t begin = text.find_first_not_of(kBlanks);
  if (begin == std::string_view::npos) return {};
  return text.substr(begin, text.find_last_not_of(kBlanks) - begin + 1);
}

// A lookup cannot be interrupted, and copies the name many times.
Status CheckLengthOfName(std::string_view text) {
  constexpr size_t kNameBytesMax = 1 << 20;
  return text.size() <= kNameBytesMax ? OkStatus()
                                      : Status(Code::kInvalidArgument, "42622", "name is longer than 1 MB");
}

Status InvalidName() { return {Code::kInvalidArgument, "42602", "invalid name syntax"}; }
Status Missing(std::string_view sqlstate, std::string_view kind, std::string_view name) {
  return {Code::kNotFound, sqlstate, std::string(kind) + " \"" + std::string(name) + "\" does not exist"};
}

// Takes one identifier off the front.
StatusOr<std::string> TakeIdentifier(std::string_view& rest) {
  std::string name;
  if (!rest.starts_with('"')) {
    const size_t end = std::min(rest.find_first_of(".\" \t\n\r\f\v"), rest.size());
    for (const char c : rest.substr(0, end)) name += c >= 'A' && c <= 'Z' ? char(c + 32) : c;
    rest.remove_prefix(end);
    if (name.empty()) return InvalidName();
    return name;
  }
  size_t at = 1;
  for (;; ++at) {
    if (at >= rest.size()) return InvalidName();
    if (rest[at] == '"') {
      if (at + 1 >= rest.size() || rest[at + 1] != '"') break;
      ++at;
    }
    name += rest[at];
  }
  rest.remove_prefix(at + 1);
  return name;
}

// name(type, type): the part before the bracket and the types in it, as they stand.
struct Signature {
  std::string_view name;
  std::vector<std::string_view> types;
};
StatusOr<Signature> SplitSignature(std::string_view text) {
  const auto syntax = [](std::string_view message) { return Status(Code::kInvalidArgument, "22P02", message); };
  text = Trim(text);
  size_t open = 0;
  for (bool quoted = false; open < text.size() && (quoted || text[open] != '('); ++open) quoted ^= text[open] == '"';
  if (open == text.size()) return syntax("expected a left parenthesis");
  if (!text.ends_with(')')) return syntax("expected a right parenthesis");
  Signature signature{Trim(text.substr(0, open)), {}};
  const std::string_view inside = Trim(text.substr(open + 1, text.size() - open - 2));
  int depth = 0;
  size_t begin = 0;
  for (size_t i = 0; i <= inside.size() && !inside.empty(); ++i) {
    if (i < inside.size()) {
      depth += inside[i] == '(' || inside[i] == '[';
      depth -= inside[i] == ')' || inside[i] == ']';
      if (inside[i] != ',' || depth > 0) continue;
    }
    const std::string_view type = Trim(inside.substr(begin, i - begin));
    if (type.empty()) return syntax("expected a type name");
    signature.types.push_back(type);
    begin = i + 1;
  }
  return signature;
}

std::string Arguments(std::span<const Oid> types) {
  std::string list;
  for (const Oid type : types) {
    if (!list.empty()) list += ",";
    list += type == 0 ? "NONE" : TypeName(type);
  }
  return "(" + list + ")";
}

}  // namespace

// A built-in type as it may be written, or one that somebody has made: public."Mood"[].
StatusOr<Oid> ObjectNames::FindTypeOid(std::string_view text) const {
  if (const TypeInfo* const type = FindTypeBySqlName(text)) return type->oid;
  std::string_view name = Trim(text);
  const bool is_array = name.ends_with("[]");
  if (is_array) name = Trim(name.substr(0, name.size() - 2));
  auto parts = SplitQualifiedName(name);
  if (catalog_ == nullptr || !parts.ok() || parts->size() > 2) return Missing("42704", "type", Trim(text));
  const std::string schema = parts->size() == 2 ? parts->front() : "";
  if (const ExtensionType* const brought = FindExtensionType(parts->back())) {
    const AccessPtr access = FindAccess();
    for (const ExtensionDescriptor& extension : access->descriptor().extensions) {
      const bool is_there = schema.empty() ? extension.database == catalog_->database()
                                           : extension.schema == catalog_->FindSchema(schema);
      if (extension.name == brought->extension && is_there) return is_array ? brought->array : brought->type;
    }
  }
  ASSIGN_OR_RETURN(Oid found, FindTypeNamed(context_, *catalog_, role_, schema, parts->back()));
  if (found == oid::kInvalid) {
    ASSIGN_OR_RETURN(const TableUse use, catalog_->FindTable(context_, schema, parts->back()));
    if (use.table && !use.table->is_sequence()) found = KnowRowType(*use.table);
  }
  const TypeInfo* const type = FindType(found);
  if (type == nullptr) return Missing("42704", "type", Trim(text));
  return is_array && type->element == oid::kInvalid ? type->array_oid : found;
}

StatusOr<std::vector<std::string>> SplitQualifiedName(std::string_view text) {
  RETURN_IF_ERROR(CheckLengthOfName(text));
  std::vector<std::string> names;
  std::string_view rest = Trim(text);
  while (true) {
    ASSIGN_OR_RETURN(std::string name, TakeIdentifier(rest));
    names.push_back(std::move(name));
    rest = Trim(rest);
    if (rest.empty()) return names;
    if (rest.front() != '.') return InvalidName();
    rest = Trim(rest.substr(1));
  }
}

// One to three names; `kind` is for the error.
StatusOr<ObjectNames::Qualified> ObjectNames::Split(std::string_view text, std::string_view kind) const {
  ASSIGN_OR_RETURN(std::vector<std::string> names, SplitQualifiedName(text));
  if (names.size() > 3) {
    return Status(Code::kInvalidArgument, "42601",
                  "improper " + std::string(kind) + " name (too many dotted names): " + std::string(Trim(text)));
  }
  if (names.size() == 3 && names[0] != database_) {
    const std::string shown = names[0] + "." + names[1] + "." + names[2];
    return Status(Code::kInvalidArgument, "0A000", "cross-database references are not implemented: \"" + shown + "\"");
  }
  Qualified found{names.size() > 1 ? names[names.size() - 2] : "", names.back()};
  const bool known = found.schema.empty() || catalog_ == nullptr || catalog_->FindSchema(found.schema);
  if (!known) return Missing("3F000", "schema", found.schema);
  return found;
}

StatusOr<Oid> ObjectNames::FindRelation(std::string_view text) const {
  ASSIGN_OR_RETURN(const Qualified name, Split(text, "relation"));
  if (catalog_ != nullptr) {
    ASSIGN_OR_RETURN(const TableUse use, FindUnlocked(context_, *catalog_, name.schema, name.name));
    if (use.table) return Oid(use.table->id().value());
    ASSIGN_OR_RETURN(const DescriptorId index, catalog_->FindIndex(context_, name.schema, name.name));
    if (index) return Oid(index.value());
    // A composite type is a relation too.
    const auto type = FindTypeNamed(context_, *catalog_, role_, name.schema, name.name);
    if (!type.ok() && type.status().sqlstate() != "3F000" && type.status().sqlstate() != "42501") return type.status();
    const AccessPtr access = FindAccess();
    const TypeDescriptor* const composite = type.ok() ? access->FindType(DescriptorId(*type)) : nullptr;
    if (composite != nullptr && composite->relation) return Oid(composite->relation.value());
  }
  return Missing("42P01", "relation", name.schema.empty() ? name.name : name.schema + "." + name.name);
}

StatusOr<Oid> ObjectNames::FindCollationOid(std::string_view text) const {
  ASSIGN_OR_RETURN(const Qualified name, Split(text, "qualified"));
  const Collation* const system = FindSystemCollation(name.name);
  if (system != nullptr && (name.schema.empty() || name.schema == "pg_catalog")) return system->oid;
  if (catalog_ != nullptr) {
    const AccessPtr access = FindAccess();
    const DescriptorId named = name.schema.empty() ? DescriptorId() : catalog_->FindSchema(name.schema);
    if (named && (SchemaPrivileges(*access, role_, named).held & privilege::kUsage) == 0)
      return PermissionDenied("schema", name.schema);
    for (const std::string& schema : name.schema.empty() ? catalog_->SearchPath() : std::vector{name.schema}) {
      for (const CollationDescriptor& one : access->descriptor().collations)
        if (one.name == name.name && one.schema == catalog_->FindSchema(schema)) return Oid(one.id.value());
    }
  }
  const std::string shown = name.schema.empty() ? name.name : name.schema + "." + name.name;
  return Status(Code::kNotFound, "42704", "collation \"" + shown + "\" for encoding \"UTF8\" does not exist");
}

std::optional<std::string> ObjectNames::NameOfCollation(Oid collation) const {
  if (const Collation* const system = collation < kFirstUserOid ? FindCollation(collation) : nullptr)
    return QuoteIdentifier(system->name);
  const AccessPtr access = FindAccess();
  for (const CollationDescriptor& one : access->descriptor().collations) {
    if (one.id.value() != collation) continue;
    const std::string name = QuoteIdentifier(one.name);
    const StatusOr<Oid> visible = FindCollationOid(name);
    const SchemaDescriptor* const schema = access->FindSchema(one.schema);
    return (visible.ok() && *visible == collation) || schema == nullptr ? name
                                                                        : QuoteIdentifier(schema->name) + "." + name;
  }
  return std::nullopt;
}

// In the order of the search path.
static std::vector<RoutinePtr> UserFunctionsNamed(const Access& access, const CatalogReader* catalog,
                                                  const std::string& schema, const std::string& name) {
  std::vector<RoutinePtr> out;
  if (catalog == nullptr || !access.descriptor().routines) return out;
  for (const std::string& candidate : schema.empty() ? catalog->SearchPath() : std::vector{schema}) {
    for (const RoutinePtr& routine : access.descriptor().routines->Named(name)) {
      if (routine->is_callable() && routine->schema == catalog->FindSchema(candidate) &&
          std::ranges::count(out, routine->InputTypes(), &RoutineDescriptor::InputTypes) == 0)
        out.push_back(routine);
    }
  }
  return out;
}

StatusOr<Oid> ObjectNames::FindFunction(std::string_view text) const {
  ASSIGN_OR_RETURN(const Qualified name, Split(text, "qualified"));
  const std::vector<RoutinePtr> defined = UserFunctionsNamed(*FindAccess(), catalog_, name.schema, name.name);
  std::span<const Function* const> overloads;
  if (name.schema.empty() || name.schema == "pg_catalog") overloads = functions_.Overloads(name.name);
  const auto is_later = [](const Function* function) { return IsLaterFunction(*function); };
  if (std::ranges::all_of(overloads, is_later) && defined.size() == 1) return defined[0]->id;
  if (overloads.empty() && defined.empty()) {
    const auto is_it = [&](const SupportFunction& support) { return support.name == name.name; };
    const std::span<const SupportFunction> all = SupportFunctions();
    const auto found = std::ranges::find_if(all, is_it);
    if (found == all.end()) return Missing("42883", "function", Trim(text));
    if (std::ranges::count_if(all, is_it) == 1) return found->oid;
  }
  if (overloads.size() + defined.size() != 1) {
    return Status(Code::kInvalidArgument, "42725", "more than one function named \"" + std::string(Trim(text)) + "\"");
  }
  return overloads[0]->oid;
}

StatusOr<Oid> ObjectNames::FindProcedure(std::string_view text) const {
  ASSIGN_OR_RETURN(const Signature signature, SplitSignature(text));
  ASSIGN_OR_RETURN(const Qualified name, Split(signature.name, "qualified"));
  std::vector<Oid> types;
  for (const std::string_view type : signature.types) {
    ASSIGN_OR_RETURN(types.emplace_back(), FindTypeOid(type));
  }
  const std::vector<RoutinePtr> defined = UserFunctionsNamed(*FindAccess(), catalog_, name.schema, name.name);
  const auto own = std::ranges::find(defined, types, &RoutineDescriptor::InputTypes);
  if (name.schema.empty() || name.schema == "pg_catalog") {
    for (const Function* const function : functions_.Overloads(name.name)) {
      const bool yields = IsLaterFunction(*function) && own != defined.end();
      if (function->arguments == types && !yields) return function->oid;
    }
    std::string numbers;
    for (const Oid type : types) numbers += (numbers.empty() ? "" : " ") + std::to_string(type);
    for (const SupportFunction& support : SupportFunctions())
      if (support.name == name.name && support.arguments == numbers) return support.oid;
  }
  if (own != defined.end()) return (*own)->id;
  return Missing("42883", "function", Trim(text));
}

// Operators have no quotes: what stands before a dot is the schema.
StatusOr<std::string> ObjectNames::OperatorName(std::string_view text) const {
  text = Trim(text);
  const size_t dot = text.find('.');
  if (dot == std::string_view::npos) return std::string(text);
  ASSIGN_OR_RETURN(const std::vector<std::string> schema, SplitQualifiedName(text.substr(0, dot)));
  if (catalog_ != nullptr && !catalog_->FindSchema(schema[0])) return Missing("3F000", "schema", schema[0]);
  return schema[0] == "pg_catalog" ? std::string(Trim(text.substr(dot + 1))) : std::string();
}

StatusOr<Oid> ObjectNames::FindOperator(std::string_view text) const {
  ASSIGN_OR_RETURN(const std::string name, OperatorName(text));
  const auto overloads = functions_.OperatorOverloads(name);
  if (overloads.size() == 1) return overloads[0]->oid;
  const std::string shown(Trim(text));
  if (overloads.empty()) return Status(Code::kNotFound, "42883", "operator does not exist: " + shown);
  return Status(Code::kInvalidArgument, "42725", "more than one operator named " + shown);
}

StatusOr<Oid> ObjectNames::FindExactOperator(std::string_view text) const {
  ASSIGN_OR_RETURN(const Signature signature, SplitSignature(text));
  ASSIGN_OR_RETURN(const std::string name, OperatorName(signature.name));
  if (signature.types.size() == 1) {
    return Status(Code::kInvalidArgument, "42P02", "missing argument")
        .WithHint("Use NONE to denote the missing argument of a unary operator.");
  }
  if (signature.types.size() != 2) {
    return Status(Code::kInvalidArgument, "54023", "too many arguments")
        .WithHint("Provide two argument types for operator.");
  }
  Oid types[2] = {0, 0};
  for (size_t i = 0; i < 2; ++i) {
    const std::string_view type = signature.types[i];
    if (type == "none" || type == "NONE") continue;
    ASSIGN_OR_RETURN(types[i], FindTypeOid(type));
  }
  if (const Operator* const found = functions_.ExactOperator(name, types[0], types[1])) return found->oid;
  return Status(Code::kNotFound, "42883", "operator does not exist: " + std::string(Trim(text)));
}

AccessPtr ObjectNames::FindAccess() const {
  if (catalog_ == nullptr) return InitialAccess();
  auto found = catalog_->FindAccess(context_);
  if (!found.ok()) failure_ = found.status();
  return found.ok() ? std::move(*found) : InitialAccess();
}

StatusOr<Oid> ObjectNames::Find(Oid reg_type, std::string_view text) const {
  RETURN_IF_ERROR(CheckLengthOfName(text));
  switch (reg_type) {
    case oid::kRegclass: return FindRelation(text);
    case oid::kRegcollation: return FindCollationOid(text);
    case oid::kRegproc: return FindFunction(text);
    case oid::kRegprocedure: return FindProcedure(text);
    case oid::kRegoper: return FindOperator(text);
    case oid::kRegoperator: return FindExactOperator(text);
    case oid::kRegtype: return FindTypeOid(text);
    default: break;
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, SplitQualifiedName(text));
  if (names.size() > 1) return InvalidName();
  if (reg_type == oid::kRegrole) {
    if (text == "-") return Oid(0);
    const AccessPtr access = FindAccess();
    const RoleDescriptor* const role = access->Find(names[0]);
    if (role == nullptr) return Missing("42704", "role", names[0]);
    return Oid(role->id);
  }
  const DescriptorId schema = catalog_ == nullptr ? DescriptorId() : catalog_->FindSchema(names[0]);
  if (schema) return Oid(schema.value());
  return Missing("3F000", "schema", names[0]);
}

// "public." of a type that an extension has brought, where the search path does not find it.
static std::string SchemaBefore(Oid type, const Access& access, const CatalogReader& catalog) {
  for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
    if (ExtensionOfType(type) != extension.name || extension.database != catalog.database()) continue;
    const SchemaDescriptor* const schema = access.FindSchema(extension.schema);
    const std::vector<std::string> path = catalog.SearchPath();
    const bool is_found = schema == nullptr || std::ranges::find(path, schema->name) != path.end();
    return is_found ? "" : QuoteIdentifier(schema->name) + ".";
  }
  return "";
}

std::optional<std::string> ObjectNames::NameOf(Oid reg_type, Oid object) const {
  if (IsSearchObjectType(reg_type) && catalog_ != nullptr)
    return SearchNames(*FindAccess(), catalog_->database(), catalog_->SearchPath()).NameOf(reg_type, object);
  if (reg_type == oid::kRegcollation) return NameOfCollation(object);
  if (reg_type == oid::kRegtype && FindType(object)) {
    if (catalog_ == nullptr) return std::string(TypeName(object));
    return SchemaBefore(object, *FindAccess(), *catalog_) + TypeNameOnPath(object, catalog_->SearchPath());
  }
  if (reg_type == oid::kRegrole) {
    const AccessPtr access = FindAccess();
    const RoleDescriptor* const role = access->Find(object);
    return role != nullptr ? std::optional(QuoteIdentifier(role->name)) : std::nullopt;
  }
  if (reg_type == oid::kRegnamespace && catalog_ != nullptr) {
    const AccessPtr access = FindAccess();
    const SchemaDescriptor* const schema = access->FindSchema(DescriptorId(object));
    const bool is_here = schema != nullptr && (!schema->database || schema->database == catalog_->database());
    if (is_here) return QuoteIdentifier(schema->name);
  }
  const bool has_arguments = reg_type == oid::kRegprocedure || reg_type == oid::kRegoperator;
  if (object >= kFirstUserOid && catalog_ != nullptr &&
      (has_arguments || reg_type == oid::kRegproc || reg_type == oid::kRegoper)) {
    const AccessPtr access = FindAccess();
    const RoutinePtr routine = FindRoutine(*access, object);
    if (!routine || routine->kind > RoutineKind::kOperator) return std::nullopt;
    const bool is_overloaded =
        UserFunctionsNamed(*access, catalog_, "", routine->name).size() + functions_.Overloads(routine->name).size() >
        1;
    const RoutineText text(*access,
                           has_arguments || !is_overloaded ? catalog_->SearchPath() : std::vector<std::string>(),
                           nullptr, &functions_);
    return has_arguments ? text.Signature(*routine) : text.Name(*routine);
  }
  if (reg_type == oid::kRegproc || reg_type == oid::kRegprocedure) {
    const Function* const function = functions_.FindFunction(object);
    const SupportFunction* const support = function ? nullptr : FindSupportFunction(object);
    if (support != nullptr)
      return std::string(support->name) + (reg_type == oid::kRegproc ? "" : Arguments(ArgumentsOf(*support)));
    if (function == nullptr) return std::nullopt;
    const std::string name = QuoteIdentifier(function->name);
    if (reg_type == oid::kRegprocedure) return name + Arguments(function->arguments);
    return functions_.Overloads(function->name).size() > 1 ? "pg_catalog." + name : name;
  }
  if (reg_type == oid::kRegoper || reg_type == oid::kRegoperator) {
    const Operator* const op = functions_.FindOperator(object);
    if (op == nullptr) return std::nullopt;
    const std::string name(op->name);
    if (reg_type == oid::kRegoperator) return name + Arguments(std::array{op->left, op->right});
    return functions_.OperatorOverloads(name).size() > 1 ? "pg_catalog." + name : name;
  }
  return std::nullopt;
}

}  // namespace orrery::sql
