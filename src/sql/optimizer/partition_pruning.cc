#include "orrery/sql/optimizer/partition_pruning.h"

#include <algorithm>
#include <iterator>

#include "orrery/sql/types/array.h"

namespace orrery::sql {
namespace {

class PartitionSelector {
 public:
  using Positions = std::vector<uint32_t>;
  using Restrictions = std::vector<PartitionMap::Restriction>;

  PartitionSelector(const PartitionMap& map, std::span<const std::optional<Datum>> values)
      : map_(map), values_(values) {}

  // `known` is what the enclosing conjunctions say.
  Positions OfAll(std::span<const PartitionTest> tests, Restrictions known) const {
    for (const PartitionTest& test : tests)
      if (!Restrict(test, known[test.part])) return {};
    Positions out = map_.Select(known);
    for (const PartitionTest& test : tests) {
      const bool is_list = test.kind == Kind::kAnyOf && values_[test.value];
      if (!is_list && test.kind != Kind::kOr) continue;
      Positions both;
      std::ranges::set_intersection(out, OfAny(test, known), std::back_inserter(both));
      out = std::move(both);
    }
    return out;
  }

 private:
  using Kind = PartitionTest::Kind;

  // Returns false if no row passes.
  bool Restrict(const PartitionTest& test, PartitionMap::Restriction& part) const {
    if (test.kind == Kind::kIsNull) part.equal = Datum();
    if (test.kind == Kind::kIsNull || test.kind == Kind::kOr || !values_[test.value]) return true;
    const Datum& value = *values_[test.value];
    if (test.kind == Kind::kEqual) part.equal = value;
    if (test.kind == Kind::kAbove) part.lower.push_back({value, test.is_inclusive});
    if (test.kind == Kind::kBelow) part.upper.push_back({value, test.is_inclusive});
    return !value.is_null();
  }

  // Ascending, with duplicates.
  Positions OfAny(const PartitionTest& test, Restrictions known) const {
    Positions out;
    for (const PartitionTest& arm : test.args) std::ranges::copy(OfAll(arm.args, known), std::back_inserter(out));
    if (test.kind == Kind::kAnyOf) {
      for (const Datum& element : Array::Unpack(*values_[test.value]).elements) {
        known[test.part].equal = element;
        if (!element.is_null()) std::ranges::copy(map_.Select(known), std::back_inserter(out));
      }
    }
    std::ranges::sort(out);
    return out;
  }

  const PartitionMap& map_;
  const std::span<const std::optional<Datum>> values_;
};

}  // namespace

std::vector<uint32_t> PartitionPruning::Select(const std::function<std::optional<Datum>(const Expr&)>& evaluate) const {
  std::vector<uint32_t> out;
  if (!family->members[0].partitions) {
    while (out.size() < family->members.size()) out.push_back(uint32_t(out.size()));
    return out;
  }
  std::vector<std::optional<Datum>> known;
  known.reserve(values.size());
  for (const ExprPtr& value : values) known.push_back(evaluate(*value));
  for (std::vector<uint32_t> pending{0}; !pending.empty();) {
    const uint32_t number = pending.back();
    pending.pop_back();
    const TableFamily::Member& member = family->members[number];
    const PartitionSelector selector(*member.partitions, known);
    const PartitionSelector::Restrictions none(member.partitions->types().size());
    for (const uint32_t position : selector.OfAll(tests.at(number).args, none)) {
      const uint32_t child = member.children[position];
      (family->members[child].partitions ? pending : out).push_back(child);
    }
  }
  std::ranges::sort(out);
  return out;
}

}  // namespace orrery::sql
