#include "orrery/sql/types/record.h"

#include <algorithm>
#include <functional>
#include <optional>

#include "orrery/base/hash.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/user_types.h"
#include "sql/types/containers/record_fields.h"
#include "sql/types/user_type_io.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

using Field = RowField;

// A word with this bit precedes the type of a field that carries its collation, and holds that collation.
constexpr uint32_t kCollationWord = kFirstCollatedType;

void PutInt32(int64_t value, std::string& out) {
  for (int shift = 24; shift >= 0; shift -= 8) out.push_back(char(uint8_t(uint32_t(value) >> shift)));
}

// Reads the fields one after another; false at the end, or where the bytes are no row's. Then the names, if there are any.
class FieldReader {
 public:
  explicit FieldReader(std::string_view packed) : in_(packed) { good_ = TakeInt32(left_); }

  bool Next(Oid& type, std::optional<std::string_view>& bytes) {
    if (!good_ || left_ == 0) return false;
    uint32_t size = 0;
    good_ = TakeInt32(type);
    collation_ = type >= kCollationWord ? type - kCollationWord : 0;
    good_ =
        good_ && (collation_ == 0 || TakeInt32(type)) && TakeInt32(size) && (int32_t(size) < 0 || size <= in_.size());
    if (!good_) return false;
    --left_;
    bytes.reset();
    if (int32_t(size) < 0) return true;
    bytes = TakeBytes(size);
    return true;
  }
  bool NextName(std::string_view& name) {
    uint32_t size = 0;
    if (!good_ || left_ > 0 || in_.empty()) return false;
    good_ = TakeInt32(size) && size <= in_.size();
    if (good_) name = TakeBytes(size);
    return good_;
  }
  Oid collation() const { return collation_; }  // that the latest field carries, or 0
  bool is_whole() const { return good_ && left_ == 0 && in_.empty(); }

 private:
  bool TakeInt32(uint32_t& value) {
    if (in_.size() < 4) return false;
    value = 0;
    for (size_t i = 0; i < 4; ++i) value = value << 8 | uint8_t(in_[i]);
    in_.remove_prefix(4);
    return true;
  }
  std::string_view TakeBytes(size_t size) {
    const std::string_view bytes = in_.substr(0, size);
    in_.remove_prefix(size);
    return bytes;
  }

  std::string_view in_;
  uint32_t left_ = 0;
  Oid collation_ = 0;
  bool good_ = false;
};

// A value can outlive a change of its table's columns, for example in a variable.
Status CheckFieldType(const Field& field, size_t position, Oid expected) {
  if (field.type == expected || field.value.is_null()) return OkStatus();
  const auto form = [](Oid type) {
    const Oid element = ElementTypeOf(BaseTypeOf(type));
    const Oid scalar = RepresentedAs(BaseTypeOf(element != oid::kInvalid ? element : type));
    return std::pair(element != oid::kInvalid, IsStringType(scalar) || scalar == oid::kUnknown ? oid::kText : scalar);
  };
  if (form(field.type) == form(expected)) return OkStatus();
  return Status(Code::kInvalidArgument, "42804", "attribute " + std::to_string(position + 1) + " has wrong type")
      .WithDetail("Table has type " + std::string(TypeName(field.type)) + ", but query expects " +
                  std::string(TypeName(expected)) + ".");
}

void AppendFields(std::span<const Field> fields, void (*append)(Oid, const Datum&, std::string&), std::string& out) {
  PutInt32(int64_t(fields.size()), out);
  std::string bytes;
  for (const Field& field : fields) {
    PutInt32(field.type, out);
    if (field.value.is_null()) {
      PutInt32(-1, out);
      continue;
    }
    bytes.clear();
    append(field.type, field.value, bytes);
    PutInt32(int64_t(bytes.size()), out);
    out += bytes;
  }
}

// The collations of FieldsOf(type, record); 0 for a field that has none.
std::vector<Oid> CollationsOfFields(Oid type, const Datum& record) {
  std::vector<Oid> carried;
  FieldReader reader(record.as_bytes());
  Oid unused = oid::kInvalid;
  for (std::optional<std::string_view> bytes; reader.Next(unused, bytes);) carried.push_back(reader.collation());
  const UserType* const made = FindUserType(BaseTypeOf(type));
  if (made == nullptr || made->info.kind != 'c') return carried;
  carried.resize(made->fields.size());
  std::vector<Oid> out;
  for (size_t i = 0; i < carried.size(); ++i)
    if (!made->fields[i].dropped) out.push_back(carried[i] != 0 ? carried[i] : made->fields[i].type.collation);
  return out;
}

Oid FieldComparedAs(Oid type, Oid collation) { return SortsByRules(collation) ? ComparedAs(type, collation) : type; }

Datum WithDefaultCollation(Oid type, const Datum& value, Oid collation) {
  if (value.is_null()) return value;
  if (RepresentedAs(ElementTypeOf(type)) == oid::kRecord) {
    Array array = Array::Unpack(value);
    for (Datum& element : array.elements) element = WithDefaultCollation(array.element, element, collation);
    return array.Pack();
  }
  if (RepresentedAs(type) != oid::kRecord) return value;
  const UserType* const made = FindUserType(BaseTypeOf(type));
  std::vector<Field> fields = FieldsOf(value);
  std::vector<Oid> collations = CollationsOfFields(oid::kRecord, value);
  for (size_t i = 0; i < fields.size(); ++i) {
    fields[i].value = WithDefaultCollation(fields[i].type, fields[i].value, collation);
    if (made != nullptr && i < made->fields.size()) collations[i] = made->fields[i].type.collation;
    if (collations[i] == 0 || collations[i] == kDefaultCollation) collations[i] = collation;
  }
  return collation == 0 ? PackFields(fields) : WithFieldCollations(PackFields(fields), collations);
}

template <class Test>
bool AnyFieldCollation(Oid type, const Test& test) {
  if (PlainType(type) < kFirstUserOid) return false;
  return std::ranges::any_of(TypesWithin(type), [&](Oid inner) {
    const UserType* const made = FindUserType(inner);
    return made != nullptr && std::ranges::any_of(made->fields, [&](const UserType::Field& field) {
             return !field.dropped && test(field.type.collation);
           });
  });
}

}  // namespace

bool HasFieldSortedByRules(Oid type) { return AnyFieldCollation(type, SortsByRules); }
bool HasNondeterministicField(Oid type) { return AnyFieldCollation(type, NondeterministicCollation); }

Datum WithFieldCollations(const Datum& record, std::span<const uint32_t> collations) {
  if (std::ranges::all_of(collations, std::logical_not())) return record;
  std::string out;
  PutInt32(int64_t(collations.size()), out);
  FieldReader reader(record.as_bytes());
  for (const uint32_t collation : collations) {
    Oid type = oid::kInvalid;
    std::optional<std::string_view> bytes;
    const bool has_field = reader.Next(type, bytes);
    ORRERY_ASSERT(has_field, "record: each collation belongs to a field");
    if (collation != 0) PutInt32(kCollationWord | (collation & ~kExplicitCollation), out);
    PutInt32(type, out);
    PutInt32(bytes ? int64_t(bytes->size()) : -1, out);
    out += bytes.value_or("");
  }
  for (std::string_view name; reader.NextName(name); out += name) PutInt32(int64_t(name.size()), out);
  return Datum::Bytes(out);
}

Datum AsAnonymousRecord(Oid type, const Datum& value) {
  return WithFieldCollations(PackFields(FieldsOf(type, value)), CollationsOfFields(type, value));
}

const Function& DefaultFieldCollation() {
  static const Function kFunction = [] {
    Function f;
    f.name = "collate_fields";
    f.arguments = {oid::kAny, oid::kOid};
    f.needs_argument_types = true;
    f.evaluate = [](EvalContext& context, std::span<const Datum> args, Datum* out) {
      *out = WithDefaultCollation(context.argument_types[0], args[0], Oid(args[1].as_int()));
      return OkStatus();
    };
    return f;
  }();
  return kFunction;
}

std::vector<RowField> FieldsOf(const Datum& record) {
  std::vector<Field> fields;
  FieldReader reader(record.as_bytes());
  Oid type = oid::kInvalid;
  for (std::optional<std::string_view> bytes; reader.Next(type, bytes);) {
    Field& field = fields.emplace_back(Field{type, Datum()});
    if (!bytes) continue;
    auto value = ReadPacked({type, -1}, *bytes);
    ORRERY_ASSERT(value.ok(), "record: a Datum of type record is well-formed");
    field.value = std::move(*value);
  }
  std::string_view name;
  for (size_t i = 0; i < fields.size() && reader.NextName(name); ++i) fields[i].name = name;
  ORRERY_ASSERT(reader.is_whole(), "record: a Datum of type record is well-formed");
  return fields;
}

std::vector<RowField> FieldsOf(Oid type, const Datum& record) {
  std::vector<Field> fields = FieldsOf(record);
  const UserType* const made = FindUserType(BaseTypeOf(type));
  if (made == nullptr || made->info.kind != 'c') return fields;
  std::vector<Field> out;
  for (size_t i = 0; i < made->fields.size(); ++i) {
    if (made->fields[i].dropped) continue;
    out.push_back(i < fields.size() ? std::move(fields[i]) : Field{made->fields[i].type.oid, Datum()});
    out.back().name = made->fields[i].name;
  }
  return out;
}

Datum PackFields(std::span<const RowField> fields) {
  std::string out;
  AppendFields(fields, &AppendPacked, out);
  if (std::ranges::all_of(fields, [](const Field& field) { return field.name.empty(); })) return Datum::Bytes(out);
  std::vector<std::string> names;
  for (const Field& field : fields) names.push_back(field.name);
  return WithFieldNames(Datum::Borrowed(out), PackFieldNames(names));
}

bool IsWellFormedRecord(std::string_view packed) {
  FieldReader reader(packed);
  Oid type = oid::kInvalid;
  for (std::optional<std::string_view> bytes; reader.Next(type, bytes);)
    if (bytes && !ReadPacked({type, -1}, *bytes).ok()) return false;
  for (std::string_view name; reader.NextName(name);) {
  }
  return reader.is_whole();
}

Status CastFields(EvalContext& context, const CastPath& path, const Datum& record, Datum* out) {
  std::vector<Field> fields = FieldsOf(record);
  fields.resize(path.fields.size());  // attributes that were added after the value was stored are NULL
  for (size_t i = 0; i < fields.size(); ++i) {
    if (path.fields[i]->domain || path.fields[i]->element || path.fields[i]->source != path.fields[i]->target.oid)
      RETURN_IF_ERROR(CheckFieldType(fields[i], i, path.fields[i]->source));
    Datum converted;
    RETURN_IF_ERROR(EvaluateCast(context, *path.fields[i], fields[i].value, &converted));
    fields[i] = {path.fields[i]->result().oid, converted.Owned()};
  }
  *out = PackFields(fields);
  return OkStatus();
}

void AppendWireRecord(Oid type, const Datum& record, std::string& out) {
  AppendFields(FieldsOf(type, record), &AppendBinary, out);
}

Datum PackFieldNames(std::span<const std::string> names) {
  std::string packed;
  for (const std::string& name : names) {
    PutInt32(int64_t(name.size()), packed);
    packed += name;
  }
  return Datum::Bytes(packed);
}

Datum WithFieldNames(const Datum& record, const Datum& names) {
  std::string packed(record.as_bytes());
  packed += names.as_bytes();
  return Datum::Bytes(packed);
}

Datum PackColumns(std::span<const RowColumn> columns) {
  std::vector<RowField> fields;
  for (const RowColumn& column : columns) {
    const int64_t type = int64_t(column.type.oid) << 32 | uint32_t(column.type.typmod);
    fields.push_back({oid::kInt8, Datum::Int(type), column.name});
  }
  return PackFields(fields);
}

std::vector<RowColumn> UnpackColumns(const Datum& packed) {
  std::vector<RowColumn> columns;
  for (RowField& field : FieldsOf(packed)) {
    const int64_t type = field.value.as_int();
    columns.push_back({std::move(field.name), {Oid(type >> 32), int32_t(type)}});
  }
  return columns;
}

namespace {

// Each row around a row doubles the quotes of its text: so many are enough for what fits into memory.
constexpr int kNestingMax = 24;

int NestingOf(std::string_view packed) {
  int inner = 0;
  for (const Field& field : FieldsOf(Datum::Borrowed(packed))) {
    if (RepresentedAs(field.type) != oid::kRecord || field.value.is_null()) continue;
    inner = std::max(inner, NestingOf(field.value.as_bytes()));
  }
  return inner + 1;
}

Status Construct(EvalContext& context, std::span<const Datum> args, Datum* out) {
  for (size_t i = 0; i < args.size(); ++i) {
    if (RepresentedAs(context.argument_types[i]) != oid::kRecord || args[i].is_null()) continue;
    if (NestingOf(args[i].as_bytes()) < kNestingMax) continue;
    return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded").WithHint("Nest rows less deeply.");
  }
  std::vector<Field> fields;
  for (size_t i = 0; i < args.size(); ++i) fields.push_back({context.argument_types[i], args[i]});
  *out = PackFields(fields);
  return OkStatus();
}

Status ConstructOrNull(EvalContext& context, std::span<const Datum> args, Datum* out) {
  *out = Datum();
  if (args[0].is_null()) return OkStatus();
  const std::span<const Oid> types = context.argument_types;
  context.argument_types = types.subspan(1);
  const Status status = Construct(context, args.subspan(1), out);
  context.argument_types = types;
  return status;
}

Function Constructor(std::string_view name, Evaluator evaluate) {
  Function f;
  f.name = name;
  f.result = oid::kRecord;
  f.variadic_any = true;
  f.strict = false;
  f.needs_argument_types = true;
  f.evaluate = evaluate;
  return f;
}

Status FieldAt(EvalContext& context, std::span<const Datum> args, Datum* out) {
  std::vector<Field> fields = FieldsOf(args[0]);
  const auto position = size_t(args[1].as_int());
  const UserType* const type = FindUserType(BaseTypeOf(context.argument_types[0]));
  if (type != nullptr && position < std::min(fields.size(), type->fields.size()))
    RETURN_IF_ERROR(CheckFieldType(fields[position], position, type->fields[position].type.oid));
  // A value from before the field was added to its type has none.
  *out = position < fields.size() ? std::move(fields[position].value) : Datum();
  return OkStatus();
}

// A row with another value in a field; the fields that it lacks, or all of no row, are NULL.
Status SetFieldAt(EvalContext& context, std::span<const Datum> args, Datum* out) {
  const UserType* const type = FindUserType(BaseTypeOf(context.argument_types[0]));
  const auto position = size_t(args[1].as_int());
  if (type == nullptr || position >= type->fields.size()) return InternalError("a field of no composite type is set");
  std::vector<Field> fields;
  if (!args[0].is_null()) fields = FieldsOf(args[0]);
  while (fields.size() < type->fields.size()) fields.push_back({type->fields[fields.size()].type.oid, Datum()});
  fields[position] = {type->fields[position].type.oid, args[2]};
  *out = PackFields(fields);
  return OkStatus();
}

}  // namespace

void AppendRecordText(Oid type, const Datum& record, const FormatContext& context, std::string& out) {
  out += '(';
  bool first = true;
  for (const Field& field : FieldsOf(type, record)) {
    if (!first) out += ',';
    first = false;
    if (field.value.is_null()) continue;
    const std::string text = FormatText(field.type, field.value, context);
    if (!text.empty() && text.find_first_of("\"\\(), \t\n\v\f\r") == std::string::npos) {
      out += text;
      continue;
    }
    out += '"';
    for (const char c : text) {
      if (c == '"' || c == '\\') out += c;  // doubled, where arrays have a backslash
      out += c;
    }
    out += '"';
  }
  out += ')';
}

// Decodes no field but the first in which they differ, as most comparisons of a sort end early or find no difference.
std::strong_ordering CompareRecords(Oid type, const Datum& a, const Datum& b) {
  if (a.as_bytes() == b.as_bytes()) return std::strong_ordering::equal;
  const UserType* const made = FindUserType(BaseTypeOf(type));
  const bool is_made = made != nullptr && made->info.kind == 'c';
  FieldReader x(a.as_bytes()), y(b.as_bytes());
  for (size_t i = 0;; ++i) {
    if (is_made && i == made->fields.size()) return std::strong_ordering::equal;
    // A value from before a field was added to its type has none: NULL.
    const Oid absent = is_made ? made->fields[i].type.oid : oid::kInvalid;
    Oid p_type = absent, q_type = absent;
    std::optional<std::string_view> p, q;
    const bool has_p = x.Next(p_type, p), has_q = y.Next(q_type, q);
    if (!is_made && !(has_p && has_q)) return has_p <=> has_q;
    if (is_made && made->fields[i].dropped) continue;
    if (p_type != q_type) return p_type <=> q_type;
    if (p == q) continue;
    if (!p || !q) return !p <=> !q;
    const auto m = ReadPacked({p_type, -1}, *p), n = ReadPacked({q_type, -1}, *q);
    ORRERY_ASSERT(m.ok() && n.ok(), "record: a Datum of type record is well-formed");
    const Oid collation = std::max({x.collation(), y.collation(), is_made ? made->fields[i].type.collation : 0});
    if (const auto order = CompareDatums(FieldComparedAs(p_type, collation), *m, *n); order != 0) return order;
  }
}

namespace {
// A literal within ROW() has no type of its own.
Status CheckHasOperator(Oid type, Comparison by) {
  const Oid element = ElementTypeOf(type);
  const Oid base = BaseTypeOf(element == oid::kInvalid ? type : element);
  if (base != oid::kUnknown && base != oid::kJson && base != oid::kJsonpath) return OkStatus();
  const std::string_view what = by == Comparison::kEquality ? "an equality operator" : "a comparison function";
  return {Code::kInvalidArgument, "42883",
          "could not identify " + std::string(what) + " for type " + std::string(TypeName(type))};
}
}  // namespace

static StatusOr<std::strong_ordering> CompareAlikeFields(Oid row_type, const Datum& a, const Datum& b, Comparison by) {
  const std::vector<Field> x = FieldsOf(row_type, a), y = FieldsOf(row_type, b);
  const std::vector<Oid> of_x = CollationsOfFields(row_type, a), of_y = CollationsOfFields(row_type, b);
  for (size_t i = 0; i < std::min(x.size(), y.size()); ++i) {
    if (x[i].type != y[i].type) {
      return Status(Code::kInvalidArgument, "42804",
                    "cannot compare dissimilar column types " + std::string(TypeName(x[i].type)) + " and " +
                        std::string(TypeName(y[i].type)) + " at record column " + std::to_string(i + 1));
    }
    RETURN_IF_ERROR(CheckHasOperator(x[i].type, by));
    auto order = std::strong_ordering::equal;
    if (x[i].value.is_null() || y[i].value.is_null()) {
      order = x[i].value.is_null() <=> y[i].value.is_null();
    } else {
      const Oid type = FieldComparedAs(x[i].type, std::max(of_x[i], of_y[i]));
      ASSIGN_OR_RETURN(order, RepresentedAs(type) == oid::kRecord ? CompareAlikeFields(type, x[i].value, y[i].value, by)
                                                                  : CompareAlike(type, x[i].value, y[i].value, by));
    }
    if (order != 0) return order;
  }
  if (x.size() == y.size()) return std::strong_ordering::equal;
  return Status(Code::kInvalidArgument, "42804", "cannot compare record types with different numbers of columns");
}

StatusOr<std::strong_ordering> CompareAlikeRecords(const Datum& a, const Datum& b, Comparison by) {
  return CompareAlikeFields(oid::kRecord, a, b, by);
}

bool TestFields(const Datum& record, bool negated) {
  if (record.is_null()) return !negated;
  const std::vector<Field> fields = FieldsOf(record);
  return std::all_of(fields.begin(), fields.end(),
                     [&](const Field& field) { return field.value.is_null() != negated; });
}

uint64_t HashRecord(Oid type, const Datum& record, uint64_t seed) {
  uint64_t hash = Hash64(std::string_view(), seed);
  const std::vector<Field> fields = FieldsOf(type, record);
  const std::vector<Oid> collations = CollationsOfFields(type, record);
  for (size_t i = 0; i < fields.size(); ++i)
    hash = HashDatum(FieldComparedAs(fields[i].type, NondeterministicCollation(collations[i])), fields[i].value, hash);
  return hash;
}

const Function& RecordConstructor() {
  static const Function kFunction = Constructor("row", &Construct);
  return kFunction;
}
const Function& WholeRow() {
  static const Function kFunction = Constructor("row", &ConstructOrNull);
  return kFunction;
}
const Function& SetRecordField() {
  static const Function kFunction = [] {
    Function f;
    f.name = "set_field";
    f.arguments = {oid::kRecord, oid::kInt4, oid::kAny};
    f.strict = false;
    f.needs_argument_types = true;
    f.evaluate = &SetFieldAt;
    return f;
  }();
  return kFunction;
}
const Function& RecordField() {
  static const Function kFunction = [] {
    Function f;
    f.name = "field";
    f.arguments = {oid::kRecord, oid::kInt4};
    f.needs_argument_types = true;
    f.evaluate = &FieldAt;
    return f;
  }();
  return kFunction;
}

}  // namespace orrery::sql
