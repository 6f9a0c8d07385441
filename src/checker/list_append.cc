// The list-append checker, after Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
// Observations" (2020). The longest read of a list gives its version order, and thus the dependencies between
// transactions. The anomalies have Adya's names.
#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "absl/strings/str_cat.h"
#include "checker/cycles.h"
#include "checker/examination.h"

namespace orrery::checker {
namespace {

// `from` must precede `to` in any serial order.
struct Dependency {
  Access from;
  Access to;

  bool is_rw() const { return from.verb() == Verb::kReadList; }
  bool is_wr() const { return to.verb() == Verb::kReadList; }
};

using Lists = std::map<int64_t, std::vector<Access>>;

// Whether each operation has committed. One with an unknown outcome has if any of its elements was read.
std::vector<bool> FindCommitted(const Examination& examination, const Lists& lists) {
  std::vector<bool> committed(examination.history().operations.size());
  for (const auto& [key, accesses] : lists) {
    std::map<int64_t, uint32_t> uncertain;  // from element to operation
    for (const Access& access : accesses) {
      const uint32_t index = examination.IndexOf(*access.operation);
      if (access.ok()) committed[index] = true;
      else if (!access.failed() && access.verb() == Verb::kAppend) uncertain[access.value()] = index;
    }
    for (const Access& read : accesses) {
      if (uncertain.empty() || !read.ok() || read.verb() != Verb::kReadList) continue;
      for (const int64_t element : read.step->values) {
        if (const auto writer = uncertain.find(element); writer != uncertain.end()) committed[writer->second] = true;
      }
    }
  }
  return committed;
}

// Checks the reads of one list and derives its dependencies.
class ListAnalysis {
 public:
  ListAnalysis(Examination& examination, int64_t key, const std::vector<Access>& accesses,
               std::vector<Dependency>& dependencies)
      : examination_(examination), key_(key), accesses_(accesses), dependencies_(dependencies) {}

  void Run(const std::vector<bool>& committed) {
    IndexAppends();
    if (longest_.step == nullptr || !CheckElements(longest_)) return;
    OrderVersions(committed);
    const Frontier frontier = LengthFrontier();
    std::vector<int64_t> own;  // what the current transaction has appended so far
    const Operation* current = nullptr;
    for (const Access& access : accesses_) {
      if (std::exchange(current, access.operation) != access.operation) own.clear();
      if (access.verb() == Verb::kAppend) {
        own.push_back(access.value());
      } else if (access.ok() && CheckPrefix(access) && CheckOwnAppends(access, own)) {
        CheckFreshness(access, frontier);
        if (own.empty()) AddReadDependencies(access);
      }
    }
  }

 private:
  static constexpr int64_t kUnobserved = INT64_MAX;
  struct Append {
    Access access;
    bool is_intermediate = false;  // its transaction appends to the list again
    int64_t length = kUnobserved;  // of the list that ends with it
  };

  void IndexAppends() {
    Append* previous = nullptr;
    for (const Access& access : accesses_) {
      if (access.verb() == Verb::kAppend) {
        if (previous != nullptr && previous->access.operation == access.operation) previous->is_intermediate = true;
        const auto [entry, is_new] = appends_.emplace(access.value(), Append{access});
        if (!is_new) examination_.Doubt(absl::StrCat("the elements appended to list ", key_, " are not unique"));
        previous = &entry->second;
      } else if (access.ok() && (!longest_.step || access.step->values.size() > longest_.step->values.size())) {
        longest_ = access;
      }
    }
  }

  std::string Saw(const Access& read, int64_t element) const {
    return absl::StrCat(examination_.Name(read), " read element ", element, " of list ", key_);
  }

  bool CheckElements(const Access& read) {
    std::vector<int64_t> elements = read.step->values;
    std::ranges::sort(elements);
    if (const auto twice = std::ranges::adjacent_find(elements); twice != elements.end()) {
      examination_.Report("duplicate write", Saw(read, *twice) + " twice", {read});
      return false;
    }
    return std::ranges::all_of(elements, [&](int64_t element) {
      const auto append = appends_.find(element);
      if (append == appends_.end()) {
        examination_.Report("garbage read", Saw(read, element) + ", which no transaction appended", {read});
        return false;
      }
      const Access& writer = append->second.access;
      if (writer.failed()) examination_.Report("G1a", Saw(read, element) + ", whose writer aborted", {writer, read});
      return !writer.failed();
    });
  }

  void Depend(const Access& from, const Access& to) {
    if (from.operation != to.operation) dependencies_.push_back({from, to});
  }

  void OrderVersions(const std::vector<bool>& committed) {
    constexpr size_t kUnobservedMax = 8;  // bounds the number of dependencies
    for (const int64_t element : longest_.step->values) {
      Append& append = appends_.at(element);
      if (!order_.empty()) Depend(order_.back()->access, append.access);
      order_.push_back(&append);
      append.length = int64_t(order_.size());
    }
    for (const auto& [element, append] : appends_) {
      if (append.length != kUnobserved || unobserved_.size() == kUnobservedMax) continue;
      if (!committed[examination_.IndexOf(*append.access.operation)]) continue;
      unobserved_.push_back(append.access);
      if (!order_.empty()) Depend(order_.back()->access, append.access);
    }
  }

  Frontier LengthFrontier() const {
    std::vector<Frontier::Entry> lengths;
    for (const Access& access : accesses_) {
      if (!access.ok()) continue;
      const bool appends = access.verb() == Verb::kAppend;
      lengths.push_back({access, appends ? appends_.at(access.value()).length : std::ssize(access.step->values)});
    }
    return Frontier(std::move(lengths));
  }

  bool CheckPrefix(const Access& read) {
    if (std::equal(read.step->values.begin(), read.step->values.end(), longest_.step->values.begin())) return true;
    if (CheckElements(read)) {
      examination_.Report("incompatible order",
                          absl::StrCat("neither read of list ", key_, " is a prefix of the other"), {read, longest_});
    }
    return false;
  }

  bool CheckOwnAppends(const Access& read, const std::vector<int64_t>& own) {
    const std::span<const int64_t> list = read.step->values;
    const auto is_own = [&](const Append* append) { return append->access.operation == read.operation; };
    if (std::ranges::count_if(std::span(order_).first(list.size()), is_own) == std::ssize(own) &&
        std::ranges::equal(list.last(own.size()), own)) {
      return true;
    }
    examination_.Report("internal", absl::StrCat("a read of list ", key_, " contradicts its transaction's appends"),
                        {read});
    return false;
  }

  void CheckFreshness(const Access& read, const Frontier& frontier) {
    const Frontier::Entry* earlier = frontier.Before(read.operation->invoked);
    if (earlier == nullptr || earlier->rank <= std::ssize(read.step->values)) return;
    if (!examination_.MustBeFresh(*read.operation)) return;
    examination_.Report(
        earlier->rank == kUnobserved ? "lost write" : "stale read",
        absl::StrCat(examination_.Name(read), " began after ", examination_.Name(earlier->access),
                     " had committed, but did not see element ", earlier->access.value(), " of list ", key_),
        {earlier->access, read});
  }

  void AddReadDependencies(const Access& read) {
    const size_t length = read.step->values.size();
    if (length > 0) {
      const Append& last = *order_[length - 1];
      if (last.is_intermediate) {
        return examination_.Report("G1b", Saw(read, read.value()) + ", but not its writer's next element",
                                   {last.access, read});
      }
      Depend(last.access, read);
    }
    if (length < order_.size()) return Depend(read, order_[length]->access);
    for (const Access& later : unobserved_) Depend(read, later);
  }

  Examination& examination_;
  const int64_t key_;
  const std::vector<Access>& accesses_;
  std::vector<Dependency>& dependencies_;
  std::map<int64_t, Append> appends_;  // by element
  Access longest_;
  std::vector<const Append*> order_;
  std::vector<Access> unobserved_;  // committed appends that follow all of order_
};

// Each class includes the cycles of the previous ones.
enum class CycleClass : uint8_t { kWrites, kWritesAndReads, kNoAdjacentRw, kAll };

// Snapshot isolation allows only cycles with two adjacent rw dependencies (Cerone and Gotsman, 2016). To exclude those,
// each transaction has a second vertex, at which rw dependencies arrive and from which none leaves.
std::vector<Arc> ArcsOf(const Examination& examination, const std::vector<Dependency>& dependencies, CycleClass kind) {
  std::vector<Arc> arcs;
  for (uint32_t i = 0; i < dependencies.size(); ++i) {
    const Dependency& dependency = dependencies[i];
    if (dependency.is_wr() && kind < CycleClass::kWritesAndReads) continue;
    if (dependency.is_rw() && kind < CycleClass::kNoAdjacentRw) continue;
    const uint32_t from = 2 * examination.IndexOf(*dependency.from.operation);
    const uint32_t to = 2 * examination.IndexOf(*dependency.to.operation);
    const bool is_doubled = kind == CycleClass::kNoAdjacentRw;
    arcs.push_back({from, is_doubled && dependency.is_rw() ? to + 1 : to, i});
    if (is_doubled && !dependency.is_rw()) arcs.push_back({from + 1, to, i});
  }
  return arcs;
}

std::pair<CycleClass, Anomaly> Classify(const std::vector<Dependency>& cycle) {
  for (size_t i = 0; i < cycle.size(); ++i) {
    if (cycle[i].is_rw() && cycle[(i + 1) % cycle.size()].is_rw()) {
      return {CycleClass::kAll, {"G2", "write skew: no serial order explains what these transactions read"}};
    }
  }
  const auto rw_count = std::ranges::count_if(cycle, &Dependency::is_rw);
  if (rw_count > 1) return {CycleClass::kNoAdjacentRw, {"G-nonadjacent", "snapshots disagree on the commit order"}};
  if (rw_count == 1) {
    return {CycleClass::kNoAdjacentRw,
            {"G-single", "read skew or lost update: a transaction missed a write of one that precedes it"}};
  }
  if (std::ranges::any_of(cycle, &Dependency::is_wr)) {
    return {CycleClass::kWritesAndReads, {"G1c", "circular information flow: transactions saw each other's writes"}};
  }
  return {CycleClass::kWrites, {"G0", "dirty write: the writes of these transactions are interleaved"}};
}

// Shows only the steps by which the cycle enters and leaves the transaction.
Witness WitnessInCycle(const Examination& examination, const std::vector<Dependency>& cycle, size_t position) {
  const Dependency& dependency = cycle[position];
  const Step* const entry = cycle[(position + cycle.size() - 1) % cycle.size()].to.step;
  Witness witness{.operation = examination.IndexOf(*dependency.from.operation)};
  for (const Step& step : dependency.from.operation->steps) {
    if (&step == entry || &step == dependency.from.step) witness.steps.push_back(Describe(step));
  }
  const std::string from = examination.Name(dependency.from);
  const std::string to = examination.Name(dependency.to);
  const std::string list = absl::StrCat(" list ", dependency.from.step->key);
  const int64_t element = dependency.to.value();
  if (dependency.is_rw()) {
    witness.dependency = "rw";
    witness.reason = absl::StrCat(from, " read", list, " before ", to, " appended ", element);
  } else if (dependency.is_wr()) {
    witness.dependency = "wr";
    witness.reason = absl::StrCat(from, " appended ", element, " to", list, " before ", to, " read it");
  } else {
    witness.dependency = "ww";
    witness.reason =
        absl::StrCat(from, " appended ", dependency.from.value(), " to", list, " before ", to, " appended ", element);
  }
  return witness;
}

void ReportCycles(Examination& examination, const std::vector<Dependency>& dependencies, CycleClass kind) {
  const size_t vertex_count = 2 * examination.history().operations.size();
  for (const std::vector<uint32_t>& labels : FindCycles(vertex_count, ArcsOf(examination, dependencies, kind))) {
    std::vector<Dependency> cycle;
    for (const uint32_t label : labels) cycle.push_back(dependencies[label]);
    auto [found, anomaly] = Classify(cycle);
    if (found != kind || !examination.Wants(anomaly.kind)) continue;  // a narrower class has its own search
    for (size_t i = 0; i < cycle.size(); ++i) anomaly.witnesses.push_back(WitnessInCycle(examination, cycle, i));
    examination.Report(std::move(anomaly));
  }
}

}  // namespace

void CheckLists(Examination& examination) {
  std::vector<Dependency> dependencies;
  const Lists lists = examination.ByKey({Verb::kAppend, Verb::kReadList});
  const std::vector<bool> committed = FindCommitted(examination, lists);
  for (const auto& [key, accesses] : lists) ListAnalysis(examination, key, accesses, dependencies).Run(committed);
  if (dependencies.empty()) return;
  const Isolation level = examination.expected();
  ReportCycles(examination, dependencies, CycleClass::kWrites);
  ReportCycles(examination, dependencies, CycleClass::kWritesAndReads);
  if (level >= Isolation::kRepeatableRead) ReportCycles(examination, dependencies, CycleClass::kNoAdjacentRw);
  if (level >= Isolation::kSerializable) ReportCycles(examination, dependencies, CycleClass::kAll);
}

}  // namespace orrery::checker
