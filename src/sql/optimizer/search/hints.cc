#include "sql/optimizer/search/hints.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"

namespace orrery::sql::optimizer {
namespace {

constexpr std::string_view kBlanks = " \t\r\n";
constexpr size_t kHintsMax = 256;
constexpr size_t kHintNamesMax = 64;
constexpr PlanMethods kIndexScans = MethodBit(PlanMethod::kIndexScan) | MethodBit(PlanMethod::kIndexOnlyScan);

struct MethodHint {
  std::string_view name;
  Hint::Kind kind;
  PlanMethods methods;
};
constexpr MethodHint kMethodHints[] = {
    {"seqscan", Hint::Kind::kScan, MethodBit(PlanMethod::kSeqScan)},
    {"indexscan", Hint::Kind::kScan, kIndexScans},
    {"indexonlyscan", Hint::Kind::kScan, MethodBit(PlanMethod::kIndexOnlyScan)},
    {"bitmapscan", Hint::Kind::kScan, MethodBit(PlanMethod::kBitmapScan)},
    {"nestloop", Hint::Kind::kJoin, MethodBit(PlanMethod::kNestedLoop)},
    {"hashjoin", Hint::Kind::kJoin, MethodBit(PlanMethod::kHashJoin)},
    {"mergejoin", Hint::Kind::kJoin, MethodBit(PlanMethod::kMergeJoin)},
};

std::string_view HintComment(std::string_view text) {
  for (size_t i = 0; (i = text.find_first_of("/-'\"$", i)) != std::string_view::npos; ++i) {
    const std::string_view rest = text.substr(i);
    if (rest[0] != '/' && rest[0] != '-') break;
    if (rest.starts_with("/*+")) return rest.substr(3, rest.find("*/", 3) - 3);
    if (rest.starts_with("/*")) i = text.find("*/", i + 2);
    if (rest.starts_with("--")) i = text.find('\n', i);
    if (i == std::string_view::npos) break;
  }
  return {};
}

class HintParser {
 public:
  HintParser(std::string_view text, PlannerControls& controls) : rest_(text), controls_(controls) {}

  std::vector<Hint> Run() {
    std::vector<Hint> hints;
    rest_ = rest_.substr(0, rest_.find_last_not_of(kBlanks) + 1);
    for (SkipBlanks(); !rest_.empty(); SkipBlanks()) {
      const std::string_view start = rest_;
      Hint& hint = hints.emplace_back();
      const std::string keyword = absl::AsciiStrToLower(Name());
      const bool is_whole = hints.size() <= kHintsMax && Accept('(') && Arguments(hint, 0);
      if (!is_whole) rest_ = {};
      hint.text = start.substr(0, start.size() - rest_.size());
      if (is_whole) hint.kind = Interpret(keyword, hint);
    }
    return hints;
  }

 private:
  void SkipBlanks() { rest_.remove_prefix(std::min(rest_.size(), rest_.find_first_not_of(kBlanks))); }

  bool Accept(char c) {
    SkipBlanks();
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  std::string Name() {
    const bool is_quoted = Accept('"');
    std::string name;
    while (true) {
      const size_t end = std::min(rest_.size(), rest_.find_first_of(is_quoted ? "\"" : " \t\r\n()"));
      name += rest_.substr(0, end);
      rest_.remove_prefix(end);
      if (!is_quoted || !Accept('"') || !rest_.starts_with('"')) return name;
      name += '"';
      rest_.remove_prefix(1);
    }
  }

  // Up to the closing parenthesis. Nested lists are the pairs of Leading.
  bool Arguments(Hint& hint, size_t depth) {
    std::vector<size_t> starts;
    while (!Accept(')')) {
      if (depth > kHintNamesMax || hint.names.size() > kHintNamesMax) return false;
      starts.push_back(hint.names.size());
      if (Accept('(') ? !Arguments(hint, depth + 1) : hint.names.emplace_back(Name()).empty()) return false;
    }
    if (depth == 0) return hint.pairs.empty() ? !starts.empty() : starts.size() == 1;
    if (starts.size() == 2) hint.pairs.push_back({starts[0], starts[1], hint.names.size(), true});
    return starts.size() == 2;
  }

  Hint::Kind Interpret(std::string_view keyword, Hint& hint) {
    if (keyword == "leading" && hint.names.size() >= 2) {
      const bool is_list = hint.pairs.empty();
      for (size_t i = 1; i < hint.names.size() && is_list; ++i) hint.pairs.push_back({0, i, i + 1});
      return Hint::Kind::kLeading;
    }
    if (!hint.pairs.empty()) return Hint::Kind::kInvalid;
    if (keyword == "set" && hint.names.size() == 2) return Set(hint);
    if (keyword == "rows" && hint.names.size() >= 3) {
      const std::string last = hint.names.back();
      hint.names.pop_back();
      hint.correction = last[0];
      const bool is_number = absl::SimpleAtod(last.substr(1), &hint.rows) && std::isfinite(hint.rows);
      return is_number && last.find_first_of("#+-*") == 0 ? Hint::Kind::kRows : Hint::Kind::kInvalid;
    }
    const bool forbids = keyword.starts_with("no");
    for (const MethodHint& known : kMethodHints) {
      if (known.name != keyword.substr(forbids ? 2 : 0)) continue;
      hint.disabled = forbids ? known.methods : ~known.methods;
      return known.kind;
    }
    return Hint::Kind::kInvalid;
  }

  Hint::Kind Set(Hint& hint) {
    const auto* const setting = std::ranges::find(kPlanMethodSettings, absl::AsciiStrToLower(hint.names[0]));
    const std::string value = absl::AsciiStrToLower(hint.names[1]);
    bool is_on = value == "on";
    if (setting == kPlanMethodSettings.end() || !(is_on || value == "off" || absl::SimpleAtob(value, &is_on)))
      return Hint::Kind::kInvalid;
    const PlanMethods bit = MethodBit(static_cast<PlanMethod>(setting - kPlanMethodSettings.begin()));
    controls_.disabled = is_on ? controls_.disabled & ~bit : controls_.disabled | bit;
    hint.is_used = true;
    return Hint::Kind::kSet;
  }

  std::string_view rest_;
  PlannerControls& controls_;
};

}  // namespace

std::vector<Hint> ParseHints(std::string_view statement, PlannerControls& controls) {
  return HintParser(HintComment(statement), controls).Run();
}

}  // namespace orrery::sql::optimizer
