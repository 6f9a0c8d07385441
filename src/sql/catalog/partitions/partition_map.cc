#include <algorithm>
#include <numeric>

#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/partition_hash.h"
#include "sql/catalog/writers/key_collations.h"

namespace orrery::sql {
namespace {

// Each part of a key begins with one of these. MINVALUE ends the key.
constexpr char kValueTag = 1;
constexpr char kMaxTag = 2;
constexpr char kNullTag = 3;
constexpr char kDefaultTag = 4;

}  // namespace

Type TypeOfPart(const TableDescriptor& table, const IndexPart& part) {
  const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
  return column == table.columns.end() ? Type{part.type} : column->full_type();
}

PartitionValue MakePartitionValue(Oid type, const Datum& value) {
  PartitionValue out;
  const TupleColumn column{1, type};
  AppendTuple(out.tuple, {&column, 1}, {&value, 1});
  return out;
}

Datum DatumOf(Oid type, const PartitionValue& value) {
  Datum out;
  const TupleReader reader({{.id = 1, .type = PlainType(type)}});
  return reader.Read(value.tuple, {&out, 1}).ok() ? out.Owned() : Datum();
}

const ChildTable* FindChild(const TableDescriptor& parent, DescriptorId table) {
  const auto found = std::ranges::find(parent.children, table, &ChildTable::id);
  return found == parent.children.end() ? nullptr : &*found;
}

PartitionMap::PartitionMap(const TableDescriptor& table)
    : strategy_(table.strategy), count_(uint32_t(table.children.size())) {
  for (const IndexPart& part : table.partition_key) {
    const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
    const Oid collation = CollationOfPart(table, part, column == table.columns.end() ? nullptr : &*column);
    types_.push_back(CollatedType(TypeOfPart(table, part).oid, collation));
  }
  for (uint32_t i = 0; i < count_; ++i) {
    const PartitionBound& bound = table.children[i].bound;
    if (bound.is_default) default_ = i;
    if (bound.modulus != 0) residues_.push_back({bound.modulus, bound.remainder, i});
    for (Interval& interval : IntervalsOf(bound)) intervals_.emplace_back(std::move(interval)).position = i;
  }
  std::ranges::sort(intervals_, {}, &Interval::start);
}

void PartitionMap::AppendPart(size_t part, const Datum& value, std::string& key) const {
  key += value.is_null() ? kNullTag : kValueTag;
  if (!value.is_null()) AppendKeyColumn(key, types_[part], value);
}

std::string PartitionMap::KeyOf(std::span<const PartitionValue> values) const {
  std::string key;
  for (size_t i = 0; i < values.size() && values[i].kind != PartitionValue::Kind::kMin; ++i) {
    if (values[i].kind == PartitionValue::Kind::kMax) return key + kMaxTag;
    AppendPart(i, DatumOf(types_[i], values[i]), key);
  }
  return key;
}

std::vector<PartitionMap::Interval> PartitionMap::IntervalsOf(const PartitionBound& bound) const {
  if (!bound.end.empty()) return {{KeyOf(bound.values), KeyOf(bound.end)}};
  std::vector<Interval> out;
  for (const PartitionValue& value : bound.values) {
    const std::string key = KeyOf({&value, 1});
    out.push_back({key, ordered::PrefixEnd(key)});
  }
  return out;
}

std::string PartitionMap::SortKeyOf(const PartitionBound& bound) const {
  std::string key(1, kDefaultTag);
  ordered::AppendUint(key, bound.modulus);
  ordered::AppendUint(key, bound.remainder);
  for (const Interval& interval : IntervalsOf(bound)) key = std::min(key, interval.start);
  return key;
}

std::optional<uint32_t> PartitionMap::Route(std::span<const Datum> key) const {
  if (strategy_ == PartitionStrategy::kHash) {
    const uint64_t hash = PartitionHash(types_, key);
    const auto order = [](const Residue& r) { return std::pair(r.modulus, r.remainder); };
    for (auto group = residues_.begin(); group != residues_.end();) {
      const std::pair wanted(group->modulus, uint32_t(hash % group->modulus));
      const auto found = std::ranges::lower_bound(residues_, wanted, {}, order);
      if (found != residues_.end() && order(*found) == wanted) return found->position;
      group = std::ranges::upper_bound(residues_, group->modulus, {}, &Residue::modulus);
    }
    return std::nullopt;
  }
  if (strategy_ == PartitionStrategy::kRange && std::ranges::any_of(key, &Datum::is_null)) return default_;
  std::string bytes;
  for (size_t i = 0; i < key.size(); ++i) AppendPart(i, key[i], bytes);
  const auto found = std::ranges::upper_bound(intervals_, bytes, {}, &Interval::end);
  return found != intervals_.end() && found->start <= bytes ? found->position : default_;
}

bool PartitionMap::AppendOverlapping(const Interval& wanted, std::vector<uint32_t>& out) const {
  std::string_view covered = wanted.start;
  for (auto next = std::ranges::upper_bound(intervals_, wanted.start, {}, &Interval::end);
       next != intervals_.end() && next->start < wanted.end; ++next) {
    out.push_back(next->position);
    if (next->start <= covered) covered = next->end;
  }
  return covered >= wanted.end;
}

std::vector<uint32_t> PartitionMap::Select(std::span<const Restriction> parts) const {
  std::vector<uint32_t> out;
  std::vector<Datum> fixed;
  while (fixed.size() < parts.size() && parts[fixed.size()].equal) fixed.push_back(*parts[fixed.size()].equal);
  if (fixed.size() == parts.size()) {
    if (const auto position = Route(fixed)) out.push_back(*position);
    return out;
  }
  const Restriction& next = parts[fixed.size()];
  const bool has_limits = !next.lower.empty() || !next.upper.empty();
  if (strategy_ == PartitionStrategy::kHash || (fixed.empty() && !has_limits)) {
    out.resize(count_);
    std::iota(out.begin(), out.end(), 0);
    return out;
  }
  std::string prefix;
  for (size_t i = 0; i < fixed.size(); ++i) AppendPart(i, fixed[i], prefix);
  const auto key_of = [&](const Datum& value, bool is_after) {
    std::string key = prefix;
    AppendPart(fixed.size(), value, key);
    return is_after ? ordered::PrefixEnd(key) : key;
  };
  Interval wanted{prefix, prefix + kMaxTag};
  for (const auto& limit : next.lower) wanted.start = std::max(wanted.start, key_of(limit.value, !limit.is_inclusive));
  for (const auto& limit : next.upper) wanted.end = std::min(wanted.end, key_of(limit.value, limit.is_inclusive));
  if (wanted.start >= wanted.end) return out;
  const bool is_covered = AppendOverlapping(wanted, out);
  const bool may_be_null =
      fixed.size() + (has_limits ? 1 : 0) < parts.size() || std::ranges::any_of(fixed, &Datum::is_null);
  if (default_ && (!is_covered || may_be_null)) out.push_back(*default_);
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

std::optional<uint32_t> PartitionMap::FindOverlap(const PartitionBound& bound) const {
  if (bound.is_default) return default_;
  for (const Residue& other : residues_) {
    const uint32_t modulus = std::min(other.modulus, bound.modulus);
    if (other.remainder % modulus == bound.remainder % modulus) return other.position;
  }
  std::vector<uint32_t> found;
  for (const Interval& interval : IntervalsOf(bound)) AppendOverlapping(interval, found);
  return found.empty() ? std::nullopt : std::optional(found[0]);
}

}  // namespace orrery::sql
