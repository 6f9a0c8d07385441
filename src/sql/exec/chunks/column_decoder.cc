#include "sql/exec/chunks/column_decoder.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql::columnar {
namespace {

constexpr size_t kGroupRows = 256;  // their bytes stay in the CPU's cache from one column to the next

// docs/formats/rows.md, "Value tuples".
constexpr char kTupleHead = 1;
enum class TupleWire : uint8_t { kNull, kVarint, kFixed8, kBytes, kFalse, kTrue, kNumeric, kInterval };

// A value of a tuple: its number, or the length of its bytes.
struct TupleField {
  uint64_t number;
  const char* bytes;
  TupleWire wire;
};
using GroupFields = std::array<TupleField, kGroupRows>;

[[gnu::always_inline]] inline bool TakeTupleVarint(std::string_view& in, uint64_t& value) {
  // Lengths vary from row to row, so the usual ones are found without a branch.
  if (uint32_t word = 0; in.size() >= sizeof word) {
    std::memcpy(&word, in.data(), sizeof word);
    if (const uint32_t ends = ~word & 0x80808080; ends != 0) {
      word &= ends ^ (ends - 1);
      value = (word & 0x7F) | (word >> 1 & 0x3F80) | (word >> 2 & 0x1FC000) | (word >> 3 & 0xFE00000);
      const size_t size = size_t(std::countr_zero(ends)) / 8 + 1;
      in = {in.data() + size, in.size() - size};
      return true;
    }
  }
  value = 0;
  for (size_t i = 0; i < std::min<size_t>(in.size(), 10); ++i) {
    value |= uint64_t(in[i] & 0x7F) << (7 * i);
    if ((in[i] & 0x80) != 0) continue;
    in = {in.data() + i + 1, in.size() - i - 1};
    return true;
  }
  return false;
}

// False unless the next column is `delta` after the previous one.
[[gnu::always_inline]] inline bool TakeTupleField(std::string_view& in, unsigned delta, TupleField& out) {
  if (in.empty() || uint8_t(in[0]) >> 3 != delta) return false;
  out.wire = TupleWire(in[0] & 7);
  in = {in.data() + 1, in.size() - 1};
  if (out.wire == TupleWire::kVarint) return TakeTupleVarint(in, out.number);
  if (out.wire == TupleWire::kInterval) {
    uint64_t months = 0;
    uint64_t days = 0;
    return TakeTupleVarint(in, months) && TakeTupleVarint(in, days) && TakeTupleVarint(in, out.number);
  }
  out.number = out.wire == TupleWire::kFixed8 ? 8 : 0;
  if ((out.wire == TupleWire::kBytes || out.wire == TupleWire::kNumeric) && !TakeTupleVarint(in, out.number))
    return false;
  if (out.number > in.size()) return false;
  out.bytes = in.data();
  in = {in.data() + out.number, in.size() - out.number};
  return true;
}

// The same for each row. Most have the first row's wire type, and strings of less than 128 bytes.
bool TakeTupleFields(std::span<std::string_view> rests, unsigned delta, TupleField* out) {
  const char head = rests[0][0];
  const auto wire = TupleWire(head & 7);
  const bool has_length = wire == TupleWire::kBytes || wire == TupleWire::kNumeric;
  for (std::string_view& rest : rests) {
    std::string_view in = rest;
    TupleField field{0, nullptr, wire};
    const bool is_usual = in.size() >= 2 && in[0] == head;
    if (is_usual && wire == TupleWire::kVarint) {
      in = {in.data() + 1, in.size() - 1};
      if (!TakeTupleVarint(in, field.number)) return false;
    } else if (is_usual && has_length && uint8_t(in[1]) <= std::min<size_t>(0x7F, in.size() - 2)) {
      field = {uint8_t(in[1]), in.data() + 2, wire};
      in = {field.bytes + field.number, in.size() - 2 - field.number};
    } else if (!TakeTupleField(in, delta, field)) {
      return false;
    }
    rest = in;
    *out++ = field;
  }
  return true;
}

// Takes an ascending integer or NULL off each key. False if one is malformed.
bool TakeKeyFields(std::span<std::string_view> rests, TupleField* out) {
  for (std::string_view& rest : rests) {
    if (rest.empty()) return false;
    const auto marker = uint8_t(rest[0]);
    rest.remove_prefix(1);
    int64_t value = 0;
    const bool is_null = marker == ordered::kNullMarker;
    if (!is_null && (marker != ordered::kNotNullMarker || !ordered::ReadInt(rest, value))) return false;
    *out++ = {wire::ZigZag(value), nullptr, is_null ? TupleWire::kNull : TupleWire::kVarint};
  }
  return true;
}

// False, and nothing is appended, unless all values suit the vector's form and scale.
bool TryAppendWords(std::span<const TupleField> fields, Vector& to) {
  if (to.form != Form::kInt && to.form != Form::kDecimal) return false;
  const size_t before = to.words.size();
  to.words.resize(before + fields.size());
  int64_t* word = to.words.data() + before;
  bool has_nulls = false;
  for (const TupleField& field : fields) {
    unsigned scale = 0;
    has_nulls |= field.wire == TupleWire::kNull;
    if (field.wire != TupleWire::kNumeric) {
      *word++ = wire::UnZigZag(field.number);
    } else if (!ReadDecimal({field.bytes, field.number}, *word++, scale) || scale != to.scale) {
      to.words.resize(before);
      return false;
    }
  }
  if (has_nulls || !to.tags.empty()) to.tags.resize(to.words.size());
  for (size_t i = 0; has_nulls && i < fields.size(); ++i)
    to.tags[before + i] = fields[i].wire == TupleWire::kNull ? kNullTag : 0;
  return true;
}

// kNull if the type needs the general reader.
TupleWire DirectWireOf(Oid type) {
  if (type == oid::kNumeric) return TupleWire::kNumeric;
  if (type == oid::kFloat8) return TupleWire::kFixed8;
  if (type == oid::kText || type == oid::kVarchar || type == oid::kBpchar) return TupleWire::kBytes;
  return type != oid::kBool && IsOrderedLikeWords(type) ? TupleWire::kVarint : TupleWire::kNull;
}

// Gives strings a dictionary for as long as they are few.
class StringColumn {
 public:
  void Append(std::string_view text, Vector& to) {
    if (to.form == Form::kNull) to.form = Form::kCoded;
    if (to.form == Form::kCoded && codes_.size() >= kSmallDictionary) Expand(to);
    if (to.form != Form::kCoded) return to.Append(Datum::Bytes(text));
    const auto [code, is_new] = codes_.try_emplace(text, int64_t(codes_.size()));
    if (is_new) dictionary_.Append(Datum::Bytes(text));
    to.Push(code->second, 0);
  }
  void Finish(Vector& to) {
    if (to.form == Form::kCoded) to.dictionary = Share(std::move(dictionary_));
  }
  void Expand(Vector& to) {
    if (to.form != Form::kCoded) return;
    Finish(to);
    const Vector coded = std::exchange(to, {.form = Form::kDatum});
    to.datums.reserve(coded.words.capacity());
    to.AppendAll(coded);
  }

 private:
  absl::flat_hash_map<std::string_view, int64_t> codes_;  // of the stored bytes
  Vector dictionary_{.form = Form::kDatum};
};

// Decodes a group of rows one column at a time, which lets the CPU overlap the rows. That requires tuples with the same
// columns and values of the common types. RowReader does the rest.
class GroupDecoder {
 public:
  GroupDecoder(const Table& table, uint32_t index, std::span<const uint32_t> ordinals, size_t rows)
      : table_(table), index_(index), columns_(ordinals.size()) {
    const std::vector<Table::KeyPart> key = KeyPartsOf(table, index);
    const auto integers_end = std::ranges::find_if_not(key, [](const Table::KeyPart& part) {
      return IsIntegerType(part.type) && part.direction == ordered::Direction::kAscending;
    });
    for (size_t slot = 0; slot < ordinals.size(); ++slot) {
      columns_[slot].words.reserve(rows);
      const ColumnDescriptor& column = table.columns()[ordinals[slot]];
      const TupleWire wire = DirectWireOf(column.type);
      const bool is_direct = wire != TupleWire::kNull && EntriesHave(table, index, ordinals[slot]) &&
                             std::ranges::count(key, ordinals[slot], &Table::KeyPart::ordinal) == 0;
      if (is_direct) direct_.push_back({column.id, wire, slot});
      const auto part = std::ranges::find(key, ordinals[slot], &Table::KeyPart::ordinal);
      const bool is_in_key = part < integers_end && EntriesHave(table, index, ordinals[slot]);
      if (is_in_key) in_key_.push_back({uint32_t(part - key.begin()), TupleWire::kVarint, slot});
      if (is_in_key) key_fields_.resize(std::max<size_t>(key_fields_.size(), in_key_.back().id + 1));
      if (!is_direct && !is_in_key) others_.Add(slot, ordinals[slot]);
      all_.Add(slot, ordinals[slot]);
    }
    std::ranges::sort(direct_, {}, &Direct::id);
    fields_.resize(direct_.size() + 1);
  }

  Status Add(std::span<const std::string_view> keys, std::span<const std::string_view> values) {
    const bool is_uniform = (direct_.empty() || FindFields(values)) && (in_key_.empty() || FindKeyFields(keys));
    for (Direct& column : in_key_)
      if (is_uniform) AppendFields(column, std::span(key_fields_[column.id]).first(keys.size()));
    for (size_t i = 0; i < direct_.size(); ++i) {
      if (is_uniform) {
        AppendFields(direct_[i], std::span(fields_[i]).first(values.size()));
      } else {
        direct_[i].strings.Expand(columns_[direct_[i].slot]);
      }
    }
    return ReadRows(is_uniform ? others_ : all_, keys, values);
  }

  std::vector<Vector> Finish() {
    for (Direct& column : direct_) column.strings.Finish(columns_[column.slot]);
    return std::move(columns_);
  }

 private:
  struct Direct {
    uint32_t id = 0;
    TupleWire wire = TupleWire::kNull;
    size_t slot = 0;
    StringColumn strings = {};
  };
  struct General {
    std::vector<size_t> slots;
    std::vector<uint32_t> ordinals;
    std::optional<RowReader> reader;
    void Add(size_t slot, uint32_t ordinal) {
      slots.push_back(slot);
      ordinals.push_back(ordinal);
    }
  };

  bool FindKeyFields(std::span<const std::string_view> keys) {
    const size_t offset = ColumnsOffset(table_.indexes[index_]);
    std::array<std::string_view, kGroupRows> rests;
    for (size_t row = 0; row < keys.size(); ++row) rests[row] = keys[row].substr(std::min(offset, keys[row].size()));
    return std::ranges::all_of(key_fields_, [&](GroupFields& fields) {
      return TakeKeyFields(std::span(rests).first(keys.size()), fields.data());
    });
  }

  bool FindFields(std::span<const std::string_view> values) {
    std::array<std::string_view, kGroupRows> rests;
    for (size_t row = 0; row < values.size(); ++row) {
      if (!values[row].starts_with(kTupleHead)) return false;
      rests[row] = values[row].substr(1);
    }
    uint32_t id = 0;
    for (size_t next = 0; next < direct_.size();) {
      const unsigned delta = rests[0].empty() ? 0 : uint8_t(rests[0][0]) >> 3;
      if (delta == 0 || delta >= 16 || (id += delta) > direct_[next].id) return false;
      const bool is_wanted = id == direct_[next].id;
      GroupFields& fields = fields_[is_wanted ? next : direct_.size()];
      if (!TakeTupleFields(std::span(rests).first(values.size()), delta, fields.data())) return false;
      if (!is_wanted) continue;
      const auto is_expected = [wire = direct_[next++].wire](const TupleField& field) {
        return field.wire == TupleWire::kNull ||
               (field.wire == wire && (wire != TupleWire::kNumeric || field.number >= 2));
      };
      if (!std::ranges::all_of(std::span(fields).first(values.size()), is_expected)) return false;
    }
    return true;
  }

  void AppendFields(Direct& column, std::span<const TupleField> fields) {
    Vector& to = columns_[column.slot];
    if (TryAppendWords(fields, to)) return;
    for (const TupleField& field : fields) {
      if (field.wire == TupleWire::kVarint) {
        to.Append(Datum::Int(wire::UnZigZag(field.number)));
      } else if (field.wire == TupleWire::kNumeric) {
        to.AppendNumeric({field.bytes, field.number});
      } else if (field.wire == TupleWire::kBytes) {
        column.strings.Append({field.bytes, field.number}, to);
      } else if (field.wire == TupleWire::kFixed8) {
        double value = 0;
        std::memcpy(&value, field.bytes, sizeof value);
        to.form == Form::kFloat ? to.Push(std::bit_cast<int64_t>(value), 0) : to.Append(Datum::Float(value));
      } else {
        to.Append(Datum());
      }
    }
  }

  Status ReadRows(General& general, std::span<const std::string_view> keys, std::span<const std::string_view> values) {
    if (general.slots.empty()) return OkStatus();
    if (!general.reader) general.reader.emplace(table_, index_, general.ordinals);
    std::vector<Datum> row(general.slots.size());
    std::string tuple;
    for (size_t i = 0; i < keys.size(); ++i) {
      std::string_view value = values[i];
      if (index_ == 0 && value.starts_with(char(kValuesApartMark))) {
        ASSIGN_OR_RETURN(tuple, TupleOfMarkedRow(table_, value, general.ordinals));
        value = tuple;
      }
      RETURN_IF_ERROR(general.reader->Read(keys[i], value, row));
      for (size_t k = 0; k < row.size(); ++k) columns_[general.slots[k]].Append(row[k]);
    }
    return OkStatus();
  }

  const Table& table_;
  const uint32_t index_;
  std::vector<Vector> columns_;
  std::vector<Direct> direct_;           // by id
  std::vector<GroupFields> fields_;      // of these, and last of the columns that are skipped
  std::vector<Direct> in_key_;           // among its leading integers; their ids are their positions
  std::vector<GroupFields> key_fields_;  // by position
  General others_;
  General all_;
};

}  // namespace

StatusOr<std::vector<Vector>> DecodeColumns(const KvBlock& rows, const Table& table, uint32_t index,
                                            std::span<const uint32_t> ordinals) {
  if (ordinals.empty()) return std::vector<Vector>();
  GroupDecoder decoder(table, index, ordinals, rows.count());
  std::array<std::string_view, kGroupRows> keys;
  std::array<std::string_view, kGroupRows> values;
  KvBlock::Cursor cursor = rows.Begin();
  for (size_t count = kGroupRows; count == kGroupRows;) {
    for (count = 0; count < kGroupRows && cursor.Next(); ++count) {
      keys[count] = cursor.key();
      values[count] = cursor.value();
    }
    if (count > 0) RETURN_IF_ERROR(decoder.Add(std::span(keys).first(count), std::span(values).first(count)));
  }
  if (cursor.malformed()) return DataLossError("malformed scan result");
  return decoder.Finish();
}

}  // namespace orrery::sql::columnar
