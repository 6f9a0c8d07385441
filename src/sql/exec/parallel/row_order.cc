#include "sql/exec/parallel/row_order.h"

#include <algorithm>
#include <bit>
#include <boost/sort/pdqsort/pdqsort.hpp>
#include <functional>
#include <utility>

#include "sql/exec/columnar/kernels.h"
#include "sql/exec/columnar/key_table.h"

namespace orrery::sql::columnar {
namespace {

// Sorts runs, then merges pairs of them.
template <class Item, class Less>
Status SortInParallel(Buffer<Item>& items, const Less& less, TaskTeam& team) {
  constexpr size_t kRunRowsMax = size_t{1} << 19;
  const size_t size = items.size();
  const size_t rows_min = team.options().seed != 0 ? 7 : 4 * kBatchRows;
  size_t run = std::clamp(size / team.size() + 1, rows_min, kRunRowsMax);
  const auto at = [size](Buffer<Item>& in, size_t row) { return in.data() + std::min(row, size); };
  RETURN_IF_ERROR(team.ForEach((size + run - 1) / run, [&](size_t i, const runtime::Context&) {
    if constexpr (std::is_class_v<Item>) {
      boost::sort::pdqsort(at(items, i * run), at(items, (i + 1) * run), less);
    } else {
      boost::sort::pdqsort_branchless(at(items, i * run), at(items, (i + 1) * run), less);
    }
    return OkStatus();
  }));
  for (Buffer<Item> merged; run < size; run *= 2) {
    merged.resize(size);
    RETURN_IF_ERROR(team.ForEach((size + 2 * run - 1) / (2 * run), [&](size_t pair, const runtime::Context&) {
      const size_t begin = 2 * pair * run;
      std::merge(at(items, begin), at(items, begin + run), at(items, begin + run), at(items, begin + 2 * run),
                 at(merged, begin), less);
      return OkStatus();
    }));
    items.swap(merged);
  }
  return OkStatus();
}

// For each row a number below 2^bits, in the order of one or more keys.
struct OrderCodes {
  Buffer<uint64_t> values;  // empty if `bits` is 0
  unsigned bits = 0;
  uint64_t at(size_t row) const { return bits == 0 ? 0 : values[row]; }
};

template <class Word>
StatusOr<RowOrder> SortCodesAs(const OrderCodes& partition, const OrderCodes& order, size_t size, TaskTeam& team) {
  const auto row_bits = unsigned(std::bit_width(size));
  Buffer<Word> words(size);
  for (size_t i = 0; i < size; ++i) {
    const Word key = partition.bits == 0 ? 0 : Word(partition.values[i]) << order.bits;
    words[i] = (key | order.at(i)) << row_bits | i;
  }
  RETURN_IF_ERROR(SortInParallel(words, std::less<Word>(), team));
  RowOrder out{Selection(size), Buffer<RowChange>(size)};
  for (size_t i = 0; i < size; ++i) {
    out.rows[i] = uint32_t(words[i] & ((Word{1} << row_bits) - 1));
    const Word changed = i == 0 ? 0 : (words[i] ^ words[i - 1]) >> row_bits;
    out.changes[i] = i == 0 || changed >> order.bits != 0 ? RowChange::kPartitionKey
                     : changed != 0                       ? RowChange::kOrderKey
                                                          : RowChange::kNone;
  }
  return out;
}

// Precondition: all bits fit in two words.
StatusOr<RowOrder> SortCodes(const OrderCodes& partition, const OrderCodes& order, size_t size, TaskTeam& team) {
  const bool is_narrow = partition.bits + order.bits + unsigned(std::bit_width(size)) <= 64;
  return is_narrow ? SortCodesAs<uint64_t>(partition, order, size, team)
                   : SortCodesAs<__uint128_t>(partition, order, size, team);
}

// Replaces wide codes with their ranks, which have at most 32 bits.
Status NarrowCodes(OrderCodes& codes, TaskTeam& team) {
  if (codes.bits <= 32) return OkStatus();
  ASSIGN_OR_RETURN(const RowOrder sorted, SortCodes({}, codes, codes.values.size(), team));
  uint64_t rank = 0;
  for (size_t i = 0; i < sorted.rows.size(); ++i)
    codes.values[sorted.rows[i]] = rank += sorted.changes[i] == RowChange::kOrderKey ? 1 : 0;
  codes.bits = std::max(1U, unsigned(std::bit_width(rank)));
  return OkStatus();
}

// Appends a less significant key.
Status AppendCodes(OrderCodes& to, OrderCodes more, TaskTeam& team) {
  if (to.bits == 0) std::swap(to, more);
  if (more.bits == 0) return OkStatus();
  if (to.bits + more.bits > 64) RETURN_IF_ERROR(NarrowCodes(to.bits > more.bits ? to : more, team));
  if (to.bits + more.bits > 64) RETURN_IF_ERROR(NarrowCodes(to.bits > more.bits ? to : more, team));
  for (size_t i = 0; i < to.values.size(); ++i) to.values[i] = to.values[i] << more.bits | more.values[i];
  to.bits += more.bits;
  return OkStatus();
}

// The ascending rank of each row's value. That of a NULL is arbitrary.
StatusOr<VectorPtr> RankValues(const VectorPtr& values, size_t size, Comparator type, TaskTeam& team) {
  KeyTable table({type});
  const auto ranks = NewVector(Form::kInt, size);
  for (size_t begin = 0; begin < size; begin += kBatchRows) {
    RETURN_IF_ERROR(team.context()->Check());
    const size_t count = std::min(kBatchRows, size - begin);
    const VectorPtr part = Gather(values, begin, nullptr, count);
    std::ranges::copy(table.FindOrAdd({&part, 1}, count), &ranks->words[begin]);
  }
  const Vector distinct = std::move(table.TakeKeys()[0]);
  struct Item {
    uint64_t abbreviation;
    uint32_t number;
  };
  Buffer<Item> items(distinct.size());
  for (uint32_t i = 0; i < items.size(); ++i) items[i] = {AbbreviateSortKey({.comparator = type}, distinct.At(i)), i};
  const auto compare = [type](const Datum& a, const Datum& b) { return type.Order(a, b) < 0; };
  const auto less = [&](const Item& a, const Item& b) {
    if (a.abbreviation != b.abbreviation) return a.abbreviation < b.abbreviation;
    return distinct.has_datums() ? compare(distinct.datums[a.number], distinct.datums[b.number])
                                 : compare(distinct.At(a.number), distinct.At(b.number));
  };
  RETURN_IF_ERROR(SortInParallel(items, less, team));
  Selection rank_of(items.size());
  for (uint32_t i = 0; i < items.size(); ++i) rank_of[items[i].number] = i;
  for (int64_t& word : ranks->words) word = rank_of[size_t(word)];
  ranks->tags = values->tags;
  return VectorPtr(ranks);
}

StatusOr<OrderCodes> CodesOf(VectorPtr values, size_t size, const RowSorter::Key& key, TaskTeam& team) {
  if (values->form == Form::kNull) return OrderCodes();
  if (values->form == Form::kFloat) {
    Vector ordered = *values;
    for (int64_t& word : ordered.words) word = OrderOfFloat(word);
    values = Share(std::move(ordered));
  } else if (values->form != Form::kDecimal && !IsOrderedLikeWords(key.comparator.type())) {
    ASSIGN_OR_RETURN(values, RankValues(values, size, key.comparator, team));
  }
  const auto [min, max] = BoundsOf(*values);
  const uint64_t range = min < max ? uint64_t(max) - uint64_t(min) : 0;
  OrderCodes codes{Buffer<uint64_t>(size), unsigned(std::bit_width(range))};
  const bool ascends = key.direction == SortDirection::kAscending;
  for (size_t i = 0; i < size; ++i) {
    const auto word = uint64_t(values->words[i]);
    codes.values[i] = values->IsNull(i) ? 0 : ascends ? word - uint64_t(min) : uint64_t(max) - word;
  }
  if (std::ranges::count(values->tags, kNullTag) == 0) return codes;
  OrderCodes nulls{Buffer<uint64_t>(size), 1};
  for (size_t i = 0; i < size; ++i) nulls.values[i] = values->IsNull(i) == (key.nulls == NullsOrder::kLast) ? 1 : 0;
  RETURN_IF_ERROR(AppendCodes(nulls, std::move(codes), team));
  return nulls;
}

}  // namespace

StatusOr<RowOrder> OrderRows(std::span<const VectorPtr> columns, size_t size, std::span<const RowSorter::Key> keys,
                             size_t partition_keys, TaskTeam& team) {
  OrderCodes partition;
  OrderCodes order;
  for (size_t i = 0; i < keys.size(); ++i) {
    ASSIGN_OR_RETURN(OrderCodes codes, CodesOf(columns[keys[i].cell], size, keys[i], team));
    RETURN_IF_ERROR(AppendCodes(i < partition_keys ? partition : order, std::move(codes), team));
  }
  if (partition.bits + order.bits > 96) RETURN_IF_ERROR(NarrowCodes(partition, team));
  return SortCodes(partition, order, size, team);
}

}  // namespace orrery::sql::columnar
