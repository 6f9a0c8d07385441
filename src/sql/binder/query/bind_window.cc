// Window functions: PostgreSQL documentation, sections 3.5, 4.2.8 and 9.22.
#include <algorithm>

#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

namespace {

bool SameWindow(const QueryState::Window& a, const QueryState::Window& b) {
  const auto same = [](const ExprPtr& x, const ExprPtr& y) { return SameExpr(*x, *y); };
  return std::equal(a.partition_by.begin(), a.partition_by.end(), b.partition_by.begin(), b.partition_by.end(), same) &&
         std::equal(a.order_by.begin(), a.order_by.end(), b.order_by.begin(), b.order_by.end(),
                    [](const SortKey& x, const SortKey& y) {
                      return SameExpr(*x.expr, *y.expr) && x.direction == y.direction && x.nulls == y.nulls;
                    });
}

// The types an offset of RANGE may have for a column of this type; its own comes first where it can.
std::vector<Oid> OffsetTypes(Oid column) {
  switch (column) {
    case oid::kInt2: return {oid::kInt2, oid::kInt4, oid::kInt8};
    case oid::kInt4: return {oid::kInt4, oid::kInt2, oid::kInt8};
    case oid::kInt8: return {oid::kInt8};
    case oid::kFloat4:
    case oid::kFloat8: return {oid::kFloat8};
    case oid::kNumeric: return {oid::kNumeric};
    case oid::kDate:
    case oid::kTime:
    case oid::kTimestamp:
    case oid::kTimestamptz:
    case oid::kInterval: return {oid::kInterval};
    default: return {};
  }
}

// The type in which such values are compared with the ends of a frame: wide enough, and without going round.
Oid RangeTypeOf(Oid column) {
  switch (column) {
    case oid::kInt2:
    case oid::kInt4: return oid::kInt8;
    case oid::kFloat4: return oid::kFloat8;
    case oid::kDate: return oid::kTimestamp;
    case oid::kTime: return oid::kInterval;
    default: return column;
  }
}

std::string_view NameOf(ParsedWindow::Mode mode) {
  return mode == ParsedWindow::Mode::kRows ? "ROWS" : mode == ParsedWindow::Mode::kGroups ? "GROUPS" : "RANGE";
}

bool HasOffset(const ParsedWindow& window) { return window.start_offset || window.end_offset; }

}  // namespace

struct QueryBinder::WindowParts {
  const ParsedWindow* definition = nullptr;
  QueryState::Window window;
  WindowFrame frame;
};

// A window's partitions, order and frame; one that extends another of the `known` ones takes over what that has.
StatusOr<QueryBinder::WindowParts> QueryBinder::WindowOf(const ParsedWindow& window, const Scope& scope,
                                                         std::span<const WindowParts> known) {
  const auto base = std::find_if(known.begin(), known.end(), [&](const WindowParts& w) {
    return !window.base.empty() && w.definition->name == window.base;
  });
  if (!window.base.empty() && base == known.end())
    return context_.Error("42704", "window \"" + window.base + "\" does not exist", window.position);
  WindowParts parts;
  parts.definition = &window;
  for (const ParsedSortItem& item : window.order_by) {
    ASSIGN_OR_RETURN(const ExprPtr key, expressions_.Bind(*item.expr, scope));
    ASSIGN_OR_RETURN(ExprPtr type_known, coercer_.KnownType(key));
    RETURN_IF_ERROR(coercer_.CheckCompares(type_known->type.oid, TypeCoercer::Needs::kOrder, item.expr->position));
    ASSIGN_OR_RETURN(type_known, collations_.Ordered(std::move(type_known)));
    parts.window.order_by.push_back({std::move(type_known), DirectionOf(item), NullsOf(item)});
  }
  for (const ParsedExprPtr& item : window.partition_by) {
    ASSIGN_OR_RETURN(const ExprPtr key, expressions_.Bind(*item, scope));
    ASSIGN_OR_RETURN(ExprPtr type_known, coercer_.KnownType(key));
    RETURN_IF_ERROR(coercer_.CheckCompares(type_known->type.oid, TypeCoercer::Needs::kEquality, item->position));
    parts.window.partition_by.push_back(std::move(type_known));
  }
  if (base != known.end()) RETURN_IF_ERROR(ExtendWindow(*base, parts));
  RETURN_IF_ERROR(FrameOf(window, scope, parts));
  return parts;
}

Status QueryBinder::ExtendWindow(const WindowParts& base, WindowParts& parts) const {
  const ParsedWindow& window = *parts.definition;
  const auto refused = [&](const std::string& what) {
    return context_.Error("42P20", "cannot " + what + " window \"" + window.base + "\"", window.position);
  };
  if (!window.partition_by.empty()) return refused("override PARTITION BY clause of");
  if (!window.order_by.empty() && !base.window.order_by.empty()) return refused("override ORDER BY clause of");
  if (base.definition->has_frame) {
    const Status frame = context_.Error(
        "42P20", "cannot copy window \"" + window.base + "\" because it has a frame clause", window.position);
    const bool plain = window.name.empty() && window.order_by.empty() && !window.has_frame;
    return plain ? frame.WithHint("Omit the parentheses in this OVER clause.") : frame;
  }
  parts.window.partition_by = base.window.partition_by;
  if (window.order_by.empty()) parts.window.order_by = base.window.order_by;
  return OkStatus();
}

Status QueryBinder::FrameOf(const ParsedWindow& window, const Scope& scope, WindowParts& parts) {
  WindowFrame& frame = parts.frame;
  frame.mode = window.mode;
  frame.start = window.start;
  frame.end = window.end;
  frame.exclude = window.exclude;
  if (frame.mode == ParsedWindow::Mode::kRange && HasOffset(window)) {
    if (parts.window.order_by.size() != 1)
      return context_.Error("42P20", "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column",
                            window.position);
    return RangeOffsets(window, scope, parts);
  }
  if (frame.mode == ParsedWindow::Mode::kGroups && parts.window.order_by.empty())
    return context_.Error("42P20", "GROUPS mode requires an ORDER BY clause", window.position);
  if (window.start_offset) {
    ASSIGN_OR_RETURN(frame.start_offset, LimitExpression(*window.start_offset, NameOf(frame.mode), scope));
  }
  if (window.end_offset) {
    ASSIGN_OR_RETURN(frame.end_offset, LimitExpression(*window.end_offset, NameOf(frame.mode), scope));
  }
  return OkStatus();
}

// The ends of a frame as values: the row's own key less or plus the offset.
Status QueryBinder::RangeOffsets(const ParsedWindow& window, const Scope& scope, WindowParts& parts) {
  const SortKey& order = parts.window.order_by[0];
  const Oid column = order.expr->type.oid;
  const Oid type = RangeTypeOf(column);
  const std::vector<Oid> offset_types = OffsetTypes(column);
  WindowFrame& frame = parts.frame;
  const auto offset_of = [&](const ParsedExpr& parsed, ExprPtr& offset) -> Status {
    const std::string unsupported =
        "RANGE with offset PRECEDING/FOLLOWING is not supported for column type " + FormatType({column, -1});
    ASSIGN_OR_RETURN(const ExprPtr bound, VariableFree(parsed, "RANGE", scope));
    if (offset_types.empty()) return context_.Error("0A000", unsupported, parsed.position);
    for (const Oid to : offset_types) {
      if (bound->type.oid != oid::kUnknown &&
          !CanCast(context_.options().functions, bound->type.oid, to, CastContext::kImplicit))
        continue;
      ASSIGN_OR_RETURN(offset, coercer_.Coerce(bound, {to}, CastContext::kImplicit));
      return OkStatus();
    }
    return context_
        .Error("0A000", unsupported + " and offset type " + FormatType({bound->type.oid, -1}), bound->position)
        .WithHint("Cast the offset value to an appropriate type.");
  };
  const auto edge = [&](ParsedWindow::Bound bound, const ExprPtr& offset) -> StatusOr<ExprPtr> {
    const bool down = (bound == ParsedWindow::Bound::kPreceding) == (order.direction == SortDirection::kAscending);
    ASSIGN_OR_RETURN(const ExprPtr by,
                     coercer_.Coerce(offset, {type == oid::kInt8 ? type : offset->type.oid}, CastContext::kImplicit));
    return functions_.ApplyOperator(down ? "-" : "+", frame.range_key, by, window.position);
  };
  ASSIGN_OR_RETURN(frame.range_key, coercer_.Coerce(order.expr, {type}, CastContext::kExplicit));
  if (window.start_offset) {
    RETURN_IF_ERROR(offset_of(*window.start_offset, frame.start_offset));
    ASSIGN_OR_RETURN(frame.range_start, edge(window.start, frame.start_offset));
  }
  if (window.end_offset) {
    RETURN_IF_ERROR(offset_of(*window.end_offset, frame.end_offset));
    ASSIGN_OR_RETURN(frame.range_end, edge(window.end, frame.end_offset));
  }
  return OkStatus();
}

// The windows of the WINDOW clause, whether or not they are used, then those that stand behind OVER. Calls whose
// windows agree but for the frame share one.
Status QueryBinder::BindWindows(Block& block) {
  QueryState& query = block.query;
  std::vector<WindowParts> known;
  const auto add = [&](const ParsedWindow& window) -> Status {
    ASSIGN_OR_RETURN(WindowParts parts, WindowOf(window, block.scope, known));
    for (const SortKey& key : parts.window.order_by) query.window_keys.push_back(key.expr);
    for (const ExprPtr& key : parts.window.partition_by) query.window_keys.push_back(key);
    known.push_back(std::move(parts));
    return OkStatus();
  };
  const std::span<const ParsedWindow> named = block.select.windows;
  for (const ParsedWindow& window : named) {
    const auto has_name = [&](const WindowParts& w) { return w.definition->name == window.name; };
    if (std::any_of(known.begin(), known.end(), has_name))
      return context_.Error("42P20", "window \"" + window.name + "\" is already defined", window.position);
    RETURN_IF_ERROR(add(window));
  }
  for (QueryState::Call& waiting : query.window_calls) {
    const auto is_meant = [&](const WindowParts& w) { return w.definition == waiting.window; };
    auto parts = std::find_if(known.begin(), known.end(), is_meant);
    if (parts == known.end()) {
      RETURN_IF_ERROR(add(*waiting.window));
      parts = known.end() - 1;
    }
    waiting.call.frame = parts->frame;
    const auto same = [&](const QueryState::Window& other) { return SameWindow(other, parts->window); };
    auto window = std::find_if(query.windows.begin(), query.windows.end(), same);
    if (window == query.windows.end()) window = query.windows.insert(window, parts->window);
    window->calls.push_back(std::move(waiting.call));
  }
  return OkStatus();
}

// One node a window, over grouping and HAVING.
Status QueryBinder::AddWindows(Block& block) {
  std::vector<ExprPtr*> sets;
  for (QueryState::Window& window : block.query.windows) {
    for (ExprPtr& key : window.partition_by) sets.push_back(&key);
    for (SortKey& key : window.order_by) sets.push_back(&key.expr);
    for (WindowCall& call : window.calls)
      sets.insert(sets.end(), {&call.frame.range_key, &call.frame.range_start, &call.frame.range_end});
  }
  std::erase_if(sets, [](const ExprPtr* key) { return !*key; });
  ExpandSets(block.relation, sets, block.expansions);
  for (Target& target : block.targets) target.expr = ReplaceSets(target.expr, block.expansions);
  for (QueryState::Window& window : block.query.windows) {
    auto node = std::make_shared<Relation>();
    node->kind = Relation::Kind::kWindow;
    node->columns = block.relation->columns;
    for (const WindowCall& call : window.calls) node->columns.push_back(call.output);
    node->exprs = std::move(window.partition_by);
    node->sort_keys = std::move(window.order_by);
    node->windows = std::move(window.calls);
    node->inputs = {std::move(block.relation)};
    block.relation = std::move(node);
  }
  return OkStatus();
}

}  // namespace orrery::sql
