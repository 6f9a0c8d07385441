#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/interruptible_call.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/soft_errors.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/types/coerce.h"
#include "sql/types/containers/record_fields.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/text/utf8.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

CastContext ContextOf(char c) {
  return c == 'i'   ? CastContext::kImplicit
         : c == 'a' ? CastContext::kAssignment
                    : CastContext::kExplicit;
}

char CategoryOf(Oid type) {
  const TypeInfo* const info = FindType(type);
  return info == nullptr ? '\0' : info->category;
}

// Casts that go through the text form without a row in pg_cast: to strings on assignment, from
// strings explicitly.
bool TextCastAllowed(Oid source, Oid target, CastContext context) {
  if (context == CastContext::kImplicit) return false;
  if (CategoryOf(target) == 'S') return true;
  return context == CastContext::kExplicit && CategoryOf(source) == 'S';
}

// Whether a polymorphic pseudo-type takes the type; false for other targets.
bool TakesAny(Oid target, Oid source) {
  switch (target) {
    case oid::kAnyenum: {  // not a domain over one
      const TypeInfo* const info = FindType(source);
      return source == oid::kUnknown || (info != nullptr && info->kind == 'e');
    }
    case oid::kAny:
    case oid::kAnyelement:
    case oid::kAnycompatible:
      return true;
    case oid::kAnynonarray:
    case oid::kAnycompatiblenonarray:
      return ElementTypeOf(source) == oid::kInvalid;
    case oid::kAnyarray:
    case oid::kAnycompatiblearray:
      return source == oid::kUnknown || ElementTypeOf(source) != oid::kInvalid;
    case kAnyrange:
      return source == oid::kUnknown || FindRange(BaseTypeOf(source)) != nullptr;
    case kAnymultirange:
      return source == oid::kUnknown || FindMultirange(BaseTypeOf(source)) != nullptr;
    default:
      return false;
  }
}
bool IsPolymorphic(Oid type) {
  return TakesAny(type, oid::kUnknown);
}

bool IsDomain(const UserType& type, Oid oid) { return type.info.oid == oid && type.info.kind == 'd'; }

bool FindMethod(const FunctionCatalog& catalog, Oid source, CastPath& path) {
  if (source == path.target.oid || TakesAny(path.target.oid, source)) {
    path.method = CastPath::Method::kRelabel;
    return true;
  }
  if (IsPolymorphic(path.target.oid)) return false;
  if (const UserType* const made = FindUserType(path.target.oid); made != nullptr && IsDomain(*made, path.target.oid)) {
    path.domain_type = path.target.oid;
    path.target = made->base;
  }
  source = BaseTypeOf(source);
  const Oid target = path.target.oid;
  if (source == target || (target == oid::kRecord && RepresentedAs(source) == oid::kRecord)) {
    path.method = CastPath::Method::kRelabel;
    return true;
  }
  if (source == oid::kRecord && RepresentedAs(target) == oid::kRecord) {
    path.method = CastPath::Method::kRow;
    return true;
  }
  if (source == oid::kUnknown) {
    path.method = CastPath::Method::kText;
    return true;
  }
  if (ElementTypeOf(source) != oid::kInvalid && ElementTypeOf(target) != oid::kInvalid) {
    CastPath element;
    element.source = ElementTypeOf(source);
    element.target = {ElementTypeOf(target), path.target.typmod};
    element.context = path.context;
    if (!FindMethod(catalog, element.source, element)) return false;
    path.method = CastPath::Method::kArray;
    path.element = std::make_shared<const CastPath>(std::move(element));
    return true;
  }
  const FunctionCatalog::CastRow* const row = catalog.FindCastRow(source, target);
  if (row == nullptr) {
    if (const RangeType* const range = FindRange(source); range != nullptr && range->multirange == target) {
      constexpr Oid kMultirangeOfRange = 4298;
      path.method = CastPath::Method::kFunction;
      path.function = catalog.FindFunction(kMultirangeOfRange);
      return path.context == CastContext::kExplicit;
    }
    path.method = CastPath::Method::kText;
    return TextCastAllowed(source, target, path.context);
  }
  if (ContextOf(row->context) > path.context) return false;
  path.function = row->method == 'f' ? catalog.FindFunction(row->function) : nullptr;
  path.method = row->method == 'f'   ? CastPath::Method::kFunction
                : row->method == 'i' ? CastPath::Method::kText
                                     : CastPath::Method::kRelabel;
  return true;
}

Status FitLength(Type type, CastContext context, Datum* value) {
  const int32_t length = LengthOfTypmod(type.typmod);
  const std::string_view text = value->as_bytes();
  const size_t end = Utf8Prefix(text, size_t(length));
  if (end < text.size()) {
    const bool only_blanks = text.find_first_not_of(' ', end) == std::string_view::npos;
    if (context != CastContext::kExplicit && !only_blanks) {
      return Status(Code::kInvalidArgument, "22001",
                    "value too long for type " + std::string(TypeName(type.oid)) + "(" +
                        std::to_string(length) + ")");
    }
    *value = Datum::Bytes(std::string(text.substr(0, end)));
  } else if (type.oid == oid::kBpchar) {
    const size_t have = Utf8Length(text);
    if (have < size_t(length)) {
      std::string padded(text);
      padded.append(size_t(length) - have, ' ');
      *value = Datum::Bytes(padded);
    }
  }
  return OkStatus();
}

// Those from integers to bit strings take the modifier too: it says which bits are left.
Status CallCast(EvalContext& context, const CastPath& path, const Datum& value, Datum* out) {
  if (path.function->arguments.size() < 2) return path.function->evaluate(context, {&value, 1}, out);
  const Datum args[] = {value, Datum::Int(path.target.typmod), Datum::Bool(path.context == CastContext::kExplicit)};
  return path.function->evaluate(
      context, std::span<const Datum>(args, path.function->oid < kFirstUserOid ? 2 : path.function->arguments.size()),
      out);
}

// Fields of other types are converted through text.
Status CastToRow(const EvalContext& context, const CastPath& path, const Datum& record, Datum* out) {
  const std::vector<RowField> given = FieldsOf(record);
  const UserType* const type = FindUserType(path.target.oid);
  const std::vector<UserType::Field> wanted = type != nullptr ? type->fields : std::vector<UserType::Field>();
  if (const auto count = size_t(std::ranges::count(wanted, false, &UserType::Field::dropped)); count != given.size()) {
    return Status(Code::kInvalidArgument, "42846",
                  "cannot cast type record to " + std::string(TypeName(path.target.oid)))
        .WithDetail(count > given.size() ? "Input has too few columns." : "Input has too many columns.");
  }
  std::vector<RowField> fields;
  auto next = given.begin();
  for (const UserType::Field& field : wanted) {
    Datum& value = fields.emplace_back(RowField{field.type.oid, Datum()}).value;
    if (field.dropped) continue;
    value = next->value;
    if (!value.is_null() && next->type != field.type.oid) {
      ASSIGN_OR_RETURN(value,
                       ParseText({field.type.oid}, FormatText(next->type, value, context.format), context.format));
    }
    RETURN_IF_ERROR(ApplyTypmod(field.type, path.context, &value));
    ++next;
  }
  *out = PackFields(fields);
  return OkStatus();
}

}  // namespace

Status ApplyTypmod(Type type, CastContext context, Datum* value) {
  if (type.typmod < 0 || value->is_null()) return OkStatus();
  switch (type.oid) {
    case oid::kVarchar:
    case oid::kBpchar:
      return FitLength(type, context, value);
    case oid::kNumeric: {
      ASSIGN_OR_RETURN(const Numeric rounded, Numeric::FromDatum(*value).ApplyTypmod(type.typmod));
      *value = rounded.ToDatum();
      return OkStatus();
    }
    case oid::kTime:
      *value = Datum::Int(RoundTime(value->as_int(), type.typmod));
      return OkStatus();
    case oid::kTimestamp:
    case oid::kTimestamptz: {
      ASSIGN_OR_RETURN(const int64_t rounded, RoundTimestamp(value->as_int(), type.typmod));
      *value = Datum::Int(rounded);
      return OkStatus();
    }
    case oid::kInterval: {
      ASSIGN_OR_RETURN(const Interval fitted, FitInterval(value->as_interval(), type.typmod));
      *value = Datum::OfInterval(fitted);
      return OkStatus();
    }
    default: {
      if (const TypeForms* const forms = FindForms(type.oid))
        return forms->fit == nullptr ? OkStatus() : forms->fit(type.typmod, context, value);
      const Oid element = ElementTypeOf(type.oid);
      if (element == oid::kInvalid) return OkStatus();
      Array array = Array::Unpack(*value);
      for (Datum& e : array.elements) RETURN_IF_ERROR(ApplyTypmod({element, type.typmod}, context, &e));
      *value = array.Pack();
      return OkStatus();
    }
  }
}

StatusOr<CastPath> FindCast(const FunctionCatalog& catalog, Oid source, Type target,
                            CastContext context) {
  CastPath path;
  path.source = source;
  path.target = target;
  path.context = context;
  if (FindMethod(catalog, source, path)) return path;
  return Status(Code::kInvalidArgument, "42846",
                "cannot cast type " + std::string(TypeName(source)) + " to " +
                    std::string(TypeName(target.oid)));
}

bool CanCast(const FunctionCatalog& catalog, Oid source, Oid target, CastContext context) {
  CastPath path;
  path.target = {target, -1};
  path.context = context;
  return FindMethod(catalog, source, path);
}

namespace {
Status Convert(EvalContext& context, const CastPath& path, const Datum& value, Datum* out);
}  // namespace

static Status CheckDomainOfCast(EvalContext& context, const CastPath& path, const Datum& value) {
  if (!path.domain) return OkStatus();
  const NoUnwinding changes_context;
  return path.domain->Check(context, value);
}

Status EvaluateCast(EvalContext& context, const CastPath& path, const Datum& value, Datum* out) {
  if (value.is_null() && path.method != CastPath::Method::kTest) {
    *out = Datum();
    return CheckDomainOfCast(context, path, *out);
  }
  const auto convert = [&] { return Convert(context, path, value, out); };
  const size_t steps = StepsToRead(value);
  RETURN_IF_ERROR(steps == 0 ? convert() : Interruptibly(steps, convert));
  return CheckDomainOfCast(context, path, *out);
}

namespace {

Status Convert(EvalContext& context, const CastPath& path, const Datum& value, Datum* out) {
  switch (path.method) {
    case CastPath::Method::kRelabel:
      *out = value;
      // OIDs are unsigned: −1::oid is 4294967295, and back.
      if (IsOidType(path.target.oid) && value.kind() == Datum::Kind::kInt) {
        *out = Datum::Int(int64_t(uint32_t(value.as_int())));
      } else if (path.target.oid == oid::kInt4 && IsOidType(path.source)) {
        *out = Datum::Int(int32_t(value.as_int()));
      } else if (path.target.oid == oid::kRecord && path.source >= kFirstUserOid) {
        *out = AsAnonymousRecord(path.source, value);
      }
      break;
    case CastPath::Method::kFunction:
      RETURN_IF_ERROR(CallCast(context, path, value, out));
      if (IsOidType(path.target.oid) && out->kind() == Datum::Kind::kInt) {
        *out = Datum::Int(int64_t(uint32_t(out->as_int())));
      }
      break;
    case CastPath::Method::kArray: {
      Array array = Array::Unpack(value);
      array.element = path.element->result().oid;
      for (Datum& element : array.elements) {
        Datum converted;
        RETURN_IF_ERROR(EvaluateCast(context, *path.element, element, &converted));
        element = converted.Owned();
      }
      *out = array.Pack();
      return OkStatus();
    }
    case CastPath::Method::kRow: {
      RETURN_IF_ERROR(CastToRow(context, path, value, out));
      return path.element ? EvaluateCast(context, *path.element, Datum(*out), out) : OkStatus();
    }
    case CastPath::Method::kRecord: return CastFields(context, path, value, out);
    case CastPath::Method::kTest: {
      const Status status = EvaluateCast(context, *path.element, value, out);
      *out = Datum::Bool(status.ok());
      return IsSoftError(status) ? OkStatus() : status;
    }
    case CastPath::Method::kText: {
      // Without the modifier, which says how to read plain numbers of interval literals alone.
      const Type type{path.target.oid, -1};
      if (IsStringType(path.source)) {
        ASSIGN_OR_RETURN(*out, ParseText(type, value.as_bytes(), context.format));
      } else {
        const std::string text = FormatText(path.source, value, context.format);
        ASSIGN_OR_RETURN(*out, ParseText(type, text, context.format));
      }
      if (path.element) {
        const Datum parsed = std::move(*out);
        RETURN_IF_ERROR(EvaluateCast(context, *path.element, parsed, out));
      }
      break;
    }
  }
  return ApplyTypmod(path.target, path.context, out);
}

}  // namespace

}  // namespace orrery::sql
