#include "sql/optimizer/search/join_search.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <deque>
#include <iterator>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "orrery/sql/optimizer/join_reduction.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/optimizer/properties.h"
#include "sql/optimizer/search/join_hints.h"
#include "sql/optimizer/search/leaf_paths.h"
#include "sql/optimizer/search/planner.h"

namespace orrery::sql::optimizer {
namespace {

// The budget of dynamic programming, in pairs of sets that are joined.
constexpr double kPairsMin = 150;
constexpr double kPairsMax = 15'000;
constexpr double kCostPerPair = 10;  // of the plan found so far
constexpr double kPairsPerTest = 1.0 / 256;

constexpr double kFirstLookups = 16;
constexpr double kNarrowedRowsMax = 256;   // as in narrowed_join.cc
constexpr double kCachedRowsMax = 50'000;  // a larger hash table misses the CPU's caches
constexpr double kHashedRowsMax = 4e6;     // a larger one probably spills
constexpr double kUnmatchedPartMin = 0.02;
constexpr double kGuessedPart = 0.25;
constexpr double kFewRows = 5;

// A plan for a set of leaves. It is much lighter than a Path, which only the winners become.
struct JoinChoice {
  Path::Step step = Path::Step::kRelation;
  LeafSet set = 0;
  double rows = 1;
  Cost cost;
  size_t sorted = 0;
  JoinType type = JoinType::kInner;
  const JoinChoice* left = nullptr;
  const JoinChoice* right = nullptr;
  const Probes* probes = nullptr;
  uint32_t merge_edge = 0;
  PathPtr leaf;
};

struct JoinedSet {
  LeafSet set = 0;
  LeafSet neighbors = 0;
  double rows = 1;
  absl::InlinedVector<const JoinChoice*, 3> choices;
  const JoinChoice* cheapest() const {
    return *std::ranges::min_element(choices, {}, [](const JoinChoice* choice) { return choice->cost.total; });
  }
};

// One orientation of a join that is being costed.
struct JoinSides {
  const JoinedSet& left;
  const JoinedSet& right;
  const JoinStep& step;
  JoinedSet& result;
  const Probes* probes = nullptr;
};

PlanMethod MethodOf(Path::Step step) {
  if (step == Path::Step::kHashJoin) return PlanMethod::kHashJoin;
  return step == Path::Step::kMergeJoin ? PlanMethod::kMergeJoin : PlanMethod::kNestedLoop;
}

bool KeepsUnmatchedRight(JoinType type) { return type == JoinType::kRight || type == JoinType::kFull; }

double JoinedRows(const JoinStep& step, double left, double right) {
  const double matches = right * step.selectivity;  // of one left row
  switch (step.type) {
    case JoinType::kInner: return left * matches;
    case JoinType::kSemi: return left * std::min(matches, step.matched);
    case JoinType::kAnti: return left * std::max(kUnmatchedPartMin, 1 - std::min(matches, step.matched));
    case JoinType::kLeft: return left * std::max(1.0, matches);
    default: return std::max({left, right, left * matches});
  }
}

// IS NULL above a left join usually asks for the rows without a match, which statistics of the column do not include.
double SelectivityAfter(const JoinStep& step, const JoinEdge& edge, double left, double right) {
  if (step.type != JoinType::kLeft || edge.condition->kind != Expr::Kind::kIsNull || edge.condition->negated)
    return edge.selectivity;
  JoinStep anti = step;
  anti.type = JoinType::kAnti;
  return std::max(edge.selectivity, JoinedRows(anti, left, right) / cost::Rows(JoinedRows(step, left, right)));
}

class JoinSearch {
 public:
  JoinSearch(Planner& planner, const RelationPtr& root, const Goal& goal)
      : planner_(planner),
        context_(planner.context()),
        goal_(goal),
        graph_(planner, root),
        paths_(planner, graph_),
        hints_(context_, graph_),
        count_(graph_.leaves().size()),
        all_(~LeafSet{0} >> (64 - count_)),
        by_size_(count_ + 1) {}

  Candidates Run() {
    std::vector<double> rows;
    for (size_t i = 0; i < count_; ++i) rows.push_back(PlanLeaf(i).rows);
    graph_.Estimate(rows);
    for (const JoinHints::Pair& pair : hints_.leading())
      if (sets_.contains(pair.left) && sets_.contains(pair.right)) Join(sets_.at(pair.left), sets_.at(pair.right));
    for (const LeafSet start : GreedyStarts()) Extend(sets_.at(start));
    if (count_ > 2)
      Enumerate(std::clamp(goal_.runs * sets_.at(all_).cheapest()->cost.total / kCostPerPair, kPairsMin, kPairsMax));
    Candidates out;
    for (const JoinChoice* const choice : sets_.at(all_).choices) out.push_back({Realize(*choice), choice->sorted});
    return out;
  }

 private:
  bool IsDependent(LeafSet set) const {
    return std::has_single_bit(set) && graph_.leaves()[FirstLeaf(set)].is_dependent();
  }

  // Whether each row of the first leaf yields a row of the result, so that a limit applies to it too.
  bool KeepsAllOfFirst() const {
    const auto is_left = [](const JoinLeaf& leaf) { return leaf.type == JoinType::kLeft; };
    return std::all_of(graph_.leaves().begin() + 1, graph_.leaves().end(), is_left) &&
           std::ranges::all_of(graph_.edges(), &JoinEdge::is_on_clause);
  }

  const JoinChoice* LeafChoice(LeafSet set, const Candidate& candidate) {
    const Path& path = *candidate.path;
    return &choices_.emplace_back(JoinChoice{
        .set = set, .rows = path.rows, .cost = path.cost, .sorted = candidate.sorted, .leaf = candidate.path});
  }

  JoinedSet& PlanLeaf(size_t i) {
    const JoinLeaf& leaf = graph_.leaves()[i];
    Goal goal = goal_.ForAllRows(graph_.OrderFor(i, goal_.order));
    if (i == 0 && goal.order.size() == goal_.order.size() && KeepsAllOfFirst()) goal.bound = goal_.bound;
    if (leaf.is_lateral) {
      const double left_rows = goal_.wants_startup ? 1 : sets_.at(LeafBit(FirstLeaf(leaf.needs))).rows;
      goal = {.runs = std::max({kRepeatedRunsMin, goal_.runs, count_ == 2 ? left_rows : std::sqrt(left_rows)})};
    }
    Candidates candidates = planner_.Plan(leaf.relation, goal);
    // Sorting before the join lets the join stop early.
    if (goal.wants_startup && !goal.order.empty() && std::ranges::all_of(goal.order, IsPlainKey)) {
      for (const Candidate& sorted : planner_.PlanSorted(leaf.relation, goal))
        planner_.Offer(candidates, *sorted.path, sorted.sorted, goal);
    }
    ColumnSet outer;
    if (goal_.runs > 1) AddOuterReads(*leaf.relation, outer);
    if (!outer.empty()) varying_ |= LeafBit(i);
    JoinedSet& set = sets_[LeafBit(i)] = {LeafBit(i), leaf.neighbors, candidates[0].path->rows};
    for (const Candidate& candidate : candidates) set.choices.push_back(LeafChoice(set.set, candidate));
    by_size_[1].push_back(&set);
    return set;
  }

  // The hinted joins, the leaves with the fewest and the most rows, and one that provides the order.
  std::set<LeafSet> GreedyStarts() const {
    std::vector<const JoinedSet*> leaves;
    std::ranges::copy_if(by_size_[1], std::back_inserter(leaves),
                         [&](const JoinedSet* s) { return !IsDependent(s->set); });
    const auto [fewest, most] = std::ranges::minmax(leaves, {}, &JoinedSet::rows);
    std::set<LeafSet> starts = {fewest->set};
    if (count_ == 2 || context_.is_exhausted()) return starts;
    starts.insert(most->set);
    const auto ordered = std::ranges::find_if(leaves, [](const JoinedSet* s) {
      return std::ranges::any_of(s->choices, [](const JoinChoice* choice) { return choice->sorted > 0; });
    });
    if (ordered != leaves.end()) starts.insert((*ordered)->set);
    if (const auto& pairs = hints_.leading(); !pairs.empty() && sets_.contains(pairs.back().left | pairs.back().right))
      starts.insert(pairs.back().left | pairs.back().right);
    return starts;
  }

  // Adds one leaf after another. Some leaf can always be added, because a leaf needs only earlier ones.
  void Extend(const JoinedSet& start) {
    for (const JoinedSet* joined = &start; joined->set != all_;) {
      const JoinedSet* best = nullptr;
      const auto score = [](const JoinedSet* s) { return s->cheapest()->cost.total + s->rows * cost::kGet; };
      for (const LeafSet among : {joined->neighbors, all_}) {
        for (LeafSet rest = among & ~joined->set; rest != 0 && !(best && context_.is_exhausted()); rest &= rest - 1) {
          const JoinedSet* const next = Join(*joined, *by_size_[1][FirstLeaf(rest)]);
          if (next != nullptr && (best == nullptr || score(next) < score(best))) best = next;
        }
        if (best != nullptr) break;
      }
      joined = best;
    }
  }

  // Cross products are considered only for sets that nothing connects with the rest, and for two tiny leaves.
  static bool IsWorthJoining(const JoinedSet& a, const JoinedSet& b) {
    if ((a.neighbors & b.set) != 0 || Includes(a.set, a.neighbors) || Includes(b.set, b.neighbors)) return true;
    return a.rows * b.rows <= kFewRows && std::popcount(a.set | b.set) == 2;
  }

  void Enumerate(double budget) {
    for (size_t size = 2; size <= count_; ++size) {
      for (size_t small = 1; 2 * small <= size; ++small) {
        for (const JoinedSet* const a : by_size_[size - small]) {
          budget -= double(by_size_[small].size()) * kPairsPerTest;
          for (const JoinedSet* const b : by_size_[small]) {
            if ((a->set & b->set) != 0 || (2 * small == size && a->set > b->set) || !IsWorthJoining(*a, *b)) continue;
            if (Join(*a, *b) != nullptr) --budget;
          }
          if (budget < 0 || context_.is_exhausted()) return FinishFrom(size - 1);
        }
      }
    }
  }

  // Completes the most promising of the sets whose plans are optimal.
  void FinishFrom(size_t size) {
    if (size < 2 || context_.is_exhausted()) return;
    Extend(*std::ranges::min(by_size_[size], {},
                             [](const JoinedSet* s) { return s->cheapest()->cost.total + s->rows * cost::kGet; }));
  }

  // Costs all ways to join two disjoint sets. Null if they may not be joined.
  const JoinedSet* Join(const JoinedSet& a, const JoinedSet& b) {
    const JoinedSet& left = IsDependent(a.set) ? b : a;
    const JoinedSet& right = IsDependent(a.set) ? a : b;
    const bool is_dependent = IsDependent(right.set);
    const JoinLeaf& leaf = graph_.leaves()[FirstLeaf(right.set)];
    if (IsDependent(left.set) || (is_dependent && !Includes(left.set, leaf.needs))) return nullptr;
    context_.Spend(1);
    JoinStep step = graph_.Between(left.set, right.set);
    JoinedSet& result = sets_[left.set | right.set];
    if (result.set == 0) {
      double rows = JoinedRows(step, left.rows, right.rows);
      for (const uint32_t edge : step.after)
        rows *= SelectivityAfter(step, graph_.edges()[edge], left.rows, right.rows);
      result = {left.set | right.set, left.neighbors | right.neighbors,
                hints_.CorrectedRows(left.set | right.set, rows)};
      by_size_[size_t(std::popcount(result.set))].push_back(&result);
    }
    if (is_dependent && leaf.is_lateral) {
      AddLoops({left, right, step, result}, Path::Step::kLateralLoop);
      return &result;
    }
    AddMethods({left, right, step, result});
    std::swap(step.key_cost[0], step.key_cost[1]);
    if (!is_dependent) {
      AddMethods({right, left, step, result});
    } else if (step.type == JoinType::kLeft && step.has_keys) {
      step.type = JoinType::kRight;
      AddHashJoins({right, left, step, result});
    } else if (const PathPtr unique =
                   step.type == JoinType::kSemi ? paths_.Unique(FirstLeaf(right.set), step) : nullptr) {
      step.type = JoinType::kInner;
      AddMethods({JoinedSet{right.set, 0, unique->rows, {LeafChoice(right.set, {unique})}}, left, step, result});
    }
    return &result;
  }

  void AddMethods(JoinSides join) {
    if (std::has_single_bit(join.right.set) && !KeepsUnmatchedRight(join.step.type)) {
      join.probes = &paths_.ProbesOf(FirstLeaf(join.right.set), join.step, join.right.cheapest()->cost.total);
      AddProbes(join);
    }
    // Only the hash join knows which conditions a full join supports.
    if (join.step.has_keys || join.step.type == JoinType::kFull) AddHashJoins(join);
    if (join.step.type == JoinType::kFull) return;
    if (!join.step.has_keys || context_.is_steered()) AddLoops(join, Path::Step::kNestedLoop);
    if (join.step.type == JoinType::kRight || IsDependent(join.left.set)) return;
    if (std::popcount(join.result.set) == 2 || context_.is_steered())
      for (const uint32_t edge : join.step.on) AddMergeJoin(join, edge);
  }

  // The cost of testing the pairs that a key of this selectivity leaves. A semi join stops at the first match.
  static double PairCost(const JoinSides& join, double selectivity, double per_pair) {
    double pairs = join.right.rows * selectivity;
    if (ReturnsLeftOnly(join.step.type)) pairs /= cost::Rows(join.right.rows * join.step.selectivity);
    return join.left.rows * pairs * (per_pair + cost::kRow);
  }

  // Whether the rows come from a columnar scan through hash joins.
  static bool IsColumnar(const JoinChoice& choice) {
    if (!choice.leaf) return choice.step == Path::Step::kHashJoin && IsColumnar(*choice.left);
    const Path& scan = *choice.leaf;
    return scan.step == Path::Step::kScan && !scan.accesses.empty() && scan.accesses[0].may_be_columnar() &&
           scan.accesses[0].entries >= cost::kColumnarRowsMin;
  }

  // The other kinds of join can hash their smaller side instead.
  double HashedRows(const JoinSides& join) const {
    const JoinChoice& right = *join.right.cheapest();
    const bool is_reduced = ReturnsLeftOnly(join.step.type) && context_.allows_columnar() && goal_.runs == 1 &&
                            !goal_.wants_startup && RepaysReduction({join.left.rows, right.rows}) &&
                            IsColumnar(*join.left.cheapest()) && IsColumnar(right);
    return is_reduced ? std::min(right.rows, join.left.rows * (1 + right.rows * join.step.key_selectivity))
                      : right.rows;
  }

  void AddHashJoins(const JoinSides& join) {
    const JoinChoice* const right = join.right.cheapest();
    const double hashed = HashedRows(join);
    const double misses = hashed > kCachedRowsMax ? 2 : 1;
    const double built = context_.ColumnarRows(hashed, cost::kBuildSpeedup);
    double build = right->cost.total + built * (cost::kInsert * misses + join.step.key_cost[1]);
    if (!std::has_single_bit(right->set)) build += built * cost::kRow;  // joined rows are wider
    build += (right->rows - hashed) * cost::kProbe / cost::kProbeSpeedup;
    if (hashed > kHashedRowsMax) build += (right->rows + join.left.rows) * cost::kGet;
    if (join.probes != nullptr && join.probes->finds_catalog_rows && join.left.rows <= kNarrowedRowsMax)
      build = std::min(build, join.left.rows * kFewRows * cost::kCatalogRow);
    if ((join.right.set & varying_) == 0) build /= goal_.runs;  // the table is kept for the next run
    const double probe = join.left.rows * (cost::kProbe * misses + join.step.key_cost[0]) +
                         PairCost(join, join.step.key_selectivity, join.step.rest_cost);
    const double part = context_.ColumnarRows(join.left.rows, cost::kProbeSpeedup) / join.left.rows;
    for (const JoinChoice* const left : join.left.choices) {
      const Cost cost = left->cost.PlusStartup(build).PlusRun(probe * part);
      Offer(join, {.step = Path::Step::kHashJoin, .cost = cost, .left = left, .right = right, .probes = join.probes});
    }
  }

  void AddLoops(const JoinSides& join, Path::Step step) {
    const JoinChoice* const right = join.right.cheapest();
    double per_pair = 0;
    for (const uint32_t edge : join.step.on) per_pair += graph_.edges()[edge].cost;
    const double reading = step == Path::Step::kLateralLoop ? join.left.rows * (cost::kRestart + right->cost.total)
                                                            : right->cost.total + right->rows * cost::kInsert;
    for (const JoinChoice* const left : join.left.choices) {
      Cost cost = left->cost.PlusRun(reading + PairCost(join, 1, per_pair));
      cost.startup += right->cost.At(1 / cost::Rows(right->rows * join.step.selectivity));
      Offer(join, {.step = step, .cost = cost, .left = left, .right = right});
    }
  }

  void AddProbes(const JoinSides& join) {
    const Probes& probes = *join.probes;
    for (const JoinChoice* const left : join.left.choices) {
      JoinChoice choice{.left = left, .right = join.right.choices[0], .probes = &probes};
      if (probes.lookup) {
        choice.step = Path::Step::kLookupJoin;
        choice.cost = left->cost.PlusRun(left->rows * probes.lookup_cost).PlusStartup(probes.lookup->cost.startup);
        choice.cost.startup += std::min(left->rows, kFirstLookups / probes.lookup->entries) * probes.lookup_cost;
        Offer(join, WithMisses(choice, left->rows * probes.lookup_cost));
      }
      if (const PathPtr& inner = probes.parameterized) {
        const double each = cost::kRestart + inner->cost.At(ReturnsLeftOnly(join.step.type) ? 1 / inner->rows : 1);
        choice.step = Path::Step::kLateralLoop;
        choice.cost = {left->cost.startup + inner->cost.startup, left->cost.total + left->rows * each};
        Offer(join, WithMisses(choice, left->rows * each));
      }
    }
  }

  JoinChoice WithMisses(JoinChoice choice, double probe_cost) const {
    if (!goal_.wants_startup || context_.expects_misses())
      choice.cost = choice.cost.PlusRun(context_.MissCost(probe_cost));
    return choice;
  }

  // Null if it is not worth considering.
  const JoinChoice* SortedBy(const JoinedSet& set, uint32_t edge, size_t side) {
    if (std::has_single_bit(set.set)) {
      const PathPtr sorted = paths_.SortedBy(edge, side);
      return sorted ? LeafChoice(set.set, {sorted}) : nullptr;
    }
    const double total =
        set.cheapest()->cost.total + cost::Sort(set.rows, set.rows) + context_.Penalty(PlanMethod::kSort);
    return &choices_.emplace_back(JoinChoice{.step = Path::Step::kSort,
                                             .set = set.set,
                                             .rows = set.rows,
                                             .cost = {total, total},
                                             .left = set.cheapest(),
                                             .merge_edge = edge});
  }

  void AddMergeJoin(const JoinSides& join, uint32_t number) {
    const JoinEdge& edge = graph_.edges()[number];
    const auto side = edge.KeySide(join.left.set, join.right.set);
    if (!side || !IsEquivalence(*edge.condition) || !CanSubstitute(edge.condition)) return;
    const Oid type = edge.condition->args[0]->type.oid;
    if (!IsKeyType(type) || (type != edge.condition->args[1]->type.oid && !IsIntegral(type))) return;
    const JoinChoice* const left = SortedBy(join.left, number, *side);
    const JoinChoice* const right = left != nullptr ? SortedBy(join.right, number, 1 - *side) : nullptr;
    if (right == nullptr) return;
    double per_pair = -edge.cost;
    for (const uint32_t other : join.step.on) per_pair += graph_.edges()[other].cost;
    const double merging = (left->rows + right->rows) * cost::kProbe + PairCost(join, edge.selectivity, per_pair);
    // The first match may be anywhere in the right input.
    const Cost cost{left->cost.startup + right->cost.At(0.5), left->cost.total + right->cost.total + merging};
    const auto order = graph_.OrderFor(FirstLeaf(edge.sides[*side].leaves), goal_.order);
    const size_t sorted = CommonPrefix(order, {{edge.condition->args[*side]}});
    Offer(join, {.step = Path::Step::kMergeJoin,
                 .cost = cost,
                 .sorted = sorted,
                 .left = left,
                 .right = right,
                 .merge_edge = number});
  }

  void Offer(const JoinSides& join, JoinChoice choice) {
    choice.set = join.result.set;
    choice.rows = join.result.rows;
    choice.type = join.step.type;
    if (choice.step != Path::Step::kMergeJoin && !KeepsUnmatchedRight(choice.type)) choice.sorted = choice.left->sorted;
    // How many of a subquery's groups pass a condition is a guess. If they are fewer, a LIMIT waits for long.
    if (!join.step.after.empty() && join.probes != nullptr && !join.probes->lookup)
      choice.cost.startup = choice.cost.At(kGuessedPart);
    const bool is_hashed = choice.step == Path::Step::kHashJoin;
    const double passed = is_hashed ? context_.ColumnarRows(choice.rows, cost::kProbeSpeedup) : choice.rows;
    choice.cost = context_.Distorted(choice.cost.PlusRun(passed * cost::kRow))
                      .PlusStartup(hints_.Penalty(MethodOf(choice.step), join.left.set, join.right.set));
    const auto beats = [&](const JoinChoice& a, const JoinChoice& b) {
      return a.sorted >= b.sorted && IsNoWorse(a.cost, b.cost, goal_);
    };
    auto& kept = join.result.choices;
    if (std::ranges::any_of(kept, [&](const JoinChoice* other) { return beats(*other, choice); })) return;
    kept.erase(std::remove_if(kept.begin(), kept.end(), [&](const JoinChoice* other) { return beats(choice, *other); }),
               kept.end());
    kept.push_back(&choices_.emplace_back(std::move(choice)));
  }

  PathPtr Realize(const JoinChoice& choice) {
    if (choice.leaf) return choice.leaf;
    Path path{.step = choice.step,
              .inputs = {Realize(*choice.left)},
              .rows = choice.rows,
              .cost = choice.cost,
              .join = choice.type,
              .keeps_order = choice.sorted > 0};
    if (choice.step == Path::Step::kSort) {
      const JoinEdge& edge = graph_.edges()[choice.merge_edge];
      path.keys = {{edge.condition->args[Includes(choice.set, edge.sides[0].leaves) ? 0 : 1]}};
      return std::make_shared<const Path>(std::move(path));
    }
    hints_.NoteChosen(MethodOf(choice.step), choice.left->set, choice.right->set);
    const JoinChoice& first = IsDependent(choice.left->set) ? *choice.right : *choice.left;
    const JoinChoice& second = IsDependent(choice.left->set) ? *choice.left : *choice.right;
    const JoinStep step = graph_.Between(first.set, second.set);
    AddRightSide(choice, step, path);
    if (step.after.empty()) return std::make_shared<const Path>(std::move(path));
    path.rows = cost::Rows(JoinedRows(step, first.rows, second.rows));
    Path filter{.step = Path::Step::kFilter,
                .inputs = {std::make_shared<const Path>(std::move(path))},
                .rows = choice.rows,
                .cost = choice.cost};
    for (const uint32_t edge : step.after) filter.conditions.push_back(graph_.edges()[edge].condition);
    return std::make_shared<const Path>(std::move(filter));
  }

  void AddRightSide(const JoinChoice& choice, const JoinStep& step, Path& path) {
    const Probes* const probes = choice.probes;
    if (choice.step == Path::Step::kLateralLoop && probes != nullptr)
      return path.inputs.push_back(probes->parameterized);
    // A hash join starts with lookups in case the left side is much smaller than estimated.
    const bool may_look_up =
        hints_.Penalty(PlanMethod::kNestedLoop, choice.left->set, choice.right->set) == 0 && goal_.runs == 1;
    if (probes != nullptr && probes->lookup && (choice.step == Path::Step::kLookupJoin || may_look_up)) {
      path.relation = probes->scan;
      path.accesses = {*probes->lookup};
    }
    if (choice.step == Path::Step::kLookupJoin) return;
    path.inputs.push_back(Realize(*choice.right));
    for (const uint32_t edge : step.on) {
      const bool is_key = choice.step == Path::Step::kMergeJoin && edge == choice.merge_edge;
      path.conditions.insert(is_key ? path.conditions.begin() : path.conditions.end(), graph_.edges()[edge].condition);
    }
  }

  Planner& planner_;
  PlanningContext& context_;
  const Goal& goal_;
  JoinGraph graph_;
  LeafPaths paths_;
  JoinHints hints_;
  const size_t count_;
  const LeafSet all_;
  LeafSet varying_ = 0;  // leaves that read outer columns
  std::unordered_map<LeafSet, JoinedSet> sets_;
  std::vector<std::vector<const JoinedSet*>> by_size_;
  std::deque<JoinChoice> choices_;
};

}  // namespace

Candidates PlanJoins(Planner& planner, const RelationPtr& root, const Goal& goal) {
  planner.context().NoteJoins();
  return JoinSearch(planner, root, goal).Run();
}

}  // namespace orrery::sql::optimizer
