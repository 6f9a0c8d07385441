#include "sql/optimizer/virtual_keys.h"

#include <algorithm>
#include <string_view>

#include "orrery/sql/catalog/finding_table.h"
#include "sql/optimizer/alternatives.h"
#include "sql/optimizer/columns.h"
#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {
namespace {

// What psql asks for a name without wildcards: ^(name)$.
std::optional<std::string_view> AsPlainName(std::string_view pattern) {
  if (!pattern.starts_with("^(") || !pattern.ends_with(")$")) return std::nullopt;
  pattern = pattern.substr(2, pattern.size() - 4);
  if (pattern.find_first_of("\\^$.[]|()*+?{}") != std::string_view::npos) return std::nullopt;
  return pattern;
}

class KeyFinder {
 public:
  using Usable = const FindingTable* (*)(const Table& table, uint32_t ordinal);
  KeyFinder(const Relation& scan, Usable usable) : scan_(scan), columns_(Outputs(scan)), usable_(usable) {}

  std::optional<PhysicalFindingScan::Key> FindFirst(const std::vector<ExprPtr>& conjuncts) const {
    for (const ExprPtr& e : conjuncts)
      if (auto key = Find(e)) return key;
    return std::nullopt;
  }

  std::optional<PhysicalFindingScan::Key> Find(const ExprPtr& e) const {
    if (e->negated || e->args.size() < 2) return std::nullopt;
    switch (e->kind) {
      case Expr::Kind::kFunction: return FindComparison(*e);
      case Expr::Kind::kIn: {
        const auto ordinal = OrdinalOf(e->args[0]);
        const std::vector<ExprPtr> values(e->args.begin() + 1, e->args.end());
        if (!ordinal || !std::ranges::all_of(values, [&](const ExprPtr& value) { return IsGiven(value); }))
          return std::nullopt;
        return PhysicalFindingScan::Key{*ordinal, values, nullptr};
      }
      case Expr::Kind::kAnyArray: {
        const auto ordinal = OrdinalOf(e->args[0]);
        if (!ordinal || e->op->name != "=" || !IsGiven(e->args[1])) return std::nullopt;
        return PhysicalFindingScan::Key{*ordinal, {}, e->args[1]};
      }
      case Expr::Kind::kOr: {
        for (const ExprPtr& list : ListsWithin(*e))
          if (auto key = Find(list)) return key;
        return std::nullopt;
      }
      default: return std::nullopt;
    }
  }

 private:
  std::optional<PhysicalFindingScan::Key> FindComparison(const Expr& e) const {
    if (e.op == nullptr || e.args.size() != 2) return std::nullopt;
    if (e.op->name == "~") {
      const auto ordinal = OrdinalOf(e.args[0]);
      const Expr& pattern = *e.args[1];
      if (!ordinal || !IsConstant(pattern) || pattern.value.is_null()) return std::nullopt;
      const auto name = AsPlainName(pattern.value.as_bytes());
      if (!name) return std::nullopt;
      return PhysicalFindingScan::Key{*ordinal, {MakeConstant({oid::kText, -1}, Datum::Bytes(*name))}, nullptr};
    }
    if (e.op->name != "=") return std::nullopt;
    for (const bool swapped : {false, true}) {
      const ExprPtr& value = e.args[swapped ? 0 : 1];
      const auto ordinal = OrdinalOf(e.args[swapped ? 1 : 0]);
      if (ordinal && IsGiven(value)) return PhysicalFindingScan::Key{*ordinal, {value}, nullptr};
    }
    return std::nullopt;
  }

  bool IsGiven(const ExprPtr& e) const {
    return !Intersects(Reads(e), columns_) && !HasSubquery(*e) && VolatilityOf(*e) != Volatility::kVolatile;
  }
  // Of a column by which the table finds rows.
  std::optional<uint32_t> OrdinalOf(const ExprPtr& e) const {
    const ExprPtr& plain = Plain(e);
    if (plain->kind != Expr::Kind::kColumn) return std::nullopt;
    const auto column = std::ranges::find(scan_.columns, plain->column, &RelationColumn::id);
    if (column == scan_.columns.end()) return std::nullopt;
    const uint32_t ordinal = scan_.ordinals[size_t(column - scan_.columns.begin())];
    return usable_(*scan_.table, ordinal) != nullptr ? std::optional(ordinal) : std::nullopt;
  }

  const Relation& scan_;
  const ColumnSet columns_;
  const Usable usable_;
};

}  // namespace

std::optional<PhysicalFindingScan::Key> FindVirtualKey(const Relation& scan, const std::vector<ExprPtr>& conjuncts) {
  return KeyFinder(scan, &FinderBy).FindFirst(conjuncts);
}

std::optional<PhysicalFindingScan::Key> FindVirtualFilter(const Relation& scan, const std::vector<ExprPtr>& conjuncts) {
  if (auto key = FindVirtualKey(scan, conjuncts)) return key;
  return KeyFinder(scan, &FilterBy).FindFirst(conjuncts);
}

}  // namespace orrery::sql::optimizer
