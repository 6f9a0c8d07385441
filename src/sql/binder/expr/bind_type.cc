// Types that users make: their names, what domains ask of values, fields of composite types.
#include <algorithm>
#include <charconv>
#include <functional>
#include <optional>

#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/text_io.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

namespace {

const UserType* FindDomain(Oid oid) {
  const UserType* const made = FindUserType(oid);
  return made != nullptr && made->info.oid == oid && made->info.kind == 'd' ? made : nullptr;
}

const UserType* FindComposite(Oid oid) {
  const Oid base = BaseTypeOf(oid);
  const UserType* const made = FindUserType(base);
  return made != nullptr && made->info.oid == base && made->info.kind == 'c' ? made : nullptr;
}

}  // namespace

// 0: no type that anybody has made.
StatusOr<Oid> ExpressionBinder::MadeType(const ParsedTypeName& name) {
  const std::string& last = name.names.back();
  const std::string schema = name.names.size() > 1 ? name.names[name.names.size() - 2] : "";
  if (schema == "pg_catalog") return Oid{oid::kInvalid};
  names_types_ = true;
  if (schema != kTypesByOid) {
    if (!schema.empty()) policies_.made_for = options_.role;  // another role may lack USAGE on the schema
    ASSIGN_OR_RETURN(const AccessPtr access, options_.catalog.FindAccess(context_));
    // Schema changes are bound for no role, but the names in them are the current user's. Those in stored queries
    // were checked when they were written.
    const bool is_stored = !views_.empty() || !policies_.guarded.empty();
    const SessionInfo* const session = is_stored ? nullptr : options_.format.session;
    const RoleDescriptor* const user = session != nullptr ? access->Find(session->current_user()) : nullptr;
    auto found = FindTypeNamed(context_, options_.catalog, user != nullptr ? user->id : kRoleOid, schema, last);
    return found.ok() ? found : At(found.status(), name.position);
  }
  Oid oid = oid::kInvalid;
  const char* const end = last.data() + last.size();
  if (std::from_chars(last.data(), end, oid).ptr != end || oid < kFirstUserOid) return Oid{oid::kInvalid};
  if (FindType(oid) == nullptr)
    RETURN_IF_ERROR(options_.catalog.FindAccess(context_).status());  // which makes it known
  return FindType(oid) == nullptr ? Oid{oid::kInvalid} : oid;
}

// A constant of a stored expression has the numbers of labels.
std::optional<Datum> ExpressionBinder::StoredLabels(const ParsedExpr& cast, Type type) const {
  const std::vector<std::string>& names = cast.type.names;
  if (names.size() != 2 || names[0] != kTypesByOid || cast.args[0]->kind != P::Kind::kString) return std::nullopt;
  if (HoldsComposite(type.oid)) {
    auto row = ParseStoredRow(type.oid, cast.args[0]->text, options_.format);
    return row.ok() ? std::optional(std::move(*row)) : std::nullopt;
  }
  const Oid element = ElementTypeOf(type.oid);
  if (FindEnum(element == oid::kInvalid ? type.oid : element) == nullptr) return std::nullopt;
  const Oid number = element == oid::kInvalid ? oid::kInt8 : ArrayTypeOf(oid::kInt8);
  auto value = ParseText({number, -1}, cast.args[0]->text, options_.format);
  if (!value.ok()) return std::nullopt;
  if (element == oid::kInvalid) return std::move(*value);
  Array array = Array::Unpack(*value);
  array.element = element;
  return array.Pack();
}

// ---- domains

StatusOr<std::shared_ptr<const DomainRules>> ExpressionBinder::RulesOf(Oid domain) {
  if (const auto known = domains_.find(domain); known != domains_.end()) return known->second;
  const UserType* const made = FindDomain(domain);
  ASSIGN_OR_RETURN(const AccessPtr access, options_.catalog.FindAccess(context_));
  bool not_null = false;
  std::vector<BoundDomain::Condition> conditions;
  for (Oid level = domain; made != nullptr && level >= kFirstUserOid;) {
    const TypeDescriptor* const descriptor = access->FindType(DescriptorId(level));
    if (descriptor == nullptr || descriptor->kind != UserTypeKind::kDomain) break;
    not_null = not_null || descriptor->not_null;
    std::vector<BoundDomain::Condition> own;
    for (const DomainCheck& check : descriptor->checks) {
      ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(check.sql));
      StatementBinder inner(options_, context_, "", {}, 0);
      ASSIGN_OR_RETURN(ExprPtr condition, inner.DomainCondition(*parsed, {descriptor->base, descriptor->base_typmod}));
      own.push_back({check.name, std::move(condition)});
    }
    std::sort(own.begin(), own.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
    conditions.insert(conditions.begin(), own.begin(), own.end());  // those of the domains below come first
    level = descriptor->base;
  }
  std::shared_ptr<const DomainRules> rules;
  const std::string name = TypeNameOnPath(domain, options_.catalog.SearchPath());
  if (not_null || !conditions.empty())
    rules = std::make_shared<BoundDomain>(made->schema, made->name, name, not_null, std::move(conditions));
  return domains_.emplace(domain, std::move(rules)).first->second;
}

StatusOr<ExprPtr> ExpressionBinder::DomainCondition(const P& expr, Type base) {
  Scope scope;
  scope.clause = "check constraints";
  const ColumnId value = NewColumn();
  scope.columns.push_back({.table = "", .name = "value", .id = value, .type = base});
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(expr, scope));
  ASSIGN_OR_RETURN(const ExprPtr condition, CoerceBool(bound, "CHECK"));
  if (HasSubquery(*condition)) return Error("0A000", "cannot use subquery in check constraint", expr.position);
  const std::function<ExprPtr(const ExprPtr&)> with_value = [&](const ExprPtr& e) -> ExprPtr {
    if (e->kind != Expr::Kind::kColumn) return MapChildren(e, with_value);
    auto out = New(Expr::Kind::kFunction, e->type, e->position);
    out->function = &CheckedValue();
    out->name = "VALUE";
    return out;
  };
  return with_value(condition);
}

StatusOr<ExprPtr> ExpressionBinder::CoerceToDomain(const ExprPtr& expr, Oid domain, CastContext context) {
  const UserType* const made = FindDomain(domain);
  ASSIGN_OR_RETURN(const ExprPtr value, Coerce(expr, made->base, context));
  CastPath path{.source = made->base.oid, .target = {made->base.oid, -1}, .domain_type = domain, .context = context};
  ASSIGN_OR_RETURN(path.domain, RulesOf(domain));
  return CastExpr(value, std::move(path));
}

// What domains inside a value ask, as a cast of the type to itself; null if they ask nothing.
StatusOr<std::shared_ptr<const CastPath>> ExpressionBinder::RulesWithin(Oid type) {
  RETURN_IF_ERROR(stack_.Check());
  auto path = std::make_shared<CastPath>(CastPath{.source = type, .target = {type, -1}});
  if (type < kFirstUserOid) return std::shared_ptr<const CastPath>();
  if (FindDomain(type) != nullptr) {
    path->source = BaseTypeOf(type);
    path->target = {path->source, -1};
    ASSIGN_OR_RETURN(const auto within, RulesWithin(path->source));
    if (within) *path = *within;
    path->domain_type = type;
    ASSIGN_OR_RETURN(path->domain, RulesOf(type));
    return path->domain || within ? path : std::shared_ptr<const CastPath>();
  }
  if (const Oid element = ElementTypeOf(type); element != oid::kInvalid) {
    path->method = CastPath::Method::kArray;
    ASSIGN_OR_RETURN(path->element, RulesWithin(element));
    return path->element ? path : std::shared_ptr<const CastPath>();
  }
  const UserType* const composite = FindComposite(type);
  if (composite == nullptr) return std::shared_ptr<const CastPath>();
  path->method = CastPath::Method::kRecord;
  bool asks = false;
  for (const UserType::Field& field : composite->fields) {
    std::shared_ptr<const CastPath> inner;
    if (!field.dropped) {
      ASSIGN_OR_RETURN(inner, RulesWithin(field.type.oid));
    }
    asks = asks || inner;
    if (!inner) inner = std::make_shared<CastPath>(CastPath{.source = field.type.oid, .target = {field.type.oid, -1}});
    path->fields.push_back(std::move(inner));
  }
  return asks ? path : std::shared_ptr<const CastPath>();
}

StatusOr<ExprPtr> ExpressionBinder::Ruled(ExprPtr expr) {
  if (expr->type.oid < kFirstUserOid) return expr;
  names_types_ = true;
  ASSIGN_OR_RETURN(const auto rules, RulesWithin(expr->type.oid));
  return rules ? CastExpr(std::move(expr), *rules) : expr;
}

// Of elements and fields that become a domain's.
Status ExpressionBinder::AddRules(CastPath& path) {
  if (path.domain_type != 0 && !path.domain) {
    ASSIGN_OR_RETURN(path.domain, RulesOf(path.domain_type));
  }
  if (path.method == CastPath::Method::kText) {  // input functions do not check domains
    ASSIGN_OR_RETURN(path.element, RulesWithin(path.target.oid));
    return OkStatus();
  }
  if (!path.element) return OkStatus();
  auto element = std::make_shared<CastPath>(*path.element);
  RETURN_IF_ERROR(AddRules(*element));
  path.element = std::move(element);
  return OkStatus();
}

// What a column without a DEFAULT of its own has: its domain's, or NULL, which the domain may refuse.
StatusOr<ExprPtr> ExpressionBinder::DomainDefault(const ColumnDescriptor& column) {
  const ExprPtr null = MakeConstant({oid::kUnknown}, Datum());
  if (FindDomain(column.type) == nullptr) return MakeConstant(column.full_type(), Datum());
  ASSIGN_OR_RETURN(const AccessPtr access, options_.catalog.FindAccess(context_));
  const TypeDescriptor* const descriptor = access->FindType(DescriptorId(column.type));
  if (descriptor == nullptr || !descriptor->default_sql)
    return CoerceToDomain(null, column.type, CastContext::kAssignment);
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(*descriptor->default_sql));
  Scope nothing;
  nothing.clause = "DEFAULT expressions";
  ASSIGN_OR_RETURN(const ExprPtr expr, Bind(*parsed, nothing));
  return Assign(expr, column, -1);
}

// ---- composite types

StatusOr<ExprPtr> ExpressionBinder::FieldOfType(const ExprPtr& row, const std::string& name, int position) {
  names_types_ = true;
  const UserType* type = FindComposite(row->type.oid);
  const bool may_differ = type != nullptr && type->is_changing.load() && options_.format.session != nullptr;
  const UserTypePtr own = may_differ ? options_.format.session->TypeAsChanged(type->info.oid) : nullptr;
  if (own) type = own.get();
  const std::optional<PartId> id = ParsePartName(name);
  for (size_t i = 0; type != nullptr && i < type->fields.size(); ++i) {
    const bool is_it = id && id->object == type->info.oid ? id->number == i + 1 : type->fields[i].name == name;
    if (type->fields[i].dropped || !is_it) continue;
    auto out = New(Expr::Kind::kFunction, type->fields[i].type, position);
    out->function = &RecordField();
    out->args = {row, MakeConstant({oid::kInt4}, Datum::Int(int64_t(i)))};
    return ExprPtr(std::move(out));
  }
  return Error("42703", "column \"" + name + "\" not found in data type " + std::string(TypeName(row->type.oid)),
               position);
}

// The arguments are the attributes by position, dropped ones included. Attributes that were added since are NULL.
StatusOr<ExprPtr> ExpressionBinder::StoredRow(const P& call, const Scope& scope) {
  ASSIGN_OR_RETURN(const Oid oid, MadeType({.names = call.names, .position = call.position}));
  const UserType* const type = FindComposite(oid);
  if (type == nullptr || call.args.size() > type->fields.size() || call.over) return Function(call, scope);
  auto out = New(Expr::Kind::kFunction, {type->info.oid, -1}, call.position);
  out->function = &RecordConstructor();
  for (size_t i = 0; i < type->fields.size(); ++i) {
    const UserType::Field& field = type->fields[i];
    ExprPtr value = MakeConstant({field.type.oid, -1}, Datum());
    if (i < call.args.size() && !field.dropped) {
      ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*call.args[i], scope));
      ASSIGN_OR_RETURN(value, Coerce(bound, field.type, CastContext::kExplicit));
    }
    out->args.push_back(std::move(value));
  }
  return Fold(std::move(out));
}

// Of a row that is made here the field is what it is made of.
ExprPtr ExpressionBinder::FieldOfRecord(const ExprPtr& row, size_t number, Type type, int position) {
  if (row->function == &RecordConstructor()) return row->args[number];
  if (row->function == &WholeRow()) return row->args[number + 1];  // NULL as well where there is no row
  auto field = New(Expr::Kind::kFunction, type, position);
  field->function = &RecordField();
  field->args = {row, MakeConstant({oid::kInt4}, Datum::Int(int64_t(number)))};
  return Fold(std::move(field));
}

StatusOr<std::vector<ExprPtr>> ExpressionBinder::FieldsOfValue(const P& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr row, Bind(expr, scope));
  const UserType* const type = FindComposite(row->type.oid);
  const std::vector<RowColumn> columns = ColumnsOfRow(*row);
  if (RepresentedAs(row->type.oid) != oid::kRecord)
    return Error("42809", "type " + std::string(TypeName(row->type.oid)) + " is not composite", -1);
  if (type == nullptr && columns.empty()) return At(UnsupportedError("expansion of composite values"), expr.position);
  if (notes_ && type == nullptr) return At(UnsupportedError("(…).* of a record in a view"), expr.position);
  std::vector<ExprPtr> out;
  for (size_t i = 0; i < columns.size() && type == nullptr; ++i) {
    const auto field = std::make_shared<Expr>(*FieldOfRecord(row, i, columns[i].type, expr.position));
    field->name = columns[i].name;
    out.push_back(field);
  }
  if (type == nullptr) return out;
  for (const UserType::Field& field : type->fields) {
    if (field.dropped) continue;
    ASSIGN_OR_RETURN(const ExprPtr value, FieldOfType(row, field.name, expr.position));
    const auto named = std::make_shared<Expr>(*value);
    named->name = field.name;
    out.push_back(named);
  }
  return out;
}

// ROW(…) where a composite type is wanted: its fields take the types of the attributes. Other expressions as they are.
// What does not fit is told at the cast, if there is one.
StatusOr<ExprPtr> ExpressionBinder::BindAs(const P& expr, const Scope& scope, Type target, CastContext context,
                                           int cast_position) {
  const UserType* const type = expr.kind == P::Kind::kRow ? FindComposite(target.oid) : nullptr;
  const bool has_star = std::any_of(expr.args.begin(), expr.args.end(),
                                    [](const ParsedExprPtr& arg) { return arg && arg->kind == P::Kind::kStar; });
  if (type == nullptr || has_star) return Bind(expr, scope);
  names_types_ = true;
  const auto mismatch = [&](const std::string& detail, int position) {
    return Error("42846", "cannot cast type record to " + std::string(TypeName(target.oid)),
                 cast_position < 0 ? position : cast_position)
        .WithDetail(detail);
  };
  auto out = New(Expr::Kind::kFunction, {type->info.oid, -1}, expr.position);
  out->function = &RecordConstructor();
  size_t next = 0;
  for (const UserType::Field& field : type->fields) {
    if (field.dropped) {
      out->args.push_back(MakeConstant({field.type.oid, -1}, Datum()));
      continue;
    }
    if (next >= expr.args.size()) return mismatch("Input has too few columns.", expr.position);
    const P& arg = *expr.args[next++];
    ASSIGN_OR_RETURN(const ExprPtr bound, BindAs(arg, scope, field.type, context));
    if (bound->type.oid != oid::kUnknown && !CanCast(options_.functions, bound->type.oid, field.type.oid, context))
      return mismatch("Cannot cast type " + std::string(TypeName(bound->type.oid)) + " to " +
                          std::string(TypeName(field.type.oid)) + " in column " + std::to_string(next) + ".",
                      bound->position);
    ASSIGN_OR_RETURN(ExprPtr value, Coerce(bound, field.type, context));
    out->args.push_back(std::move(value));
  }
  if (next < expr.args.size()) return mismatch("Input has too many columns.", expr.position);
  ExprPtr row = Fold(std::move(out));
  if (notes_) notes_->Bound(expr, row, scope);
  return row;
}

}  // namespace orrery::sql
