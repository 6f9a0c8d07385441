// The functions and operators of the extension ltree.
#include <algorithm>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/ltree.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kLtreeFunctions[] = {
    {14910, "ltree_cmp", "ltree_cmp", "14900 14900", 23, 'f', 'i', true, false, 0},
    {14911, "ltree_eq", "ltree_eq", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14912, "ltree_ne", "ltree_ne", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14913, "ltree_lt", "ltree_lt", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14914, "ltree_le", "ltree_le", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14915, "ltree_gt", "ltree_gt", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14916, "ltree_ge", "ltree_ge", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14917, "ltree_isparent", "ltree_isparent", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14918, "ltree_risparent", "ltree_risparent", "14900 14900", 16, 'f', 'i', true, false, 0},
    {14919, "ltq_regex", "ltq_regex", "14900 14902", 16, 'f', 'i', true, false, 0},
    {14920, "ltq_rregex", "ltq_rregex", "14902 14900", 16, 'f', 'i', true, false, 0},
    {14921, "lt_q_regex", "lt_q_regex", "14900 14903", 16, 'f', 'i', true, false, 0},
    {14922, "lt_q_rregex", "lt_q_rregex", "14903 14900", 16, 'f', 'i', true, false, 0},
    {14923, "ltxtq_exec", "ltxtq_exec", "14900 14904", 16, 'f', 'i', true, false, 0},
    {14924, "ltxtq_rexec", "ltxtq_rexec", "14904 14900", 16, 'f', 'i', true, false, 0},
    {14925, "_ltree_isparent", "_ltree_isparent", "14901 14900", 16, 'f', 'i', true, false, 0},
    {14926, "_ltree_r_isparent", "_ltree_r_isparent", "14900 14901", 16, 'f', 'i', true, false, 0},
    {14927, "_ltree_risparent", "_ltree_risparent", "14901 14900", 16, 'f', 'i', true, false, 0},
    {14928, "_ltree_r_risparent", "_ltree_r_risparent", "14900 14901", 16, 'f', 'i', true, false, 0},
    {14929, "_ltq_regex", "_ltq_regex", "14901 14902", 16, 'f', 'i', true, false, 0},
    {14930, "_ltq_rregex", "_ltq_rregex", "14902 14901", 16, 'f', 'i', true, false, 0},
    {14931, "_lt_q_regex", "_lt_q_regex", "14901 14903", 16, 'f', 'i', true, false, 0},
    {14932, "_lt_q_rregex", "_lt_q_rregex", "14903 14901", 16, 'f', 'i', true, false, 0},
    {14933, "_ltxtq_exec", "_ltxtq_exec", "14901 14904", 16, 'f', 'i', true, false, 0},
    {14934, "_ltxtq_rexec", "_ltxtq_rexec", "14904 14901", 16, 'f', 'i', true, false, 0},
    {14935, "_ltree_extract_isparent", "_ltree_extract_isparent", "14901 14900", 14900, 'f', 'i', true, false, 0},
    {14936, "_ltree_extract_risparent", "_ltree_extract_risparent", "14901 14900", 14900, 'f', 'i', true, false, 0},
    {14937, "_ltq_extract_regex", "_ltq_extract_regex", "14901 14902", 14900, 'f', 'i', true, false, 0},
    {14938, "_ltxtq_extract_exec", "_ltxtq_extract_exec", "14901 14904", 14900, 'f', 'i', true, false, 0},
    {14939, "ltree_addltree", "ltree_addltree", "14900 14900", 14900, 'f', 'i', true, false, 0},
    {14940, "ltree_addtext", "ltree_addtext", "14900 25", 14900, 'f', 'i', true, false, 0},
    {14941, "ltree_textadd", "ltree_textadd", "25 14900", 14900, 'f', 'i', true, false, 0},
    {14942, "text2ltree", "ltree_textadd", "25", 14900, 'f', 'i', true, false, 0},
    {14943, "ltree2text", "ltree2text", "14900", 25, 'f', 'i', true, false, 0},
    {14944, "nlevel", "nlevel", "14900", 23, 'f', 'i', true, false, 0},
    {14945, "subltree", "subltree", "14900 23 23", 14900, 'f', 'i', true, false, 0},
    {14946, "subpath", "subpath", "14900 23", 14900, 'f', 'i', true, false, 0},
    {14947, "subpath", "subpath", "14900 23 23", 14900, 'f', 'i', true, false, 0},
    {14948, "index", "ltree_index", "14900 14900", 23, 'f', 'i', true, false, 0},
    {14949, "index", "ltree_index", "14900 14900 23", 23, 'f', 'i', true, false, 0},
    {14950, "lca", "lca", "14901", 14900, 'f', 'i', true, false, 0},
    {14951, "lca", "lca", "14900 14900", 14900, 'f', 'i', true, false, 0},
    {14952, "lca", "lca", "14900 14900 14900", 14900, 'f', 'i', true, false, 0},
    {14953, "lca", "lca", "14900 14900 14900 14900", 14900, 'f', 'i', true, false, 0},
    {14954, "lca", "lca", "14900 14900 14900 14900 14900", 14900, 'f', 'i', true, false, 0},
    {14955, "lca", "lca", "14900 14900 14900 14900 14900 14900", 14900, 'f', 'i', true, false, 0},
    {14956, "lca", "lca", "14900 14900 14900 14900 14900 14900 14900", 14900, 'f', 'i', true, false, 0},
    {14957, "lca", "lca", "14900 14900 14900 14900 14900 14900 14900 14900", 14900, 'f', 'i', true, false, 0},
};
constexpr OperatorRow kLtreeOperators[] = {
    {15000, "=", 14900, 14900, 16, 14911, 15000, 15001, false, true},
    {15001, "<>", 14900, 14900, 16, 14912, 15001, 15000, false, false},
    {15002, "<", 14900, 14900, 16, 14913, 15004, 15005, false, false},
    {15003, "<=", 14900, 14900, 16, 14914, 15005, 15004, false, false},
    {15004, ">", 14900, 14900, 16, 14915, 15002, 15003, false, false},
    {15005, ">=", 14900, 14900, 16, 14916, 15003, 15002, false, false},
    {15006, "@>", 14900, 14900, 16, 14917, 0, 0, false, false},
    {15007, "<@", 14900, 14900, 16, 14918, 0, 0, false, false},
    {15008, "~", 14900, 14902, 16, 14919, 0, 0, false, false},
    {15009, "~", 14902, 14900, 16, 14920, 0, 0, false, false},
    {15010, "?", 14900, 14903, 16, 14921, 0, 0, false, false},
    {15011, "?", 14903, 14900, 16, 14922, 0, 0, false, false},
    {15012, "@", 14900, 14904, 16, 14923, 0, 0, false, false},
    {15013, "@", 14904, 14900, 16, 14924, 0, 0, false, false},
    {15014, "@>", 14901, 14900, 16, 14925, 0, 0, false, false},
    {15015, "<@", 14900, 14901, 16, 14926, 0, 0, false, false},
    {15016, "<@", 14901, 14900, 16, 14927, 0, 0, false, false},
    {15017, "@>", 14900, 14901, 16, 14928, 0, 0, false, false},
    {15018, "~", 14901, 14902, 16, 14929, 0, 0, false, false},
    {15019, "~", 14902, 14901, 16, 14930, 0, 0, false, false},
    {15020, "?", 14901, 14903, 16, 14931, 0, 0, false, false},
    {15021, "?", 14903, 14901, 16, 14932, 0, 0, false, false},
    {15022, "@", 14901, 14904, 16, 14933, 0, 0, false, false},
    {15023, "@", 14904, 14901, 16, 14934, 0, 0, false, false},
    {15024, "?@>", 14901, 14900, 14900, 14935, 0, 0, false, false},
    {15025, "?<@", 14901, 14900, 14900, 14936, 0, 0, false, false},
    {15026, "?~", 14901, 14902, 14900, 14937, 0, 0, false, false},
    {15027, "?@", 14901, 14904, 14900, 14938, 0, 0, false, false},
    {15028, "||", 14900, 14900, 14900, 14939, 0, 0, false, false},
    {15029, "||", 14900, 25, 14900, 14940, 0, 0, false, false},
    {15030, "||", 25, 14900, 14900, 14941, 0, 0, false, false},
};

using PathTest = StatusOr<bool> (*)(std::string_view, std::string_view);

StatusOr<bool> IsAncestorPath(std::string_view a, std::string_view b) {
  return a.empty() || a == b || (b.starts_with(a) && b[a.size()] == '.');
}
StatusOr<bool> IsDescendantPath(std::string_view a, std::string_view b) { return IsAncestorPath(b, a); }

StatusOr<std::vector<Datum>> PathsOfArray(std::string_view packed) {
  Array array = Array::Unpack(Datum::Borrowed(packed));
  if (array.dimensions.size() > 1) return Status(Code::kInvalidArgument, "2202E", "array must be one-dimensional");
  if (std::ranges::any_of(array.elements, &Datum::is_null))
    return Status(Code::kInvalidArgument, "22004", "array must not contain nulls");
  return std::move(array.elements);
}

// NULL if no element passes.
StatusOr<Datum> FirstPassing(std::string_view array, PathTest test, std::string_view other) {
  ASSIGN_OR_RETURN(const std::vector<Datum> elements, PathsOfArray(array));
  for (const Datum& element : elements) {
    ASSIGN_OR_RETURN(const bool passes, test(element.as_bytes(), other));
    if (passes) return element;
  }
  return Datum();
}

template <PathTest kTest>
StatusOr<bool> AnyPath(std::string_view array, std::string_view other) {
  ASSIGN_OR_RETURN(const Datum first, FirstPassing(array, kTest, other));
  return !first.is_null();
}

StatusOr<bool> LqueryMatches(std::string_view query, std::string_view path) { return MatchesLquery(path, query); }
StatusOr<bool> MatchesAnyLquery(std::string_view path, std::string_view queries) {
  return AnyPath<LqueryMatches>(queries, path);
}

template <PathTest kTest, size_t kFirst>
Status TestPaths(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const bool passes, kTest(a[kFirst].as_bytes(), a[1 - kFirst].as_bytes()));
  *out = Datum::Bool(passes);
  return OkStatus();
}

template <PathTest kTest>
Status ExtractPath(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(*out, FirstPassing(a[0].as_bytes(), kTest, a[1].as_bytes()));
  return OkStatus();
}

// kText is the position of the argument that is a text, if any.
template <size_t kText = SIZE_MAX>
Status JoinPaths(EvalContext& context, Args a, Datum* out) {
  std::string joined;
  for (size_t i = 0; i < a.size(); ++i) {
    const std::string_view part = a[i].as_bytes();
    if (!joined.empty() && !part.empty()) joined += '.';
    joined += i == kText ? StoredFormOfPath(part, context.format.dialect) : std::string(part);
  }
  ASSIGN_OR_RETURN(*out, ParseLtree(joined));
  return OkStatus();
}

Status TextOfPath(EvalContext&, Args a, Datum* out) {
  std::string text;
  AppendPathText(a[0], text);
  return SetText(text, out);
}

Status SetLabelRange(const LtreeLabels& labels, int64_t start, int64_t end, Datum* out) {
  if (start < 0 || start >= std::ssize(labels) || start > end) return InvalidParameter("invalid positions");
  if (start == end) return SetText("", out);
  return SetText({labels[start].begin(), labels[std::min(end, std::ssize(labels)) - 1].end()}, out);
}

Status CountLevels(EvalContext&, Args a, Datum* out) { return SetInt(std::ssize(LabelsOfPath(a[0].as_bytes())), out); }

Status Subltree(EvalContext&, Args a, Datum* out) {
  return SetLabelRange(LabelsOfPath(a[0].as_bytes()), a[1].as_int(), a[2].as_int(), out);
}

Status Subpath(EvalContext&, Args a, Datum* out) {
  const LtreeLabels labels = LabelsOfPath(a[0].as_bytes());
  const int64_t count = std::ssize(labels);
  const int64_t length = a.size() > 2 ? a[2].as_int() : count;
  int64_t start = a[1].as_int();
  if (start < 0) start += start < -count ? 2 * count : count;  // PostgreSQL 15 wraps around twice
  return SetLabelRange(labels, start, (length < 0 ? count : start) + length, out);
}

Status IndexOfPath(EvalContext&, Args a, Datum* out) {
  const LtreeLabels labels = LabelsOfPath(a[0].as_bytes());
  const LtreeLabels wanted = LabelsOfPath(a[1].as_bytes());
  const int64_t offset = a.size() > 2 ? a[2].as_int() : 0;
  const auto start = std::clamp<int64_t>(offset < 0 ? std::ssize(labels) + offset : offset, 0, std::ssize(labels));
  const auto is_same = [](std::string_view x, std::string_view y) {
    SpendWork(x.size());
    return x == y;
  };
  const auto found = std::search(labels.begin() + start, labels.end(), wanted.begin(), wanted.end(), is_same);
  return SetInt(wanted.empty() || found == labels.end() ? -1 : found - labels.begin(), out);
}

// A path is not its own ancestor here.
Status CommonAncestor(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::vector<Datum> paths,
                   a.size() == 1 ? PathsOfArray(a[0].as_bytes()) : std::vector(a.begin(), a.end()));
  *out = Datum();
  if (paths.empty()) return OkStatus();
  const LtreeLabels first = LabelsOfPath(paths[0].as_bytes());
  auto end = first.end();
  for (const Datum& path : paths) {
    const LtreeLabels labels = LabelsOfPath(path.as_bytes());
    if (labels.empty()) return OkStatus();
    end = std::mismatch(first.begin(), end, labels.begin(), labels.end() - 1).first;
  }
  return SetLabelRange(first, 0, end - first.begin(), out);
}

void RegisterLtreeFunctions(EvaluatorTable& table) {
  table.AddComparisons<CompareAs<oid::kText>>("ltree_");
  table.AddCmp<CompareAs<oid::kText>>("ltree_cmp");
  table.Add("ltree_isparent", &TestPaths<IsAncestorPath, 0>);
  table.Add("ltree_risparent", &TestPaths<IsAncestorPath, 1>);
  table.Add("ltq_regex", &TestPaths<MatchesLquery, 0>);
  table.Add("ltq_rregex", &TestPaths<MatchesLquery, 1>);
  table.Add("lt_q_regex", &TestPaths<MatchesAnyLquery, 0>);
  table.Add("lt_q_rregex", &TestPaths<MatchesAnyLquery, 1>);
  table.Add("ltxtq_exec", &TestPaths<MatchesLtxtquery, 0>);
  table.Add("ltxtq_rexec", &TestPaths<MatchesLtxtquery, 1>);
  table.Add("_ltree_isparent", &TestPaths<AnyPath<IsAncestorPath>, 0>);
  table.Add("_ltree_r_isparent", &TestPaths<AnyPath<IsAncestorPath>, 1>);
  table.Add("_ltree_risparent", &TestPaths<AnyPath<IsDescendantPath>, 0>);
  table.Add("_ltree_r_risparent", &TestPaths<AnyPath<IsDescendantPath>, 1>);
  table.Add("_ltq_regex", &TestPaths<AnyPath<MatchesLquery>, 0>);
  table.Add("_ltq_rregex", &TestPaths<AnyPath<MatchesLquery>, 1>);
  table.Add("_lt_q_regex", &TestPaths<AnyPath<MatchesAnyLquery>, 0>);
  table.Add("_lt_q_rregex", &TestPaths<AnyPath<MatchesAnyLquery>, 1>);
  table.Add("_ltxtq_exec", &TestPaths<AnyPath<MatchesLtxtquery>, 0>);
  table.Add("_ltxtq_rexec", &TestPaths<AnyPath<MatchesLtxtquery>, 1>);
  table.Add("_ltree_extract_isparent", &ExtractPath<IsAncestorPath>);
  table.Add("_ltree_extract_risparent", &ExtractPath<IsDescendantPath>);
  table.Add("_ltq_extract_regex", &ExtractPath<MatchesLquery>);
  table.Add("_ltxtq_extract_exec", &ExtractPath<MatchesLtxtquery>);
  table.Add("ltree_addltree", &JoinPaths<>);
  table.Add("ltree_addtext", &JoinPaths<1>);
  table.Add("ltree_textadd", &JoinPaths<0>);
  table.Add("ltree2text", &TextOfPath);
  table.Add("nlevel", &CountLevels);
  table.Add("subltree", &Subltree);
  table.Add("subpath", &Subpath);
  table.Add("ltree_index", &IndexOfPath);
  table.Add("lca", &CommonAncestor);
}

}  // namespace

ExtensionContents LtreeContents() {
  return {kLtreeExtension, kLtreeFunctions, kLtreeOperators, &RegisterLtreeFunctions};
}

}  // namespace orrery::sql
