#include "sql/exec/chunks/chunk.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "orrery/base/hash.h"
#include "sql/exec/chunks/column_decoder.h"
#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/loops.h"

namespace orrery::sql::columnar {
namespace {

std::string IdentityAt(const Fragment& fragment, uint32_t ordinal) {
  return ColumnIdentity(fragment.table->columns()[ordinal]);
}

int GrowthOf(const RowEdit& edit) { return int{edit.adds} - int{edit.removes}; }

// The number of the chunk's present rows before the key.
size_t RowsBefore(const Chunk& chunk, std::string_view key) {
  if (key <= chunk.span.start) return 0;
  if (key >= chunk.span.end) return chunk.size;
  auto rows = int64_t(chunk.keys->LowerBound(key));
  if (!chunk.changes) return size_t(rows);
  KvBlock::Cursor change = chunk.changes->rows.Begin();
  for (size_t i = 0; change.Next() && change.key() < key; ++i) rows += GrowthOf(chunk.changes->edits[i]);
  return size_t(rows);
}

// Replaces each of the columns, which have `rows` rows and are listed by ordinal.
Status EditColumns(const ChunkChanges& changes, size_t rows, const Fragment& fragment,
                   std::map<uint32_t, VectorPtr>& columns) {
  KvBlock added;
  KvBlock::Cursor change = changes.rows.Begin();
  for (size_t i = 0; change.Next(); ++i)
    if (changes.edits[i].adds) added.Append(change.key(), change.value());
  std::vector<uint32_t> ordinals;
  for (const auto& [ordinal, values] : columns) ordinals.push_back(ordinal);
  ASSIGN_OR_RETURN(const auto decoded, DecodeColumns(added, *fragment.table, fragment.index, ordinals));
  for (size_t i = 0; auto& [ordinal, values] : columns) values = ApplyEdits(values, rows, changes.edits, decoded[i++]);
  return OkStatus();
}

struct MergedChanges {
  ChunkChanges to_original;  // the earlier changes and the new ones
  ChunkChanges to_present;   // only the new ones
};

MergedChanges MergeChanges(const ChunkKeys& keys, const ChunkChanges& earlier, const KvBlock& differences) {
  MergedChanges out;
  KvBlock::Cursor old = earlier.rows.Begin();
  bool has_old = old.Next();
  const RowEdit* old_edit = earlier.edits.data();
  int64_t growth = 0;  // by the earlier edits before `old`
  const auto pass_old = [&] {
    growth += GrowthOf(*old_edit++);
    has_old = old.Next();
  };
  const auto add = [](ChunkChanges& to, std::string_view key, std::string_view value, const RowEdit& edit) {
    if (!edit.removes && !edit.adds) return;
    to.rows.Append(key, value);
    to.edits.push_back(edit);
  };
  KvBlock::Cursor change = differences.Begin();
  change.Next();  // the marker
  while (change.Next()) {
    for (; has_old && old.key() < change.key(); pass_old()) add(out.to_original, old.key(), old.value(), *old_edit);
    const auto place = uint32_t(keys.LowerBound(change.key()));
    const bool is_original = place < keys.size() && keys.At(place) == change.key();
    const bool was_changed = has_old && old.key() == change.key();
    const bool adds = !change.value().empty();
    const std::string_view value = change.value().substr(adds ? 1 : 0);
    add(out.to_original, change.key(), value, {place, is_original, adds});
    add(out.to_present, change.key(), value,
        {uint32_t(place + growth), was_changed ? old_edit->adds : is_original, adds});
    if (was_changed) pass_old();
  }
  for (; has_old; has_old = old.Next()) add(out.to_original, old.key(), old.value(), *old_edit++);
  return out;
}

// None unless the column has integers whose bounds are known.
std::optional<std::pair<int64_t, int64_t>> IntegerBounds(const Chunk& chunk, const std::string& identity) {
  if (const auto found = chunk.columns.find(identity); found != chunk.columns.end())
    return found->second->form == Form::kInt ? std::optional(found->second->bounds) : std::nullopt;
  const FilePart* const part = chunk.file && !chunk.changes ? chunk.file->FindColumn(identity) : nullptr;
  if (part == nullptr || part->form != Form::kInt) return std::nullopt;
  return std::pair(part->min, part->max);
}

}  // namespace

Chunk Chunk::OfFile(ColumnFilePtr file) {
  const FileHeader& header = file->header();
  return {.span = header.snapshot.span,
          .file = std::move(file),
          .size = header.snapshot.rows,
          .hash = header.hash,
          .row_bytes = header.row_bytes};
}

uint64_t Chunk::value_bytes() const {
  uint64_t total = keys ? keys->bytes.capacity() + 4 * keys->size() : 0;
  if (changes) total += changes->rows.bytes() + changes->edits.size() * sizeof(RowEdit);
  for (const auto& [identity, values] : columns)
    total += identity.size() + values->bytes() + (values->dictionary ? values->dictionary->bytes() : 0);
  return total;
}

uint64_t Chunk::other_bytes() const {
  constexpr uint64_t kBookkeepingBytes = 512;
  return kBookkeepingBytes + 4 * (span.start.size() + span.end.size()) + (file ? file->memory_bytes() : 0);
}

bool Chunk::HasColumnsOf(const Fragment& fragment) const {
  return std::ranges::all_of(ScannedOrdinals(fragment), [&](uint32_t ordinal) {
    const std::string identity = IdentityAt(fragment, ordinal);
    return columns.contains(identity) || (file && file->FindColumn(identity) != nullptr);
  });
}

void Chunk::DropColumnsExceptOf(const Fragment& fragment) {
  std::map<std::string, VectorPtr> kept;
  for (const uint32_t ordinal : ScannedOrdinals(fragment)) kept.insert(columns.extract(IdentityAt(fragment, ordinal)));
  columns = std::move(kept);
}

std::string ColumnIdentity(const ColumnDescriptor& column) {
  return std::to_string(column.id) + ' ' + std::to_string(RepresentedAs(column.type)) + ' ' +
         column.missing.value_or("");
}

std::vector<uint32_t> ScannedOrdinals(const Fragment& fragment) {
  std::vector<uint32_t> out;
  for (size_t i = 0; i < fragment.ordinals.size(); ++i)
    if (fragment.scanned()[i]) out.push_back(fragment.ordinals[i]);
  return out;
}

uint64_t HashRows(const KvBlock& rows, uint64_t seed) {
  // The block's bytes are contiguous, and end with the last value.
  const char* begin = nullptr;
  const char* end = nullptr;
  for (auto row = rows.Begin(); row.Next(); end = row.value().data() + row.value().size()) {
    if (begin != nullptr) continue;
    begin = row.key().data();
    seed = Hash64(row.value(), Hash64(row.key(), seed));
  }
  return Hash64({begin, end}, seed);
}

StatusOr<Chunk> DecodeChunk(const KvBlock& rows, const Fragment& fragment, const Chunk* previous, uint64_t hash_seed) {
  Chunk out{.size = rows.count(), .hash = HashRows(rows, hash_seed), .row_bytes = rows.bytes()};
  const std::vector<ColumnDescriptor>& all = fragment.table->columns();
  ColumnMask is_read(all.size());
  for (const uint32_t ordinal : ScannedOrdinals(fragment)) is_read[ordinal] = true;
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
    if (was_cached && !previous->changes && previous->hash == out.hash && previous->size == out.size) {
      out.columns[identity] = previous->columns.at(identity);
    } else if (was_cached || is_read[i]) {
      ordinals.push_back(i);
    }
  }
  StatusOr<std::vector<Vector>> columns = DecodeColumns(rows, *fragment.table, fragment.index, ordinals);
  if (!columns.ok() && previous != nullptr) return DecodeChunk(rows, fragment, nullptr, hash_seed);  // with fewer
  RETURN_IF_ERROR(columns.status());
  for (size_t i = 0; i < ordinals.size(); ++i)
    out.columns[IdentityAt(fragment, ordinals[i])] = Pack(std::move((*columns)[i]));
  return out;
}

Status AddOriginalColumns(Chunk& chunk, const Fragment& fragment, const std::map<uint32_t, VectorPtr>& columns) {
  std::map<uint32_t, VectorPtr> edited = columns;
  if (chunk.changes && !edited.empty())
    RETURN_IF_ERROR(EditColumns(*chunk.changes, chunk.file->header().snapshot.rows, fragment, edited));
  for (auto& [ordinal, values] : edited) chunk.columns[IdentityAt(fragment, ordinal)] = std::move(values);
  return OkStatus();
}

Status FoldDifferences(Chunk& chunk, const KvBlock& differences, const Fragment& fragment) {
  const ChunkChanges none;
  MergedChanges merged = MergeChanges(*chunk.keys, chunk.changes ? *chunk.changes : none, differences);
  std::map<uint32_t, VectorPtr> columns;
  const auto edit = [&] {
    columns.clear();
    for (uint32_t i = 0; i < fragment.table->columns().size(); ++i)
      if (const auto found = chunk.columns.find(IdentityAt(fragment, i)); found != chunk.columns.end())
        columns[i] = found->second;
    return EditColumns(merged.to_present, chunk.size, fragment, columns);
  };
  if (!edit().ok()) {
    chunk.DropColumnsExceptOf(fragment);
    RETURN_IF_ERROR(edit());
  }
  chunk.columns.clear();
  for (auto& [ordinal, values] : columns) chunk.columns[IdentityAt(fragment, ordinal)] = std::move(values);
  for (const RowEdit& one : merged.to_present.edits) chunk.size = size_t(int64_t(chunk.size) + GrowthOf(one));
  chunk.changes =
      merged.to_original.edits.empty() ? nullptr : std::make_shared<ChunkChanges>(std::move(merged.to_original));
  return OkStatus();
}

std::vector<ColumnBatch> ReadChunk(const Chunk& chunk, const kv::Span& span, const Fragment& fragment) {
  const uint32_t seed = fragment.settings.seed;
  const size_t batch_rows = seed == 0 ? kBatchRows : 1 + seed % 5 + chunk.size / 16;
  ColumnBatch all{chunk.size, std::vector<Column>(fragment.ordinals.size())};
  for (size_t i = 0; i < all.columns.size(); ++i)
    if (fragment.scanned()[i]) all.columns[i].values = chunk.columns.at(IdentityAt(fragment, fragment.ordinals[i]));
  std::vector<ColumnBatch> out;
  const size_t last = RowsBefore(chunk, span.end);
  for (size_t begin = RowsBefore(chunk, span.start); begin < last; begin += batch_rows)
    out.push_back(all.Slice(begin, std::min(last, begin + batch_rows)));
  return out;
}

bool MayContribute(const Chunk& chunk, const Fragment& fragment) {
  size_t width = fragment.ordinals.size();  // the scan's columns that reach the current step
  const auto may_compare = [&](size_t column, unsigned orders, int64_t value) {
    if (column >= width) return true;
    const auto bounds = IntegerBounds(chunk, IdentityAt(fragment, fragment.ordinals[column]));
    if (!bounds) return true;
    const auto [min, max] = *bounds;
    return (orders & ((min < value ? kLess : 0) | (max > value ? kGreater : 0) |
                      (min <= value && value <= max ? kEqual : 0))) != 0;
  };
  for (const Step& step : fragment.steps) {
    if (step.drops_unmatched()) {
      const auto [min, max] = step.table->bounds();
      if (!may_compare(step.keys[0], kGreater | kEqual, min) || !may_compare(step.keys[0], kLess | kEqual, max))
        return false;
    }
    if (step.kind == Step::Kind::kJoin) {
      width = std::min<size_t>(width, step.width);
      continue;
    }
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
