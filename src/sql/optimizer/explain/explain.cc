// EXPLAIN: a plan as text or JSON, in the shape of PostgreSQL's (documentation, "Using EXPLAIN").
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "orrery/base/json_dump.h"
#include "orrery/sql/optimizer/lock_rows.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "sql/optimizer/explain/explain_formats.h"
#include "sql/optimizer/explain/explain_keys.h"

namespace orrery::sql {
namespace {

std::string JoinPrefix(JoinType join) {
  switch (join) {
    case JoinType::kLeft: return " Left Join";
    case JoinType::kRight: return " Right Join";
    case JoinType::kFull: return " Full Join";
    case JoinType::kSemi: return " Semi Join";
    case JoinType::kAnti: return " Anti Join";
    case JoinType::kInner: break;
  }
  return "";
}

std::string OnTable(const Table& table, const std::string& alias) {
  std::string out = " on " + table.name();
  if (!alias.empty() && alias != table.name()) out += " " + alias;
  return out;
}

std::string ByIndex(const Table& table, uint32_t index, const std::string& alias) {
  return optimizer::UsingIndex(table, index) + OnTable(table, alias);
}

std::string ListText(const std::vector<ExprPtr>& exprs) {
  std::string out;
  for (const auto& e : exprs) out += (out.empty() ? "" : ", ") + ExprToSql(*e);
  return out;
}

// Without the description of the columns that the query has given the function.
std::vector<ExprPtr> ShownArguments(const SetCall& call) {
  std::vector<ExprPtr> args = call.args;
  const Function* const f = call.function;
  if (f && !f->variadic_any && args.size() > f->arguments.size()) args.resize(f->arguments.size());
  return args;
}

std::string SortText(const std::vector<SortKey>& keys) {
  std::string out;
  for (const SortKey& key : keys) {
    const bool descending = key.direction == SortDirection::kDescending;
    out += (out.empty() ? "" : ", ") + ExprToSql(*key.expr) + (descending ? " DESC" : "");
    if ((key.nulls == NullsOrder::kFirst) != descending) out += descending ? " NULLS LAST" : " NULLS FIRST";
  }
  return out;
}

using Property = std::pair<std::string, std::string>;

void AddLeafProperties(const PhysicalTableLeaf& leaf, std::vector<Property>& out) {
  if (leaf.filter) out.emplace_back("Filter", ExprToSql(*leaf.filter));
}

void AddPointProperties(const PhysicalNode& node, std::vector<Property>& out) {
  const auto& point = static_cast<const PhysicalPoint&>(node);
  out.emplace_back("Index Cond", optimizer::IndexCondition(*point.table, 0, point.key));
  if (point.filter) out.emplace_back("Filter", ExprToSql(*point.filter));
}

void AddHashJoinProperties(const PhysicalHashJoin& join, std::vector<Property>& out) {
  std::string condition;
  for (size_t i = 0; i < join.left_keys.size(); ++i) {
    condition += (i ? " AND " : "") + ("(" + ExprToSql(*join.left_keys[i]) + " = " + ExprToSql(*join.right_keys[i]) + ")");
  }
  out.emplace_back(join.merges ? "Merge Cond" : "Hash Cond", condition);
  if (join.residual) out.emplace_back("Join Filter", ExprToSql(*join.residual));
  if (join.lookup) {
    const PhysicalLookupJoin& lookup = *join.lookup;
    out.emplace_back("First Rows by Index Cond", optimizer::IndexCondition(*lookup.table, lookup.index, lookup.keys));
  }
}

void AddGroupKeys(const PhysicalAggregate& aggregate, std::vector<Property>& out) {
  if (aggregate.grouping_sets.empty()) out.emplace_back("Group Key", ListText(aggregate.groups));
  for (const std::vector<uint32_t>& set : aggregate.grouping_sets) {
    std::vector<ExprPtr> groups;
    for (const uint32_t group : set) groups.push_back(aggregate.groups[group]);
    out.emplace_back(set.empty() ? "Group Key" : "Hash Key", set.empty() ? "()" : ListText(groups));
  }
}

void AddOrderProperties(const PhysicalNode& node, std::vector<Property>& out) {
  std::vector<SortKey> presorted;
  if (node.kind == PhysicalKind::kHashAggregate || node.kind == PhysicalKind::kStreamAggregate) {
    const auto& aggregate = node.As<PhysicalAggregate>();
    if (node.kind == PhysicalKind::kHashAggregate || !aggregate.groups.empty()) AddGroupKeys(aggregate, out);
    if (aggregate.presorted.size() < aggregate.groups.size()) presorted = aggregate.presorted;
  } else if (node.kind == PhysicalKind::kSort) {
    const auto& sort = node.As<PhysicalSort>();
    out.emplace_back("Sort Key", SortText(sort.keys));
    presorted.assign(sort.keys.begin(), sort.keys.begin() + ptrdiff_t(sort.presorted));
  } else if (node.kind == PhysicalKind::kWindow) {
    const auto& window = node.As<PhysicalWindow>();
    presorted = window.presorted;
    if (window.lookahead) presorted.insert(presorted.end(), window.order_by.begin(), window.order_by.end());
  } else if (node.kind == PhysicalKind::kSetOperation && !node.As<PhysicalSetOperation>().order.empty()) {
    out.emplace_back("Sort Key", SortText(node.As<PhysicalSetOperation>().order));
  }
  if (!presorted.empty()) out.emplace_back("Presorted Key", SortText(presorted));
}

std::vector<Property> Properties(const PhysicalNode& node) {
  std::vector<Property> out;
  switch (node.kind) {
    case PhysicalKind::kPointGet:
    case PhysicalKind::kPointUpdate:
    case PhysicalKind::kPointDelete: AddPointProperties(node, out); break;
    case PhysicalKind::kScan: {
      const auto& scan = node.As<PhysicalScan>();
      std::string condition = optimizer::IndexCondition(scan);
      if (!condition.empty()) out.emplace_back("Index Cond", std::move(condition));
      if (scan.nearest.distance) out.emplace_back("Order By", ExprToSql(*scan.nearest.distance));
      if (const size_t parts = scan.skips_first ? 1 : scan.distinct_parts; parts > 0)
        out.emplace_back("Skip Key", optimizer::LeadingColumns(*scan.table, scan.index, parts));
      AddLeafProperties(scan, out);
      break;
    }
    case PhysicalKind::kKeyLookup: {
      const auto& lookup = node.As<PhysicalKeyLookup>();
      out.emplace_back("Index Cond", optimizer::IndexCondition(lookup));
      AddLeafProperties(lookup, out);
      break;
    }
    case PhysicalKind::kVirtualScan: AddLeafProperties(node.As<PhysicalVirtualScan>(), out); break;
    case PhysicalKind::kProjectSet: {
      std::string calls;
      for (const SetCall& call : node.As<PhysicalProjectSet>().sets) {
        const std::string text = call.kind == SetFunction::kValue
                                     ? ExprToSql(*call.args[0])
                                     : call.function_name + "(" + ListText(ShownArguments(call)) + ")";
        calls += (calls.empty() ? "" : ", ") + text;
      }
      out.emplace_back("Function Call", calls);
      break;
    }
    case PhysicalKind::kValues:
      if (node.As<PhysicalValues>().rows.empty()) out.emplace_back("One-Time Filter", "false");
      break;
    case PhysicalKind::kFilter: out.emplace_back("Filter", ExprToSql(*node.As<PhysicalFilter>().condition)); break;
    case PhysicalKind::kHashedFilter:
      out.emplace_back("Hash Key", ListText(node.As<PhysicalHashedFilter>().keys));
      out.emplace_back("Filter", ExprToSql(*node.As<PhysicalHashedFilter>().condition));
      break;
    case PhysicalKind::kHashJoin: AddHashJoinProperties(node.As<PhysicalHashJoin>(), out); break;
    case PhysicalKind::kLookupJoin: {
      const auto& join = node.As<PhysicalLookupJoin>();
      if (join.finds_rows_of_keys) {
        out.emplace_back("Recheck Cond", ExprToSql(*join.residual));
        break;
      }
      out.emplace_back("Index Cond", optimizer::IndexCondition(*join.table, join.index, join.keys));
      if (join.residual) out.emplace_back("Join Filter", ExprToSql(*join.residual));
      break;
    }
    case PhysicalKind::kNestedLoopJoin:
      if (const auto& c = node.As<PhysicalNestedLoopJoin>().condition) out.emplace_back("Join Filter", ExprToSql(*c));
      break;
    default: AddOrderProperties(node, out); break;
  }
  return out;
}

std::string CostText(const Estimate& e) {
  char buffer[128];
  std::snprintf(buffer, sizeof buffer, "  (cost=%.2f..%.2f rows=%.0f width=%.0f)", e.startup_cost, e.total_cost, e.rows, e.width);
  return buffer;
}

std::string Milliseconds(Duration d) {
  char text[32];
  std::snprintf(text, sizeof text, "%.3f", double(d.count()) / 1e6);
  return text;
}

double RoundedMilliseconds(Duration d) { return std::round(double(d.count()) / 1e3) / 1e3; }

const ExplainedRun::Node* FindNode(const ExplainedRun& run, const PhysicalNode& node) {
  const auto found = std::ranges::find(run.nodes, &node, &ExplainedRun::Node::node);
  return found == run.nodes.end() ? nullptr : &*found;
}

// PostgreSQL's unit. What came from the ranges was in some node's memory or on its disk: nobody here knows.
uint64_t Blocks(uint64_t bytes) {
  constexpr uint64_t kBlockBytes = 8192;
  return (bytes + kBlockBytes - 1) / kBlockBytes;
}

std::string Counted(std::string_view title, const std::vector<std::pair<std::string_view, uint64_t>>& counts) {
  std::string out;
  for (const auto& [name, count] : counts)
    if (count > 0) out += " " + std::string(name) + "=" + std::to_string(count);
  return out.empty() ? out : std::string(title) + out;
}

std::vector<std::string> TrafficLines(const Traffic& traffic, const ExplainOptions& options) {
  std::vector<std::string> out;
  if (options.buffers) {
    out.push_back(Counted("Buffers: shared", {{"hit", Blocks(traffic.bytes_read)}, {"dirtied", Blocks(traffic.bytes_written)}}));
  }
  if (options.wal) out.push_back(Counted("WAL:", {{"records", traffic.writes}, {"bytes", traffic.bytes_written}}));
  std::erase(out, "");
  return out;
}

void AddTraffic(const Traffic& traffic, const ExplainOptions& options, nlohmann::ordered_json& out) {
  if (options.buffers) {
    out["Shared Hit Blocks"] = Blocks(traffic.bytes_read);
    out["Shared Read Blocks"] = 0;
    out["Shared Dirtied Blocks"] = Blocks(traffic.bytes_written);
    out["Shared Written Blocks"] = 0;
    for (const char* const name : {"Local Hit Blocks", "Local Read Blocks", "Local Dirtied Blocks",
                                   "Local Written Blocks", "Temp Read Blocks", "Temp Written Blocks"})
      out[name] = 0;
  }
  if (!options.wal) return;
  out["WAL Records"] = traffic.writes;
  out["WAL FPI"] = 0;
  out["WAL Bytes"] = traffic.bytes_written;
}

std::string ActualText(const ExplainedRun::Node& actual, const ExplainOptions& options) {
  if (actual.loops == 0) return " (never executed)";
  const auto loops = int64_t(actual.loops);
  return " (actual " + (options.timing ? "time=0.000.." + Milliseconds(actual.time / loops) + " " : "") +
         "rows=" + std::to_string(actual.rows / actual.loops) + " loops=" + std::to_string(loops) + ")";
}

std::vector<std::pair<std::string, uint64_t>> RowCounts(const ExplainedRun::Node* actual,
                                                        const ExplainOptions& options) {
  std::vector<std::pair<std::string, uint64_t>> out;
  if (actual == nullptr || actual->loops == 0) return out;
  const Traffic& traffic = actual->traffic;
  if (traffic.rows_removed > 0) out.emplace_back("Rows Removed by Filter", traffic.rows_removed / actual->loops);
  if (traffic.rows_read > 0 && options.verbose) out.emplace_back("Storage Rows Read", traffic.rows_read);
  if (traffic.bytes_spilled > 0) out.emplace_back("Bytes Spilled", traffic.bytes_spilled);
  if (traffic.ranges > 0) out.emplace_back("Ranges", traffic.ranges);
  if (traffic.workers > 1) out.emplace_back("Workers", traffic.workers);
  return out;
}

// One object for each node that ran fragments of the scan, or buckets of the shuffle.
nlohmann::ordered_json FragmentsOf(const ExplainedRun::Node* actual) {
  nlohmann::ordered_json out;
  if (actual == nullptr) return out;
  for (const auto& [node, work] : actual->traffic.fragments) {
    if (work.buckets > 0) {
      out.push_back({{"Node", node},
                     {"Buckets", work.buckets},
                     {"Rows Received", work.rows_read},
                     {"Rows Sent", work.rows_sent},
                     {"Bytes Sent", work.bytes_sent}});
      continue;
    }
    out.push_back({{"Node", node},
                   {"Rows Read", work.rows_read},
                   {"Bytes Read", work.bytes_read},
                   {"Rows Sent", work.rows_sent},
                   {"Bytes Sent", work.bytes_sent},
                   {"Cache Hits", work.chunk_hits},
                   {"Cache Misses", work.chunk_misses},
                   {"Chunks Skipped", work.chunks_skipped},
                   {"File Reads", work.file_reads},
                   {"File Bytes", work.file_bytes}});
  }
  return out;
}

void TextNode(const PhysicalNode& node, const ExplainOptions& options, const ExplainedRun& run, int depth,
              std::vector<std::string>& lines) {
  if (!IsShown(node)) return TextNode(*node.inputs[0], options, run, depth, lines);
  const std::string indent(size_t(depth) * 6, ' ');
  std::string line = depth == 0 ? "" : indent.substr(4) + "->  ";
  line += ExplainNodeName(node);
  if (options.costs) line += CostText(node.estimate);
  const ExplainedRun::Node* const actual = FindNode(run, node);
  if (actual != nullptr) line += ActualText(*actual, options);
  lines.push_back(std::move(line));
  std::string column_names;
  if (options.verbose) {
    for (const auto& column : node.output) column_names += (column_names.empty() ? "" : ", ") + column.name;
    lines.push_back(indent + "  Output: " + column_names);
  }
  for (const auto& [name, value] : Properties(node)) lines.push_back(indent + "  " + name + ": " + value);
  for (const auto& [name, count] : RowCounts(actual, options))
    lines.push_back(indent + "  " + name + ": " + std::to_string(count));
  for (const auto& fragment : FragmentsOf(actual)) {
    lines.push_back(indent);
    for (const auto& item : fragment.items()) lines.back() += "  " + item.key() + ": " + DumpJson(item.value());
  }
  if (actual != nullptr)
    for (const std::string& counted : TrafficLines(actual->traffic, options)) lines.push_back(indent + "  " + counted);
  for (const auto& input : node.inputs) TextNode(*input, options, run, depth + 1, lines);
}

nlohmann::ordered_json JsonNode(const PhysicalNode& node, const ExplainOptions& options, const ExplainedRun& run) {
  if (!IsShown(node)) return JsonNode(*node.inputs[0], options, run);
  nlohmann::ordered_json out;
  out["Node Type"] = ExplainNodeName(node);
  if (options.costs) {
    out["Startup Cost"] = std::round(node.estimate.startup_cost * 100) / 100;
    out["Total Cost"] = std::round(node.estimate.total_cost * 100) / 100;
    out["Plan Rows"] = int64_t(node.estimate.rows);
    out["Plan Width"] = int64_t(node.estimate.width);
  }
  const ExplainedRun::Node* const actual = FindNode(run, node);
  if (actual != nullptr) {
    const uint64_t loops = std::max<uint64_t>(1, actual->loops);
    if (options.timing) {
      out["Actual Startup Time"] = 0.0;
      out["Actual Total Time"] = RoundedMilliseconds(actual->time / int64_t(loops));
    }
    out["Actual Rows"] = actual->rows / loops;
    out["Actual Loops"] = actual->loops;
  }
  for (const auto& [name, value] : Properties(node)) out[name] = value;
  for (const auto& [name, count] : RowCounts(actual, options)) out[name] = count;
  if (auto fragments = FragmentsOf(actual); !fragments.empty()) out["Fragments"] = std::move(fragments);
  if (actual != nullptr) AddTraffic(actual->traffic, options, out);
  for (const auto& input : node.inputs) out["Plans"].push_back(JsonNode(*input, options, run));
  return out;
}

std::string PointName(const PhysicalNode& node, std::string_view verb) {
  const auto& point = static_cast<const PhysicalPoint&>(node);
  return std::string(verb) + ByIndex(*point.table, 0, point.alias);
}

std::string SeqScanName(const PhysicalNode& node) {
  const auto& leaf = static_cast<const PhysicalTableLeaf&>(node);
  return "Seq Scan" + OnTable(*leaf.table, leaf.alias);
}

std::string IndexScanName(const PhysicalTableLeaf& leaf, bool reverse) {
  const std::string name = leaf.index_only ? "Index Only Scan" : "Index Scan";
  return name + (reverse ? " Backward" : "") + ByIndex(*leaf.table, leaf.index, leaf.alias);
}

std::string ScanName(const PhysicalScan& scan) {
  const bool whole = scan.index == 0 && scan.is_one_span() && scan.bounds.unbounded() && !scan.reverse;
  return whole && scan.distinct_parts == 0 ? SeqScanName(scan) : IndexScanName(scan, scan.reverse);
}

std::string TableNodeName(const PhysicalNode& node) {
  switch (node.kind) {
    case PhysicalKind::kPointGet: return PointName(node, "Index Scan");
    case PhysicalKind::kPointUpdate: return PointName(node, "Update by key");
    case PhysicalKind::kPointDelete: return PointName(node, "Delete by key");
    case PhysicalKind::kPointInsert: return "Insert" + OnTable(*node.As<PhysicalPointInsert>().table, "");
    case PhysicalKind::kScan: return ScanName(node.As<PhysicalScan>());
    case PhysicalKind::kKeyLookup: return IndexScanName(node.As<PhysicalKeyLookup>(), node.As<PhysicalKeyLookup>().reverse);
    case PhysicalKind::kVirtualScan: return SeqScanName(node);
    case PhysicalKind::kLookupJoin: {
      const auto& join = node.As<PhysicalLookupJoin>();
      if (join.finds_rows_of_keys) return "Bitmap Heap Scan" + OnTable(*join.table, join.alias);
      return "Lookup Join" + JoinPrefix(join.join) + ByIndex(*join.table, join.index, join.alias);
    }
    case PhysicalKind::kInsert: return "Insert" + OnTable(*node.As<PhysicalInsert>().table, "");
    case PhysicalKind::kUpdate: return "Update" + OnTable(*node.As<PhysicalUpdate>().table, "");
    case PhysicalKind::kDelete: return "Delete" + OnTable(*node.As<PhysicalDelete>().table, "");
    case PhysicalKind::kMerge: return "Merge" + OnTable(*node.As<PhysicalMerge>().table, "");
    default: return "";
  }
}

}  // namespace

std::string ExplainNodeName(const PhysicalNode& node) {
  switch (node.kind) {
    case PhysicalKind::kProjectSet:
      return node.inputs.empty() ? "Function Scan on " + node.As<PhysicalProjectSet>().sets[0].function_name
                                 : "ProjectSet";
    case PhysicalKind::kValues: {
      const auto& values = node.As<PhysicalValues>();
      return values.output.empty() || values.rows.empty() ? "Result" : "Values Scan";
    }
    case PhysicalKind::kExternal: return "Copy Input";
    case PhysicalKind::kFilter: return "Filter";
    case PhysicalKind::kHashedFilter: return "Hashed Filter";
    case PhysicalKind::kProject: return "Projection";
    case PhysicalKind::kHashJoin: {
      const JoinType join = node.As<PhysicalHashJoin>().join;
      const char* const method = node.As<PhysicalHashJoin>().merges ? "Merge" : "Hash";
      return method + (join == JoinType::kInner ? " Join" : JoinPrefix(join));
    }
    case PhysicalKind::kNestedLoopJoin: return "Nested Loop" + JoinPrefix(node.As<PhysicalNestedLoopJoin>().join);
    case PhysicalKind::kHashAggregate: return "HashAggregate";
    case PhysicalKind::kStreamAggregate:
      return node.As<PhysicalAggregate>().groups.empty() ? "Aggregate" : "GroupAggregate";
    case PhysicalKind::kDistinctOn: return "Unique";
    case PhysicalKind::kWindow: return "WindowAgg";
    case PhysicalKind::kWith: return "With";
    case PhysicalKind::kCommonScan: return "CTE Scan on " + node.As<PhysicalCommonScan>().name;
    case PhysicalKind::kSort:
      if (node.As<PhysicalSort>().presorted > 0) return "Incremental Sort";
      return node.As<PhysicalSort>().top ? "Sort (top rows)" : "Sort";
    case PhysicalKind::kFirstRows: return "First Rows";
    case PhysicalKind::kLockRows: return "LockRows";
    case PhysicalKind::kLimit: return "Limit";
    case PhysicalKind::kSetOperation: {
      const auto& set = node.As<PhysicalSetOperation>();
      if (!set.order.empty()) return "Merge Append";
      if (set.of_keys) return "BitmapOr";
      if (set.operation == SetOperation::kUnion) return set.all ? "Append" : "Union";
      const std::string name = set.operation == SetOperation::kIntersect ? "SetOp Intersect" : "SetOp Except";
      return set.all ? name + " All" : name;
    }
    default: return TableNodeName(node);
  }
}

static uint64_t WholeKilobytes(uint64_t bytes) { return (bytes + 1023) / 1024; }

static std::string SerializedFormat(const ExplainOptions& options) {
  return options.serialize == ExplainOptions::Serialize::kBinary ? "binary" : "text";
}

std::vector<std::string> ExplainPlan(const PhysicalPlan& plan, const ExplainOptions& options,
                                     const ExplainedRun& run) {
  if (options.format != ExplainOptions::Format::kText) {
    nlohmann::ordered_json document;
    document["Plan"] = JsonNode(*plan.root, options, run);
    for (const auto& subplan : plan.subplans) {
      if (!subplan.of_lock) document["Subplans"].push_back(JsonNode(*subplan.root, options, run));
    }
    if (!plan.unused_hints.empty()) document["Unused Hints"] = plan.unused_hints;
    if (options.settings) {
      nlohmann::ordered_json& settings = document["Settings"] = nlohmann::ordered_json::object();
      for (const auto& [name, value] : run.settings) settings[name] = value;
    }
    if (const uint64_t size = WholeKilobytes(run.plan_bytes); options.memory)
      document["Planning"] = {{"Memory Used", size}, {"Memory Allocated", size}};
    if (options.summary) document["Planning Time"] = RoundedMilliseconds(run.planning);
    if (run.time) document["Triggers"] = nlohmann::ordered_json::array();
    if (run.time && options.serialize != ExplainOptions::Serialize::kNone) {
      nlohmann::ordered_json& serialization = document["Serialization"];
      if (options.timing) serialization["Time"] = RoundedMilliseconds(run.serializing);
      serialization["Output Volume"] = WholeKilobytes(run.serialized_bytes);
      serialization["Format"] = SerializedFormat(options);
    }
    if (run.distant_requests && options.summary) document["Requests to Other Regions"] = *run.distant_requests;
    if (run.time && options.summary) document["Execution Time"] = RoundedMilliseconds(*run.time);
    return {WriteExplained(document, options.format)};
  }
  std::vector<std::string> lines;
  TextNode(*plan.root, options, run, 0, lines);
  for (size_t i = 0; i < plan.subplans.size(); ++i) {
    if (plan.subplans[i].of_lock) continue;
    lines.push_back("  SubPlan " + std::to_string(i + 1));
    TextNode(*plan.subplans[i].root, options, run, 1, lines);
  }
  for (const std::string& hint : plan.unused_hints) lines.push_back("Unused Hint: " + hint);
  std::string settings;
  for (const auto& [name, value] : run.settings) settings += (settings.empty() ? "" : ", ") + name + " = '" + value + "'";
  if (!settings.empty()) lines.push_back("Settings: " + settings);
  if (const std::string size = std::to_string(WholeKilobytes(run.plan_bytes)) + "kB"; options.memory)
    lines.insert(lines.end(), {"Planning:", "  Memory: used=" + size + "  allocated=" + size});
  if (options.summary) lines.push_back("Planning Time: " + Milliseconds(run.planning) + " ms");
  if (run.time && options.serialize != ExplainOptions::Serialize::kNone) {
    lines.push_back("Serialization: " + (options.timing ? "time=" + Milliseconds(run.serializing) + " ms  " : "") +
                    "output=" + std::to_string(WholeKilobytes(run.serialized_bytes)) +
                    "kB  format=" + SerializedFormat(options));
  }
  if (run.distant_requests && options.summary)
    lines.push_back("Requests to Other Regions: " + std::to_string(*run.distant_requests));
  if (run.time && options.summary) lines.push_back("Execution Time: " + Milliseconds(*run.time) + " ms");
  return lines;
}

}  // namespace orrery::sql
