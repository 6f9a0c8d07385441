#include "sql/catalog/copy/value_translation.h"

#include <algorithm>
#include <utility>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/stored_row.h"
#include "orrery/sql/types/text_search.h"

namespace orrery::sql {

namespace {

constexpr size_t kPackedWordBytes = 4;

bool IsReferenceType(Oid type) {
  constexpr Oid kTypes[] = {oid::kRegproc, oid::kRegprocedure, oid::kRegoper, oid::kRegoperator, oid::kRegclass,
                            oid::kRegtype, oid::kRegnamespace, kRegconfig,    oid::kRegcollation};
  return std::ranges::count(kTypes, type) > 0;
}

bool TakePackedWord(std::span<char>& in, uint32_t& word) {
  if (in.size() < kPackedWordBytes) return false;
  word = 0;
  for (const char byte : in.first(kPackedWordBytes)) word = word << 8 | uint8_t(byte);
  in = in.subspan(kPackedWordBytes);
  return true;
}

void SetPackedWord(char* at, uint32_t word) {
  for (size_t i = kPackedWordBytes; i-- > 0; word >>= 8) at[i] = char(word);
}

class TableTranslator final : public RowTranslator {
 public:
  TableTranslator(std::shared_ptr<const ValueTranslation> values, ValueTranslation::Columns columns, TablePtr copy)
      : values_(std::move(values)), columns_(std::move(columns)), copy_(std::move(copy)) {}

  Status Add(std::string_view key, std::string_view value, const Emit& emit) override {
    if (!chunks_key_.empty() && !key.starts_with(chunks_key_)) RETURN_IF_ERROR(EmitChunks(emit));
    std::string_view rest = key;
    uint64_t index = 0;
    if (!ordered::ReadUint(rest, index)) return Malformed();
    if (index == 0) return AddChunk(key, rest, value, emit);
    if (index > copy_->descriptor.primary_index) hashes_.clear();
    if (!value.starts_with(char(kValuesApartMark))) {
      ASSIGN_OR_RETURN(const std::string tuple, values_->TranslateTuple(columns_, value));
      return emit(key, tuple);
    }
    MarkedRow row;
    RETURN_IF_ERROR(wire::Decode(value.substr(1), row));
    ASSIGN_OR_RETURN(row.tuple, values_->TranslateTuple(columns_, row.tuple));
    for (ValuePointer& pointer : row.values) {
      if (!columns_.contains(pointer.column_id)) continue;
      const auto translated = hashes_.find({pointer.column_id, pointer.hash});
      if (translated == hashes_.end()) return Malformed();
      pointer.hash = translated->second;
    }
    return emit(key, char(kValuesApartMark) + wire::Encode(row));
  }

  bool is_resumable() const override { return chunks_key_.empty() && hashes_.empty(); }

 private:
  Status Malformed() const { return DataLossError("table \"" + copy_->name() + "\" has a malformed row"); }

  // `rest` is the key after the index number.
  Status AddChunk(std::string_view key, std::string_view rest, std::string_view chunk, const Emit& emit) {
    if (BucketsOf(copy_->indexes[0]) > 0 && !rest.empty()) rest.remove_prefix(1);
    for (const Table::KeyPart& part : copy_->key()) RETURN_IF_ERROR(SkipKeyColumn(rest, part.type, part.direction));
    if (!ordered::ReadUint(rest, chunks_column_)) return Malformed();
    if (!columns_.contains(chunks_column_)) return emit(key, chunk);
    chunks_key_ = key.substr(0, key.size() - rest.size());
    chunks_ += chunk;
    return OkStatus();
  }

  Status EmitChunks(const Emit& emit) {
    std::string value = std::exchange(chunks_, {});
    uint64_t& hash = hashes_[{chunks_column_, Hash64(value)}];
    if (!values_->Translate(columns_.at(chunks_column_), value)) return Malformed();
    hash = Hash64(value);
    for (size_t offset = 0; offset < value.size(); offset += kValueChunkBytes) {
      std::string key = chunks_key_;
      ordered::AppendUint(key, offset / kValueChunkBytes);
      RETURN_IF_ERROR(emit(key, std::string_view(value).substr(offset, kValueChunkBytes)));
    }
    chunks_key_.clear();
    return OkStatus();
  }

  const std::shared_ptr<const ValueTranslation> values_;
  const ValueTranslation::Columns columns_;
  const TablePtr copy_;
  // The large value that is being assembled. The key lacks the chunk's number.
  std::string chunks_key_;
  uint64_t chunks_column_ = 0;
  std::string chunks_;
  // All chunks precede the rows, which have the hashes of their large values: the new ones by column and old hash.
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> hashes_;
};

}  // namespace

ValueTranslation::ValueTranslation(const DatabaseCatalog& source, Renumbering ids) : ids_(std::move(ids)) {
  for (const TypeDescriptor& type : source.types) {
    constexpr Kind kKinds[] = {Kind::kPlain, Kind::kDomain, Kind::kRow, Kind::kRange, Kind::kMultirange};
    const auto oid = Oid(type.id.value());
    if (size_t(type.kind) < std::size(kKinds)) shapes_[oid] = {kKinds[size_t(type.kind)], type.base};
    if (type.kind == UserTypeKind::kComposite) shapes_[oid].inner = oid;
    shapes_[Oid(type.array.value())] = {Kind::kArray, oid};
    fields_[oid] = type.attributes;
  }
  for (const RoutinePtr& type : RoutinesOf(source.descriptor)) {
    if (type->kind != RoutineKind::kRowType) continue;
    shapes_[type->id] = {Kind::kRow, type->id};
    shapes_[type->id - 1] = {Kind::kArray, type->id};
    fields_[type->id] = type->fields;
  }
}

ValueTranslation::Shape ValueTranslation::ShapeOf(Oid type) const {
  for (auto found = shapes_.find(type); found != shapes_.end(); found = shapes_.find(type)) {
    if (found->second.kind != Kind::kDomain) return found->second;
    type = found->second.inner;
  }
  if (IsReferenceType(type)) return {Kind::kReference, type};
  if (type == oid::kRecord) return {Kind::kRow, type};
  return type < kFirstUserOid && IsReferenceType(ElementTypeOf(type)) ? Shape{Kind::kArray, ElementTypeOf(type)}
                                                                      : Shape();
}

bool ValueTranslation::HasReferences(Oid type) const {
  std::set<Oid> seen;
  for (std::vector<Oid> pending{type}; !pending.empty();) {
    const Shape shape = ShapeOf(pending.back());
    pending.pop_back();
    if (shape.kind == Kind::kReference) return true;
    if (shape.kind == Kind::kPlain) continue;
    if (shape.kind != Kind::kRow) pending.push_back(shape.inner);
    if (shape.kind != Kind::kRow || !fields_.contains(shape.inner) || !seen.insert(shape.inner).second) continue;
    for (const TypeAttribute& field : fields_.at(shape.inner))
      if (!field.dropped) pending.push_back(field.type);
  }
  return false;
}

bool ValueTranslation::TakeType(std::span<char>& in, Oid& type) const {
  if (!TakePackedWord(in, type)) return false;
  SetPackedWord(in.data() - kPackedWordBytes, ids_.NewOid(type));
  return true;
}

bool ValueTranslation::TakeValue(std::span<char>& in, Column column) const {
  uint32_t size = 0;
  if (!TakePackedWord(in, size)) return false;
  if (int32_t(size) < 0) return true;  // NULL
  return size <= in.size() && Translate(column, std::exchange(in, in.subspan(size)).first(size));
}

bool ValueTranslation::TakeRange(std::span<char>& in, Column bound) const {
  constexpr uint8_t kEmpty = 0x01, kNoLowerBound = 0x08, kNoUpperBound = 0x10;
  if (in.empty()) return false;
  const auto flags = uint8_t(in[0]);
  in = in.subspan(1);
  return ((flags & (kEmpty | kNoLowerBound)) != 0 || TakeValue(in, bound)) &&
         ((flags & (kEmpty | kNoUpperBound)) != 0 || TakeValue(in, bound));
}

bool ValueTranslation::Translate(Column column, std::span<char> value) const {
  const Shape shape = ShapeOf(column.type);
  Column inner{shape.inner, column.keeps_references};
  uint32_t count = 0;
  uint32_t word = 0;
  bool is_good = true;
  switch (shape.kind) {
    case Kind::kReference:
      if (!TakePackedWord(value, word)) return false;
      if (!column.keeps_references)
        SetPackedWord(value.data() - kPackedWordBytes, ids_.NewReference(shape.inner, word));
      return true;
    case Kind::kArray:
      is_good = TakePackedWord(value, count) && TakePackedWord(value, word) && TakeType(value, inner.type);
      for (count *= 2; is_good && count > 0; --count) is_good = TakePackedWord(value, word);  // lengths and bounds
      while (is_good && !value.empty() && Affects(inner.type)) is_good = TakeValue(value, inner);
      return is_good;
    case Kind::kRow:
      for (is_good = TakePackedWord(value, count); is_good && count > 0; --count)
        is_good = TakeType(value, inner.type) && TakeValue(value, inner);
      return is_good;
    case Kind::kRange: return TakeType(value, word) && TakeRange(value, inner);
    case Kind::kMultirange:
      for (is_good = TakeType(value, word) && TakePackedWord(value, count); is_good && count > 0; --count)
        is_good = TakePackedWord(value, word) && TakeRange(value, inner);
      return is_good;
    default: return true;
  }
}

StatusOr<std::string> ValueTranslation::TranslateTuple(const Columns& columns, std::string_view tuple) const {
  const auto integer = [&](uint64_t id, int64_t value) -> int64_t {
    const auto column = columns.find(id);
    if (column == columns.end() || column->second.keeps_references) return value;
    const Shape shape = ShapeOf(column->second.type);
    return shape.kind == Kind::kReference ? ids_.NewReference(shape.inner, Oid(value)) : value;
  };
  const auto bytes = [&](uint64_t id, std::span<char> value) {
    const auto column = columns.find(id);
    return column == columns.end() || Translate(column->second, value);
  };
  return EditTuple(tuple, {integer, bytes});
}

std::shared_ptr<RowTranslator> NewRowTranslator(std::shared_ptr<const ValueTranslation> values,
                                                ValueTranslation::Columns columns, TablePtr copy) {
  return std::make_shared<TableTranslator>(std::move(values), std::move(columns), std::move(copy));
}

}  // namespace orrery::sql
