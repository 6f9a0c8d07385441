#include "sql/exec/chunks/column_edits.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "sql/exec/spill/spill_file.h"

namespace orrery::sql::columnar {
namespace {

// Calls keep(begin, end) for each run of rows that remains and add(i) for each added value, in the order of the result.
template <class Keep, class Add>
void WalkEdits(size_t rows, std::span<const RowEdit> edits, const Keep& keep, const Add& add) {
  size_t next = 0;
  size_t added = 0;
  for (const RowEdit& edit : edits) {
    if (next < edit.place) keep(next, size_t{edit.place});
    next = edit.place + (edit.removes ? 1 : 0);
    if (edit.adds) add(added++);
  }
  if (next < rows) keep(next, rows);
}

// Most updates leave most columns as they are.
bool KeepsValues(const VectorPtr& column, std::span<const RowEdit> edits, const Vector& added) {
  Selection places;
  for (const RowEdit& edit : edits) {
    if (edit.removes != edit.adds) return false;
    if (edit.adds) places.push_back(edit.place);
  }
  if (places.empty()) return true;
  const VectorPtr before = Gather(column, 0, places.data(), places.size());
  const auto bytes_of = [](const Datum& value) {
    std::string bytes;
    EncodeDatums({&value, 1}, bytes);
    return bytes;
  };
  for (size_t i = 0; i < places.size(); ++i)
    if (bytes_of(before->At(i)) != bytes_of(added.At(i))) return false;
  return true;
}

// The values as words of the packed column. None if one of them needs another form, width or dictionary.
std::optional<Vector> AsWordsOf(const Vector& column, const Vector& values) {
  Vector words{.form = column.form, .scale = column.scale};
  for (size_t i = 0; i < values.size(); ++i) {
    if (values.IsNull(i)) {
      words.Push(0, kNullTag);
    } else if (column.form != Form::kCoded) {
      words.Append(values.At(i));
      if (!words.HasWordsLike(column)) return std::nullopt;
    } else {
      const Datum value = values.At(i);
      if (value.kind() != Datum::Kind::kBytes) return std::nullopt;
      const std::vector<Datum>& known = column.dictionary->datums;
      const auto found = std::ranges::find(known, value.as_bytes(), &Datum::as_bytes);
      if (found == known.end()) return std::nullopt;
      words.Push(found - known.begin(), 0);
    }
  }
  const auto [min, max] = BoundsOf(words);
  const bool fits = min >= column.bounds.first &&
                    (column.width == 8 || (uint64_t(max) - uint64_t(column.bounds.first)) >> (8 * column.width) == 0);
  return min > max || fits ? std::optional(std::move(words)) : std::nullopt;
}

VectorPtr SplicePacked(const Vector& column, size_t rows, std::span<const RowEdit> edits, const Vector& words) {
  const size_t width = column.width;
  Vector out{.form = column.form,
             .scale = column.scale,
             .dictionary = column.dictionary,
             .width = column.width,
             .offsets = Buffer<uint8_t>((rows + words.size()) * width),
             .bounds = {column.bounds.first, std::max(column.bounds.second, BoundsOf(words).second)}};
  if (!column.tags.empty() || !words.tags.empty()) out.tags.resize(rows + words.size());
  size_t size = 0;
  const auto keep = [&](size_t begin, size_t end) {
    std::memcpy(&out.offsets[size * width], &column.offsets[begin * width], (end - begin) * width);
    if (!column.tags.empty()) std::memcpy(&out.tags[size], &column.tags[begin], end - begin);
    size += end - begin;
  };
  WalkEdits(rows, edits, keep, [&](size_t i) {
    const uint64_t offset = words.IsNull(i) ? 0 : uint64_t(words.words[i]) - uint64_t(column.bounds.first);
    std::memcpy(&out.offsets[size * width], &offset, width);
    if (!out.tags.empty()) out.tags[size] = words.tag(i);
    ++size;
  });
  out.offsets.resize(size * width);
  if (!out.tags.empty()) out.tags.resize(size);
  return Share(std::move(out));
}

}  // namespace

VectorPtr ApplyEdits(const VectorPtr& column, size_t rows, std::span<const RowEdit> edits, const Vector& added) {
  if (KeepsValues(column, edits, added)) return column;
  if (column->width != 0) {
    if (const std::optional<Vector> words = AsWordsOf(*column, added))
      return SplicePacked(*column, rows, edits, *words);
  }
  Vector out;
  WalkEdits(
      rows, edits, [&](size_t begin, size_t end) { out.AppendAll(*Gather(column, begin, nullptr, end - begin)); },
      [&](size_t i) { out.Append(added, i); });
  return Pack(std::move(out));
}

}  // namespace orrery::sql::columnar
