// Short cycles in a directed graph, in linear time and without recursion. A pure function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace orrery::checker {

struct Arc {
  uint32_t from = 0;
  uint32_t to = 0;
  uint32_t label = 0;
};

// The labels along one short cycle of each strongly connected component, shortest first. Empty if and only if the graph
// is acyclic. Precondition: no arc leads from a vertex to itself.
std::vector<std::vector<uint32_t>> FindCycles(size_t vertex_count, std::vector<Arc> arcs);

}  // namespace orrery::checker
