// GROUP BY with GROUPING SETS, ROLLUP and CUBE: all become sets of expressions.
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {

namespace {
constexpr size_t kSetsMax = 4096;

// (a, b) without the word ROW: several expressions, not one.
bool IsList(const ::Node* node) {
  return IsA(node, RowExpr) && As<::RowExpr>(node)->row_format == COERCE_IMPLICIT_CAST;
}

// Each set of one list with each of the other.
GroupingSets Combined(const GroupingSets& a, const GroupingSets& b) {
  GroupingSets out;
  for (const auto& left : a)
    for (const auto& right : b) {
      std::vector<uint32_t>& both = out.emplace_back(left);
      both.insert(both.end(), right.begin(), right.end());
    }
  return out;
}
}  // namespace

bool PostgresQueryTree::HasTooMany(size_t sets) {
  if (sets <= kSetsMax) return false;
  state_.Fail(Status(Code::kResourceExhausted, "54001", "too many grouping sets present (maximum 4096)"));
  return true;
}

// Adds the expressions of an item and returns their positions.
std::vector<uint32_t> PostgresQueryTree::GroupedBy(const ::Node* node, ParsedSelect& out) {
  std::vector<uint32_t> positions;
  const auto level = state_.EnterQuery();
  if (state_.TooDeep()) return positions;
  if (!IsList(node)) {
    positions.push_back(uint32_t(out.group_by.size()));
    out.group_by.push_back(Expression(node));
    return positions;
  }
  const ::List* const args = As<::RowExpr>(node)->args;
  for (int i = 0; i < list_length(args) && state_.status().ok(); ++i) {
    const std::vector<uint32_t> inner = GroupedBy(Element<::Node>(args, i), out);
    positions.insert(positions.end(), inner.begin(), inner.end());
  }
  return positions;
}

GroupingSets PostgresQueryTree::SetsOf(const ::Node* node, ParsedSelect& out) {
  const auto level = state_.EnterQuery();
  if (state_.TooDeep()) return {};
  if (!IsA(node, GroupingSet)) return {GroupedBy(node, out)};
  const auto* const grouping = As<::GroupingSet>(node);
  if (grouping->kind == GROUPING_SET_EMPTY) return GroupingSets(1);
  GroupingSets parts;
  for (int i = 0; i < list_length(grouping->content) && state_.status().ok(); ++i) {
    const GroupingSets sets = SetsOf(Element<::Node>(grouping->content, i), out);
    if (HasTooMany(parts.size() + sets.size())) return {};
    parts.insert(parts.end(), sets.begin(), sets.end());
  }
  if (grouping->kind == GROUPING_SET_SETS || !state_.status().ok()) return parts;
  constexpr size_t kCubeMax = 12;
  const bool is_cube = grouping->kind == GROUPING_SET_CUBE;
  if (is_cube && parts.size() > kCubeMax) {
    state_.Fail(Status(Code::kInvalidArgument, "54011", "CUBE is limited to 12 elements")
                    .WithPosition(CharacterPosition(state_.query(), grouping->location)));
    return {};
  }
  // ROLLUP has the first parts, ever fewer of them; CUBE has any choice of them.
  GroupingSets sets;
  const size_t count = is_cube ? size_t{1} << parts.size() : parts.size() + 1;
  if (HasTooMany(count)) return {};
  for (size_t number = count; number-- > 0;) {
    std::vector<uint32_t>& set = sets.emplace_back();
    for (size_t i = 0; i < parts.size(); ++i) {
      const bool is_in = is_cube ? ((number >> (parts.size() - 1 - i)) & 1) != 0 : i < number;
      if (is_in) set.insert(set.end(), parts[i].begin(), parts[i].end());
    }
  }
  return sets;
}

void PostgresQueryTree::GroupBy(const ::SelectStmt* node, ParsedSelect& out) {
  out.group_distinct = node->groupDistinct;
  GroupingSets all(1);
  bool has_sets = false;
  for (int i = 0; i < list_length(node->groupClause) && state_.status().ok(); ++i) {
    const auto* const item = Element<::Node>(node->groupClause, i);
    has_sets = has_sets || IsA(item, GroupingSet);
    const GroupingSets sets = SetsOf(item, out);
    if (HasTooMany(all.size() * sets.size())) return;
    all = Combined(all, sets);
  }
  if (has_sets) out.grouping_sets = std::move(all);
}

}  // namespace orrery::sql
