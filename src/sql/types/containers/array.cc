#include "orrery/sql/types/array.h"

#include <algorithm>
#include <array>
#include <optional>

#include "orrery/base/hash.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/containers/packed_list.h"
#include "sql/types/user_type_io.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

constexpr int64_t kElementsMax = int64_t{1} << 27;  // PostgreSQL's MaxArraySize is of this order

void PutInt32(int64_t value, std::string& out) {
  for (int shift = 24; shift >= 0; shift -= 8) out.push_back(char(uint8_t(uint32_t(value) >> shift)));
}

class Reader {
 public:
  explicit Reader(std::string_view bytes) : bytes_(bytes) {}
  bool Int32(int32_t& value) {
    if (bytes_.size() < 4) return false;
    uint32_t v = 0;
    for (int i = 0; i < 4; ++i) v = v << 8 | uint8_t(bytes_[size_t(i)]);
    bytes_.remove_prefix(4);
    value = int32_t(v);
    return true;
  }
  bool Bytes(size_t size, std::string_view& out) {
    if (size > bytes_.size()) return false;
    out = bytes_.substr(0, size);
    bytes_.remove_prefix(size);
    return true;
  }
  bool empty() const { return bytes_.empty(); }

 private:
  std::string_view bytes_;
};

int32_t Int32At(std::string_view bytes, size_t offset) {
  int32_t value = 0;
  Reader(bytes.substr(offset)).Int32(value);
  return value;
}

constexpr size_t kListLengthOffset = 12, kListHeaderBytes = 20;
constexpr std::string_view kIncorrect = "incorrect binary data format";

Status Malformed(std::string_view message) { return {Code::kInvalidArgument, "22P03", message}; }
Status TooShort() { return {Code::kInvalidArgument, "08P01", "insufficient data left in message"}; }
Status TooLarge() { return {Code::kResourceExhausted, "54000", "array size exceeds the maximum allowed (134217727)"}; }

Status CheckShape(int32_t dimensions, int32_t flags) {
  if (dimensions < 0) return Malformed("invalid number of dimensions: " + std::to_string(dimensions));
  if (size_t(dimensions) > Array::kDimensionsMax) {
    return {Code::kResourceExhausted, "54000",
            "number of array dimensions (" + std::to_string(dimensions) + ") exceeds the maximum allowed (6)"};
  }
  return (flags & ~1) != 0 ? Malformed("invalid array flags") : OkStatus();
}

enum class ArrayForm : uint8_t { kPacked, kWire };

StatusOr<Array> Read(std::string_view bytes, Type wanted, ArrayForm form) {
  Reader in(bytes);
  Array out;
  int32_t dimensions = 0, flags = 0, element = 0;
  if (!in.Int32(dimensions)) return TooShort();
  RETURN_IF_ERROR(CheckShape(dimensions, flags));
  if (!in.Int32(flags)) return TooShort();
  RETURN_IF_ERROR(CheckShape(dimensions, flags));
  if (!in.Int32(element)) return TooShort();
  if (wanted.oid != oid::kInvalid && Oid(element) != wanted.oid) {
    return Status(Code::kInvalidArgument, "42804",
                  "binary data has array element type " + std::to_string(Oid(element)) + " (" +
                      NameOfSentType(Oid(element)) + ") instead of expected " + std::to_string(wanted.oid) + " (" +
                      std::string(TypeName(wanted.oid)) + ")");
  }
  out.element = Oid(element);
  int64_t count = dimensions == 0 ? 0 : 1;
  for (int32_t i = 0; i < dimensions; ++i) {
    ArrayDimension& d = out.dimensions.emplace_back();
    if (!in.Int32(d.length) || !in.Int32(d.lower)) return TooShort();
  }
  for (const ArrayDimension& d : out.dimensions) {
    if (d.length < 0) return TooLarge();
    count *= d.length;
    if (count >= kElementsMax) return TooLarge();
  }
  for (int64_t i = 0; i < count; ++i) {
    int32_t size = 0;
    std::string_view value;
    if (!in.Int32(size)) return TooShort();
    if (size < -1 || (size >= 0 && !in.Bytes(size_t(size), value))) return Malformed(TooShort().message());
    if (size < 0) {
      out.elements.emplace_back();
      continue;
    }
    const Type type{out.element, wanted.typmod};
    auto datum = form == ArrayForm::kWire ? ReceiveBinary(type, value) : ReadPacked(type, value);
    if (!datum.ok() && datum.status().message() == kIncorrect) {
      return Malformed("improper binary format in array element " + std::to_string(i + 1));
    }
    RETURN_IF_ERROR(datum.status());
    out.elements.push_back(std::move(*datum));
  }
  if (!in.empty()) return Malformed(kIncorrect);
  if (count == 0) out.dimensions.clear();
  return out;
}

std::string Write(const Array& array, ArrayForm form) {
  std::string out;
  bool has_null = false;
  for (const Datum& element : array.elements) has_null = has_null || element.is_null();
  PutInt32(int64_t(array.dimensions.size()), out);
  PutInt32(has_null ? 1 : 0, out);
  PutInt32(array.element, out);
  for (const ArrayDimension& d : array.dimensions) {
    PutInt32(d.length, out);
    PutInt32(d.lower, out);
  }
  std::string bytes;
  for (const Datum& value : array.elements) {
    if (value.is_null()) {
      PutInt32(-1, out);
      continue;
    }
    bytes.clear();
    if (form == ArrayForm::kWire) AppendBinary(array.element, value, bytes);
    else AppendPacked(array.element, value, bytes);
    PutInt32(int64_t(bytes.size()), out);
    out += bytes;
  }
  return out;
}

}  // namespace

std::optional<PackedList> PackedList::Of(const Datum& array) {
  if (array.is_null() || Int32At(array.as_bytes(), 0) != 1) return std::nullopt;
  PackedList out;
  out.bytes_ = array.as_bytes();
  out.has_nulls_ = Int32At(out.bytes_, 4) != 0;
  out.element_ = Oid(Int32At(out.bytes_, 8));
  out.dimension_ = {Int32At(out.bytes_, kListLengthOffset), Int32At(out.bytes_, kListLengthOffset + 4)};
  return out.dimension_.length > 0 ? std::optional(out) : std::nullopt;
}

size_t PackedList::OffsetOf(int64_t position) const {
  if (position >= dimension_.length) return bytes_.size();
  const auto size_at = [&](size_t offset) { return 4 + size_t(std::max(Int32At(bytes_, offset), 0)); };
  size_t offset = kListHeaderBytes;
  const bool has_one_size =
      element_ == oid::kInt4 || element_ == oid::kInt8 || element_ == oid::kFloat8 || element_ == oid::kBool;
  if (has_one_size && !has_nulls_) return offset + size_t(position) * size_at(offset);
  while (position-- > 0) offset += size_at(offset);
  return offset;
}

StatusOr<Datum> PackedList::At(int64_t subscript) const {
  const int64_t position = subscript - dimension_.lower;
  if (position < 0 || position >= dimension_.length) return Datum();
  const size_t offset = OffsetOf(position);
  const int32_t size = Int32At(bytes_, offset);
  if (size < 0) return Datum();
  return ReadPacked({element_}, bytes_.substr(offset + 4, size_t(size)));
}

std::optional<Datum> PackedList::With(int64_t subscript, const Datum& value) const {
  const int64_t position = subscript - dimension_.lower;
  if (has_nulls_ || value.is_null() || position < 0 || position > dimension_.length) return std::nullopt;
  if (position + 1 >= kElementsMax || subscript >= INT32_MAX) return std::nullopt;
  std::string element, out(bytes_.substr(0, kListLengthOffset));
  AppendPacked(element_, value, element);
  out.reserve(bytes_.size() + 4 + element.size());
  PutInt32(std::max<int64_t>(dimension_.length, position + 1), out);
  out += bytes_.substr(out.size(), OffsetOf(position) - out.size());
  PutInt32(int64_t(element.size()), out);
  return Datum::Bytes(out.append(element).append(bytes_.substr(OffsetOf(position + 1))));
}

Array Array::OfList(Oid element, std::vector<Datum> elements) {
  Array out;
  out.element = element;
  if (!elements.empty()) out.dimensions.push_back({int32_t(elements.size()), 1});
  out.elements = std::move(elements);
  return out;
}

Array Array::Unpack(const Datum& packed) {
  auto out = Read(packed.as_bytes(), {}, ArrayForm::kPacked);
  ORRERY_ASSERT(out.ok(), "Array: a Datum of an array type is well-formed");
  return std::move(*out);
}

Datum Array::Pack() const { return Datum::Bytes(Write(*this, ArrayForm::kPacked)); }

void AppendWireArray(const Datum& array, std::string& out) { out += Write(Array::Unpack(array), ArrayForm::kWire); }

bool IsWellFormedArray(Oid element, std::string_view packed) {
  return Read(packed, {element, -1}, ArrayForm::kPacked).ok();
}

Oid ArrayTypeOf(Oid element) {
  const TypeInfo* const info = FindType(element);
  const bool is_missing = info == nullptr || (info->kind == 'p' && FindType(info->array_oid) == nullptr);
  return is_missing ? oid::kInvalid : info->array_oid;
}

Oid ElementTypeOf(Oid array) {
  const TypeInfo* const info = FindType(array);
  return info == nullptr ? oid::kInvalid : info->element;
}

StatusOr<Datum> ReceiveArray(Type element, std::string_view bytes) {
  ASSIGN_OR_RETURN(const Array array, Read(bytes, element, ArrayForm::kWire));
  RETURN_IF_ERROR(CheckUpperBounds(array.dimensions));
  return array.Pack();
}

Status CheckUpperBounds(std::span<const ArrayDimension> dimensions) {
  for (const ArrayDimension& d : dimensions) {
    if (int64_t{d.lower} + d.length > INT32_MAX)
      return {Code::kResourceExhausted, "54000", "array lower bound is too large: " + std::to_string(d.lower)};
  }
  return OkStatus();
}

std::strong_ordering CompareArrays(const Datum& a, const Datum& b) { return CompareArraysAs(oid::kInvalid, a, b); }

namespace {

// The elements of a packed array one after another, not decoded: who compares or hashes comes to few of them, or needs
// their bytes alone.
class PackedElements {
 public:
  explicit PackedElements(const Datum& array) : in_(array.as_bytes()) {
    int32_t flags = 0, element = 0;
    bool good = in_.Int32(dimensions_) && in_.Int32(flags) && in_.Int32(element) && dimensions_ >= 0 &&
                size_t(dimensions_) <= Array::kDimensionsMax;
    element_ = Oid(element);
    count_ = dimensions_ == 0 ? 0 : 1;
    for (int32_t i = 0; good && i < dimensions_; ++i) {
      good = in_.Int32(shape_[size_t(i)].length) && in_.Int32(shape_[size_t(i)].lower);
      count_ *= shape_[size_t(i)].length;
    }
    ORRERY_ASSERT(good, "Array: a Datum of an array type is well-formed");
    if (count_ == 0) dimensions_ = 0;
  }
  Oid element() const { return element_; }
  int64_t count() const { return count_; }
  std::span<const ArrayDimension> dimensions() const { return {shape_.data(), size_t(dimensions_)}; }
  // None: NULL. Precondition: called count() times at most.
  std::optional<std::string_view> Next() {
    int32_t size = 0;
    std::string_view value;
    const bool good = in_.Int32(size) && (size < 0 || in_.Bytes(size_t(size), value));
    ORRERY_ASSERT(good, "Array: a Datum of an array type is well-formed");
    return size < 0 ? std::nullopt : std::optional(value);
  }

 private:
  Reader in_;
  int32_t dimensions_ = 0;
  Oid element_ = oid::kInvalid;
  int64_t count_ = 0;
  std::array<ArrayDimension, Array::kDimensionsMax> shape_;
};

Datum DecodeElement(Oid type, std::string_view packed) {
  auto value = ReadPacked({type, -1}, packed);
  ORRERY_ASSERT(value.ok(), "Array: a Datum of an array type is well-formed");
  return std::move(*value);
}

}  // namespace

std::strong_ordering CompareArraysAs(Oid element, const Datum& a, const Datum& b) {
  if (a.as_bytes() == b.as_bytes()) return std::strong_ordering::equal;
  PackedElements x(a), y(b);
  if (element == oid::kInvalid) element = x.element();
  for (int64_t i = std::min(x.count(), y.count()); i > 0; --i) {
    const std::optional<std::string_view> p = x.Next(), q = y.Next();
    if (p == q) continue;
    if (!p || !q) return !p <=> !q;
    const auto order = CompareDatums(element, DecodeElement(x.element(), *p), DecodeElement(y.element(), *q));
    if (order != 0) return order;
  }
  if (x.count() != y.count()) return x.count() <=> y.count();
  const std::span<const ArrayDimension> m = x.dimensions(), n = y.dimensions();
  if (m.size() != n.size()) return m.size() <=> n.size();
  for (size_t i = 0; i < m.size(); ++i) {
    if (m[i].length != n[i].length) return m[i].length <=> n[i].length;
  }
  for (size_t i = 0; i < m.size(); ++i) {
    if (m[i].lower != n[i].lower) return m[i].lower <=> n[i].lower;
  }
  return std::strong_ordering::equal;
}

uint64_t HashArray(const Datum& array, uint64_t seed) {
  PackedElements elements(array);
  uint64_t hash = Hash64(std::string_view(), seed);
  for (int64_t i = 0; i < elements.count(); ++i) {
    const std::optional<std::string_view> value = elements.Next();
    hash = HashDatum(elements.element(), value ? DecodeElement(elements.element(), *value) : Datum(), hash);
  }
  return hash;
}

Status TooManyDimensions(size_t count) {
  return {Code::kResourceExhausted, "54000", "number of array dimensions (" + std::to_string(count) +
                                                 ") exceeds the maximum allowed (6)"};
}

StatusOr<Datum> StackArrays(Oid element, std::span<const Datum> parts) {
  Array whole;
  whole.element = element;
  for (const Datum& value : parts) {
    if (value.is_null()) return Status(Code::kInvalidArgument, "22004", "cannot accumulate null arrays");
    Array part = Array::Unpack(value);
    if (whole.dimensions.empty()) {
      if (part.dimensions.empty()) return Status(Code::kInvalidArgument, "2202E", "cannot accumulate empty arrays");
      if (part.dimensions.size() == Array::kDimensionsMax) return TooManyDimensions(Array::kDimensionsMax + 1);
      whole.dimensions = {{int32_t(parts.size()), 1}};
      whole.dimensions.insert(whole.dimensions.end(), part.dimensions.begin(), part.dimensions.end());
    }
    if (!std::ranges::equal(std::span(whole.dimensions).subspan(1), part.dimensions))
      return Status(Code::kInvalidArgument, "2202E", "cannot accumulate arrays of different dimensionality");
    for (Datum& one : part.elements) whole.elements.push_back(std::move(one));
  }
  return whole.Pack();
}

namespace {

using Args = std::span<const Datum>;

// ARRAY[a, b]: of elements, or of arrays of equal dimensions one level down.
Status Construct(EvalContext& context, Args args, Datum* out) {
  const Oid type = context.argument_types[0];
  if (ElementTypeOf(type) == oid::kInvalid) {
    *out = Array::OfList(type, {args.begin(), args.end()}).Pack();
    return OkStatus();
  }
  Array whole;
  whole.element = ElementTypeOf(type);
  std::vector<ArrayDimension> inner;
  bool first = true;
  for (const Datum& arg : args) {
    Array part;
    if (!arg.is_null()) part = Array::Unpack(arg);
    if (first) inner = part.dimensions;
    first = false;
    bool same = inner.size() == part.dimensions.size();
    for (size_t i = 0; same && i < inner.size(); ++i) same = inner[i].length == part.dimensions[i].length;
    if (!same) {
      return {Code::kInvalidArgument, "2202E", "multidimensional arrays must have array expressions with matching dimensions"};
    }
    for (Datum& element : part.elements) whole.elements.push_back(std::move(element));
  }
  if (!whole.elements.empty()) {
    whole.dimensions.push_back({int32_t(args.size()), 1});
    for (const ArrayDimension& d : inner) whole.dimensions.push_back({d.length, 1});
    if (whole.dimensions.size() > Array::kDimensionsMax) return TooManyDimensions(whole.dimensions.size());
  }
  *out = whole.Pack();
  return OkStatus();
}

Status Subscript(EvalContext&, Args args, Datum* out) {
  *out = Datum();
  for (const Datum& arg : args) {
    if (arg.is_null()) return OkStatus();
  }
  if (const auto list = PackedList::Of(args[0]); list && args.size() == 2) {
    ASSIGN_OR_RETURN(*out, list->At(args[1].as_int()));
    return OkStatus();
  }
  const Array array = Array::Unpack(args[0]);
  if (array.dimensions.size() + 1 != args.size()) return OkStatus();
  size_t at = 0;
  for (size_t i = 0; i < array.dimensions.size(); ++i) {
    const int64_t offset = args[i + 1].as_int() - array.dimensions[i].lower;
    if (offset < 0 || offset >= array.dimensions[i].length) return OkStatus();
    at = at * size_t(array.dimensions[i].length) + size_t(offset);
  }
  *out = array.elements[at];
  return OkStatus();
}

Status Slice(EvalContext&, Args args, Datum* out) {
  *out = Datum();
  for (const Datum& arg : args) {
    if (arg.is_null()) return OkStatus();
  }
  const Array array = Array::Unpack(args[0]);
  Array slice;
  slice.element = array.element;
  const size_t given = (args.size() - 1) / 2;
  bool empty = given > array.dimensions.size() || array.dimensions.empty();
  std::vector<int64_t> from;
  for (size_t i = 0; !empty && i < array.dimensions.size(); ++i) {
    const ArrayDimension& d = array.dimensions[i];
    const int64_t last = int64_t(d.lower) + d.length - 1;
    const int64_t lower = i < given ? std::max<int64_t>(args[1 + 2 * i].as_int(), d.lower) : d.lower;
    const int64_t upper = i < given ? std::min(args[2 + 2 * i].as_int(), last) : last;
    empty = lower > upper;
    from.push_back(lower - d.lower);
    slice.dimensions.push_back({int32_t(std::max<int64_t>(upper - lower + 1, 0)), 1});
  }
  if (empty) {
    slice.dimensions.clear();
    *out = slice.Pack();
    return OkStatus();
  }
  std::vector<int64_t> index(from.size(), 0);
  for (bool more = true; more;) {
    size_t at = 0;
    for (size_t i = 0; i < index.size(); ++i) {
      at = at * size_t(array.dimensions[i].length) + size_t(from[i] + index[i]);
    }
    slice.elements.push_back(array.elements[at]);
    more = false;
    for (size_t i = index.size(); i-- > 0 && !more;) {
      more = ++index[i] < slice.dimensions[i].length;
      if (!more) index[i] = 0;
    }
  }
  *out = slice.Pack();
  return OkStatus();
}

// What lies between the array as it was and a new element beyond its end is NULL.
Status ExtendTo(Array& array, int64_t subscript) {
  ArrayDimension& d = array.dimensions[0];
  const int64_t last = int64_t(d.lower) + d.length - 1;
  const int64_t length = std::max(last, subscript) - std::min<int64_t>(d.lower, subscript) + 1;
  if (length >= kElementsMax) return TooLarge();
  if (subscript < d.lower) {
    array.elements.insert(array.elements.begin(), size_t(d.lower - subscript), Datum());
    d.lower = int32_t(subscript);
  }
  array.elements.resize(size_t(length));
  d.length = int32_t(length);
  return OkStatus();
}

Status AssignElement(EvalContext& context, Args args, Datum* out) {
  const Args subscripts = args.subspan(2);
  for (const Datum& subscript : subscripts)
    if (subscript.is_null()) return {Code::kInvalidArgument, "22004", "array subscript in assignment must not be null"};
  const auto list = subscripts.size() == 1 ? PackedList::Of(args[0]) : std::nullopt;
  if (auto changed = list ? list->With(subscripts[0].as_int(), args[1]) : std::nullopt) {
    *out = std::move(*changed);
    return OkStatus();
  }
  Array array;
  array.element = ElementTypeOf(context.argument_types[0]);
  if (!args[0].is_null()) array = Array::Unpack(args[0]);
  if (array.dimensions.empty()) {
    for (const Datum& subscript : subscripts) array.dimensions.push_back({1, int32_t(subscript.as_int())});
    array.elements.resize(1);
  }
  if (array.dimensions.size() != subscripts.size())
    return {Code::kInvalidArgument, "2202E", "wrong number of array subscripts"};
  if (subscripts.size() == 1) RETURN_IF_ERROR(ExtendTo(array, subscripts[0].as_int()));
  size_t at = 0;
  for (size_t i = 0; i < subscripts.size(); ++i) {
    const int64_t offset = subscripts[i].as_int() - array.dimensions[i].lower;
    if (offset < 0 || offset >= array.dimensions[i].length)
      return {Code::kInvalidArgument, "2202E", "array subscript out of range"};
    at = at * size_t(array.dimensions[i].length) + size_t(offset);
  }
  array.elements[at] = args[1];
  *out = array.Pack();
  return OkStatus();
}

Status BadSubscript(std::string_view message) { return {Code::kInvalidArgument, "2202E", message}; }

// The slice that AssignSlice's `bounds` describe. A bound that is not given is the array's own.
StatusOr<std::vector<ArrayDimension>> AssignedSlice(const Array& array, Args bounds) {
  constexpr size_t kPerDimension = 4;
  const size_t given = bounds.size() / kPerDimension;
  std::vector<ArrayDimension> slice = array.dimensions;
  if (!slice.empty() && given > slice.size()) return BadSubscript("wrong number of array subscripts");
  slice.resize(std::max(slice.size(), given));
  for (size_t i = 0; i < given; ++i) {
    const Args own = bounds.subspan(i * kPerDimension, kPerDimension);
    if (array.dimensions.empty() && !(own[0].as_bool() && own[2].as_bool()))
      return BadSubscript("array slice subscript must provide both boundaries")
          .WithDetail("When assigning to a slice of an empty array value, slice boundaries must be fully specified.");
    const int64_t lower = own[0].as_bool() ? own[1].as_int() : slice[i].lower;
    const int64_t upper = own[2].as_bool() ? own[3].as_int() : int64_t(slice[i].lower) + slice[i].length - 1;
    const bool is_empty_of_empty = array.dimensions.empty() && upper + 1 == lower;
    if (lower > upper && !is_empty_of_empty) return BadSubscript("upper bound cannot be less than lower bound");
    if (upper - lower + 1 >= kElementsMax) return TooLarge();
    if (upper == INT32_MAX)
      return Status(Code::kResourceExhausted, "54000", "array lower bound is too large: " + std::to_string(lower));
    slice[i] = {int32_t(upper - lower + 1), int32_t(lower)};
  }
  return slice;
}

// Only an array of one dimension grows; an empty one takes the bounds of the slice.
Status MakeRoomForSlice(Array& array, const std::vector<ArrayDimension>& slice, size_t source_count) {
  const auto last = [](const ArrayDimension& d) { return int64_t(d.lower) + d.length - 1; };
  for (size_t i = 0; array.dimensions.size() > 1 && i < slice.size(); ++i) {
    if (slice[i].lower < array.dimensions[i].lower || last(slice[i]) > last(array.dimensions[i]))
      return BadSubscript("array subscript out of range");
  }
  int64_t count = 1;
  for (const ArrayDimension& d : slice) {
    count *= d.length;
    if (count >= kElementsMax) return TooLarge();
  }
  if (size_t(count) > source_count) return BadSubscript("source array too small");
  if (array.dimensions.size() == 1) {
    RETURN_IF_ERROR(ExtendTo(array, slice[0].lower));
    return ExtendTo(array, last(slice[0]));
  }
  if (array.dimensions.empty() && count > 0) {
    array.dimensions = slice;
    array.elements.resize(size_t(count));
  }
  return OkStatus();
}

Status AssignSlice(EvalContext& context, Args args, Datum* out) {
  const Args bounds = args.subspan(2);
  if (std::ranges::any_of(bounds, &Datum::is_null))
    return {Code::kInvalidArgument, "22004", "array subscript in assignment must not be null"};
  Array array;
  array.element = ElementTypeOf(context.argument_types[0]);
  if (!args[0].is_null()) array = Array::Unpack(args[0]);
  if (!args[1].is_null()) {  // assigning NULL to a slice changes nothing
    Array source = Array::Unpack(args[1]);
    ASSIGN_OR_RETURN(const std::vector<ArrayDimension> slice, AssignedSlice(array, bounds));
    RETURN_IF_ERROR(MakeRoomForSlice(array, slice, source.elements.size()));
    size_t next = 0;
    for (size_t at = 0; at < array.elements.size(); ++at) {
      bool is_inside = true;
      for (size_t i = slice.size(), rest = at; is_inside && i-- > 0; rest /= size_t(array.dimensions[i].length)) {
        const ArrayDimension& d = array.dimensions[i];
        const int64_t offset = int64_t(rest % size_t(d.length)) + d.lower - slice[i].lower;
        is_inside = offset >= 0 && offset < slice[i].length;
      }
      if (is_inside) array.elements[at] = std::move(source.elements[next++]);
    }
  }
  *out = array.Pack();
  return OkStatus();
}

Function Bracket(std::string_view name, Evaluator evaluate) {
  Function f;
  f.name = name;
  f.variadic_any = true;
  f.strict = false;
  f.needs_argument_types = true;
  f.evaluate = evaluate;
  return f;
}

}  // namespace

const Function& ArrayConstructor() {
  static const Function kFunction = Bracket("array", &Construct);
  return kFunction;
}
const Function& ArraySubscript() {
  static const Function kFunction = Bracket("array_subscript", &Subscript);
  return kFunction;
}
const Function& ArrayAssignment() {
  static const Function kFunction = Bracket("array_assignment", &AssignElement);
  return kFunction;
}
const Function& ArraySliceAssignment() {
  static const Function kFunction = Bracket("array_slice_assignment", &AssignSlice);
  return kFunction;
}
const Function& ArraySlice() {
  static const Function kFunction = Bracket("array_slice", &Slice);
  return kFunction;
}

}  // namespace orrery::sql
