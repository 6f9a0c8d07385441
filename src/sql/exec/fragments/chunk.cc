#include "sql/exec/fragments/chunk.h"

#include <algorithm>
#include <utility>

#include "orrery/base/hash.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/loops.h"
#include "sql/exec/dml/values_apart.h"
#include "sql/exec/table_rows.h"

namespace orrery::sql::columnar {
namespace {

// All that a column's values depend on, beside the stored rows. Schema changes therefore need no invalidation.
std::string ColumnIdentity(const ColumnDescriptor& column) {
  return std::to_string(column.id) + ' ' + std::to_string(RepresentedAs(column.type)) + ' ' +
         column.missing.value_or("");
}

// A RowReader that also reads the other columns of rows that have values apart.
class ChunkRowReader {
 public:
  ChunkRowReader(const Fragment& fragment, std::span<const uint32_t> ordinals)
      : fragment_(fragment), ordinals_(ordinals), reader_(*fragment.table, fragment.index, ordinals) {}

  Status Read(std::string_view key, std::string_view value, std::span<Datum> row) {
    if (fragment_.index == 0 && value.starts_with(char(kValuesApartMark))) {
      ASSIGN_OR_RETURN(tuple_, TupleOfMarkedRow(*fragment_.table, value, ordinals_));
      value = tuple_;
    }
    return reader_.Read(key, value, row);
  }

 private:
  const Fragment& fragment_;
  const std::span<const uint32_t> ordinals_;
  const RowReader reader_;
  std::string tuple_;
};

VectorPtr Concatenate(const Vector& first, const Vector& second) {
  Vector out = first;
  if (first.form != Form::kCoded || first.dictionary->size() > kSmallDictionary) {
    out.AppendAll(second);
    return Share(std::move(out));
  }
  Vector dictionary = *first.dictionary;
  for (size_t i = 0; i < second.size(); ++i) out.Push(int64_t(dictionary.size() + i), second.IsNull(i) ? kNullTag : 0);
  dictionary.AppendAll(second);
  out.dictionary = Share(std::move(dictionary));
  return Share(std::move(out));
}

// Merges the differences into the chunk's rows, batch by batch.
class Patcher {
 public:
  Patcher(const Chunk& chunk, const KvBlock& differences, const Fragment& fragment)
      : chunk_(chunk),
        cursor_(differences.Begin()),
        reader_(fragment, fragment.ordinals),
        added_(fragment.scanned()),
        row_(fragment.ordinals.size()) {
    cursor_.Next();  // the marker
    Advance();
  }

  // `batch` has the rows from `begin` on. Takes the keys whose place is before the row `end`.
  Status Apply(size_t begin, size_t end, ColumnBatch& batch) {
    if (place_ >= end) return OkStatus();
    Selection order;
    uint32_t next = 0;
    for (; place_ < end; Advance()) {
      while (begin + next < place_) order.push_back(next++);
      if (next < batch.size && chunk_.KeyAt(place_) == cursor_.key()) ++next;
      if (cursor_.value().empty()) continue;
      RETURN_IF_ERROR(reader_.Read(cursor_.key(), cursor_.value().substr(1), row_));
      order.push_back(uint32_t(batch.size + added_.size()));
      added_.AddRow(row_);
    }
    while (next < batch.size) order.push_back(next++);
    ColumnBatch added = added_.Finish();
    for (size_t i = 0; i < batch.columns.size() && added.size > 0; ++i)
      if (batch.columns[i].values) batch.columns[i] = {Concatenate(*batch.Values(i), *added.Values(i))};
    batch = batch.Take(std::move(order));
    return OkStatus();
  }

 private:
  void Advance() { place_ = cursor_.Next() ? chunk_.LowerBound(cursor_.key()) : SIZE_MAX; }

  const Chunk& chunk_;
  KvBlock::Cursor cursor_;
  size_t place_ = 0;  // of the cursor's key
  ChunkRowReader reader_;
  BatchBuilder added_;
  OwnedRow row_;
};

}  // namespace

std::string_view Chunk::KeyAt(size_t row) const {
  const size_t begin = row == 0 ? 0 : key_ends[row - 1];
  return std::string_view(keys).substr(begin, key_ends[row] - begin);
}

size_t Chunk::LowerBound(std::string_view key) const {
  const auto is_before = [&](const uint32_t& end) { return KeyAt(size_t(&end - key_ends.data())) < key; };
  return size_t(std::partition_point(key_ends.begin(), key_ends.end(), is_before) - key_ends.begin());
}

uint64_t Chunk::bytes() const {
  uint64_t total = sizeof(Chunk) + keys.size() + 4 * key_ends.size() + (image ? image->bytes_max() : 0);
  for (const auto& [identity, values] : columns)
    total += identity.size() + values->bytes() + (values->dictionary ? values->dictionary->bytes() : 0);
  return total;
}

ColumnBatch Chunk::ColumnsOf(const Fragment& fragment) const {
  ColumnBatch out{size(), std::vector<Column>(fragment.ordinals.size())};
  for (size_t i = 0; i < out.columns.size(); ++i) {
    const auto found = columns.find(ColumnIdentity(fragment.table->columns()[fragment.ordinals[i]]));
    if (found != columns.end() && fragment.scanned()[i]) out.columns[i].values = found->second;
  }
  return out;
}

bool Chunk::HasColumnsOf(const Fragment& fragment) const {
  return std::ranges::equal(ColumnsOf(fragment).columns, fragment.scanned(),
                            [](const Column& c, bool is_read) { return c.values || !is_read; });
}

uint64_t HashRows(const KvBlock& rows, uint64_t seed) {
  for (auto row = rows.Begin(); row.Next();) seed = Hash64(row.value(), Hash64(row.key(), seed));
  return seed;
}

StatusOr<Chunk> DecodeChunk(const KvBlock& rows, const Fragment& fragment, const Chunk* previous, uint64_t hash_seed) {
  Chunk out{.hash = HashRows(rows, hash_seed), .row_bytes = rows.bytes()};
  const std::vector<ColumnDescriptor>& all = fragment.table->columns();
  ColumnMask is_read(all.size());
  for (size_t i = 0; i < fragment.ordinals.size(); ++i)
    if (fragment.scanned()[i]) is_read[fragment.ordinals[i]] = true;
  // Queries evidently differ in their columns. Decoding the small ones now spares a scan for each.
  if (previous != nullptr && fragment.index == 0 && !previous->columns.empty() && !previous->HasColumnsOf(fragment)) {
    constexpr size_t kColumnsMax = 24;
    constexpr Oid kSmall[] = {oid::kBool, oid::kDate, oid::kFloat8, oid::kNumeric, oid::kTimestamp, oid::kTimestamptz};
    for (size_t i = 0; i < std::min(all.size(), kColumnsMax); ++i)
      if (!all[i].hidden && (IsIntegerType(all[i].type) || std::ranges::count(kSmall, all[i].type) > 0))
        is_read[i] = true;
  }
  std::vector<uint32_t> ordinals;
  for (uint32_t i = 0; i < all.size(); ++i) {
    const std::string identity = ColumnIdentity(all[i]);
    const bool was_cached = previous != nullptr && previous->columns.contains(identity);
    if (was_cached && previous->hash == out.hash && previous->size() == rows.count()) {
      out.columns[identity] = previous->columns.at(identity);
    } else if (was_cached || is_read[i]) {
      ordinals.push_back(i);
    }
  }
  ChunkRowReader reader(fragment, ordinals);
  std::vector<Vector> columns(ordinals.size());
  for (Vector& column : columns) column.words.reserve(rows.count());
  out.key_ends.reserve(rows.count());
  OwnedRow row(ordinals.size());
  KvBlock::Cursor cursor = rows.Begin();
  while (cursor.Next()) {
    const Status read = reader.Read(cursor.key(), cursor.value(), row);
    if (!read.ok() && previous != nullptr)
      return DecodeChunk(rows, fragment, nullptr, hash_seed);  // with fewer columns
    RETURN_IF_ERROR(read);
    for (size_t i = 0; i < row.size(); ++i) columns[i].Append(row[i]);
    out.keys += cursor.key();
    out.key_ends.push_back(uint32_t(out.keys.size()));
  }
  if (cursor.malformed()) return DataLossError("malformed scan result");
  out.keys.shrink_to_fit();
  for (size_t i = 0; i < ordinals.size(); ++i)
    out.columns[ColumnIdentity(all[ordinals[i]])] = Pack(std::move(columns[i]));
  return out;
}

StatusOr<std::vector<ColumnBatch>> ReadChunk(const Chunk& chunk, const kv::Span& span, const KvBlock& differences,
                                             const Fragment& fragment) {
  const uint32_t seed = fragment.settings.seed;
  const size_t batch_rows = seed == 0 ? kBatchRows : 1 + seed % 5 + chunk.size() / 16;
  const ColumnBatch all = chunk.ColumnsOf(fragment);
  Patcher patcher(chunk, differences, fragment);
  std::vector<ColumnBatch> out;
  const size_t last = chunk.LowerBound(span.end);
  for (size_t begin = chunk.LowerBound(span.start); begin < last || out.empty(); begin += batch_rows) {
    const size_t end = std::min(last, begin + batch_rows);
    RETURN_IF_ERROR(patcher.Apply(begin, end == last ? SIZE_MAX : end, out.emplace_back(all.Slice(begin, end))));
  }
  return out;
}

bool MayContribute(const Chunk& chunk, const Fragment& fragment) {
  std::vector<Column> columns = chunk.ColumnsOf(fragment).columns;  // those of the scan that reach the current step
  const auto may_compare = [&](size_t column, unsigned orders, int64_t value) {
    if (column >= columns.size() || !columns[column].values || columns[column].values->form != Form::kInt) return true;
    const auto [min, max] = columns[column].values->bounds;
    return (orders & ((min < value ? kLess : 0) | (max > value ? kGreater : 0) |
                      (min <= value && value <= max ? kEqual : 0))) != 0;
  };
  for (const Step& step : fragment.steps) {
    if (step.drops_unmatched()) {
      const auto [min, max] = step.table->bounds();
      if (!may_compare(step.keys[0], kGreater | kEqual, min) || !may_compare(step.keys[0], kLess | kEqual, max))
        return false;
    }
    if (step.kind == Step::Kind::kJoin) continue;
    if (step.kind != Step::Kind::kFilter) break;
    for (const BatchExpr& condition : step.exprs) {
      const unsigned orders = IntegerComparison(*condition.expr);
      const std::vector<ExprPtr>& args = condition.expr->args;
      if (orders != 0 && args[0]->kind == Expr::Kind::kSlot && args[1]->kind == Expr::Kind::kConstant &&
          args[1]->value.kind() == Datum::Kind::kInt && !may_compare(args[0]->index, orders, args[1]->value.as_int()))
        return false;
    }
  }
  return true;
}

}  // namespace orrery::sql::columnar
