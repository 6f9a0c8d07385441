#include "checker/cycles.h"

#include <algorithm>
#include <span>
#include <utility>

namespace orrery::checker {
namespace {

// Tarjan's algorithm finds the components, and breadth-first searches from a few of their vertices find the cycles.
class CycleSearch {
 public:
  CycleSearch(size_t vertex_count, std::vector<Arc> arcs) : arcs_(std::move(arcs)), vertices_(vertex_count + 1) {
    std::ranges::stable_sort(arcs_, {}, &Arc::from);
    for (const Arc& arc : arcs_) ++vertices_[arc.from + 1].first_arc;
    for (size_t i = 1; i <= vertex_count; ++i) vertices_[i].first_arc += vertices_[i - 1].first_arc;
  }

  std::vector<std::vector<uint32_t>> Run() {
    for (uint32_t root = 0; root + 1 < vertices_.size(); ++root) {
      if (vertices_[root].order == 0) Enter(root);
      while (!path_.empty()) Advance();
    }
    std::ranges::stable_sort(cycles_, {}, [](const auto& cycle) { return cycle.size(); });
    return std::move(cycles_);
  }

 private:
  struct Vertex {
    uint32_t first_arc = 0;
    uint32_t order = 0;  // 0: not visited
    uint32_t low = 0;
    uint32_t component = 0;  // 0: not complete
    uint32_t search = 0;     // the last breadth-first search that reached it, and by which arc
    uint32_t via = 0;
  };

  void Enter(uint32_t v) {
    vertices_[v].order = vertices_[v].low = ++visited_;
    open_.push_back(v);
    path_.emplace_back(v, vertices_[v].first_arc);
  }

  void Advance() {
    const auto [v, arc] = path_.back();
    if (arc == vertices_[v + 1].first_arc) {
      path_.pop_back();
      if (vertices_[v].low == vertices_[v].order) CloseComponent(v);
      return;
    }
    const Vertex& next = vertices_[arcs_[arc].to];
    if (next.order == 0) return Enter(arcs_[arc].to);  // the arc is examined again on the way back
    if (next.component == 0) vertices_[v].low = std::min(vertices_[v].low, next.low);
    ++path_.back().second;
  }

  void CloseComponent(uint32_t root) {
    constexpr size_t kStartsMax = 32;
    const size_t size = std::find(open_.rbegin(), open_.rend(), root) - open_.rbegin() + 1;
    const std::span<const uint32_t> members = std::span(open_).last(size);
    for (const uint32_t v : members) vertices_[v].component = root + 1;
    if (size > 1) {
      std::vector<uint32_t>& shortest = cycles_.emplace_back();
      for (size_t i = 0; i < size && shortest.size() != 2; i += size / kStartsMax + 1) {
        std::vector<uint32_t> cycle = ShortestCycleThrough(members[i]);
        if (shortest.empty() || cycle.size() < shortest.size()) shortest = std::move(cycle);
      }
    }
    open_.resize(open_.size() - size);
  }

  std::vector<uint32_t> ShortestCycleThrough(uint32_t start) {
    ++searches_;
    std::vector<uint32_t> queue = {start};
    for (size_t i = 0; vertices_[start].search != searches_; ++i) {
      for (uint32_t arc = vertices_[queue[i]].first_arc; arc < vertices_[queue[i] + 1].first_arc; ++arc) {
        Vertex& next = vertices_[arcs_[arc].to];
        if (next.search == searches_ || next.component != vertices_[start].component) continue;
        next.search = searches_;
        next.via = arc;
        queue.push_back(arcs_[arc].to);
      }
    }
    std::vector<uint32_t> labels;
    for (uint32_t v = start; labels.empty() || v != start; v = arcs_[vertices_[v].via].from) {
      labels.push_back(arcs_[vertices_[v].via].label);
    }
    std::ranges::reverse(labels);
    return labels;
  }

  std::vector<Arc> arcs_;
  std::vector<Vertex> vertices_;                     // with a sentinel
  std::vector<std::pair<uint32_t, uint32_t>> path_;  // vertex and next arc
  std::vector<uint32_t> open_;
  uint32_t visited_ = 0;
  uint32_t searches_ = 0;
  std::vector<std::vector<uint32_t>> cycles_;
};

}  // namespace

std::vector<std::vector<uint32_t>> FindCycles(size_t vertex_count, std::vector<Arc> arcs) {
  return CycleSearch(vertex_count, std::move(arcs)).Run();
}

}  // namespace orrery::checker
