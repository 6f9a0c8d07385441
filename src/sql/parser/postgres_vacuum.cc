// VACUUM and ANALYZE. Most of their options say nothing here, but are what PostgreSQL takes.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>

#include "sql/parser/postgres_tree.h"

namespace orrery::sql {
namespace {

constexpr std::array<std::string_view, 2> kOfBoth = {"verbose", "skip_locked"};
constexpr auto kOfVacuum = std::to_array<std::string_view>({"analyze", "freeze", "full", "disable_page_skipping",
                                                            "index_cleanup", "process_main", "process_toast",
                                                            "truncate", "skip_database_stats", "only_database_stats"});

class VacuumOptions {
 public:
  explicit VacuumOptions(bool is_vacuum) : is_vacuum_(is_vacuum) {}

  // What is wrong with the option; empty: nothing. `places` is whether the message has a position.
  std::string Read(const ParsedOption& option, bool& places) {
    const std::string& name = option.name;
    places = true;
    if (is_vacuum_ && name == "parallel") return ReadWorkers(option, places);
    if (name == "buffer_usage_limit") return option.has_value ? "" : name + " requires a parameter";
    const bool is_known = std::find(kOfBoth.begin(), kOfBoth.end(), name) != kOfBoth.end() ||
                          (is_vacuum_ && std::find(kOfVacuum.begin(), kOfVacuum.end(), name) != kOfVacuum.end());
    if (!is_known) {
      return "unrecognized " + std::string(is_vacuum_ ? "VACUUM" : "ANALYZE") + " option \"" + name + "\"";
    }
    places = false;
    std::string value = option.value;
    for (char& c : value) c = c >= 'A' && c <= 'Z' ? char(c - 'A' + 'a') : c;
    const bool is_on = !option.has_value || value == "true" || value == "on" || value == "1";
    const bool is_off = value == "false" || value == "off" || value == "0";
    if (is_on) on_.insert(name);
    if (is_off) off_.insert(name);
    const bool is_known_value = is_on || is_off || (name == "index_cleanup" && value == "auto");
    return is_known_value ? "" : name + " requires a Boolean value";
  }

  bool analyzes() const { return on_.contains("analyze"); }

  // Why these options cannot stand together; empty: they can.
  std::string_view Conflict(const ParsedVacuum& vacuum, bool has_columns) const {
    if (on_.contains("only_database_stats") && !vacuum.tables.empty())
      return "ONLY_DATABASE_STATS cannot be specified with a list of tables";
    if (on_.contains("only_database_stats") && (analyzes() || on_.contains("full")))
      return "ONLY_DATABASE_STATS cannot be specified with other VACUUM options";
    const bool is_full = on_.contains("full");
    if (is_full && on_.contains("parallel")) return "VACUUM FULL cannot be performed in parallel";
    if (has_columns && is_vacuum_ && !analyzes()) {
      return "ANALYZE option must be specified when a column list is provided";
    }
    if (is_full && on_.contains("disable_page_skipping")) {
      return "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL";
    }
    return is_full && off_.contains("process_toast") ? "PROCESS_TOAST required with VACUUM FULL" : "";
  }

 private:
  std::string ReadWorkers(const ParsedOption& option, bool& places) {
    if (!option.has_value) return "parallel option requires a value between 0 and 1024";
    const bool is_number = !option.value.empty() && option.value.find_first_not_of("0123456789") == std::string::npos;
    places = is_number;
    if (!is_number) return "parallel requires an integer value";
    if (option.value.size() > 4 || std::stoi(option.value) > 1024) {
      return "parallel workers for vacuum must be between 0 and 1024";
    }
    if (option.value != "0") on_.insert(option.name);
    return "";
  }

  const bool is_vacuum_;
  std::set<std::string, std::less<>> on_;
  std::set<std::string, std::less<>> off_;
};

bool IsBufferLimit(const std::string& text) {
  constexpr std::pair<std::string_view, double> kUnits[] = {{"", 1},        {"B", 0x1p-10}, {"kB", 1},
                                                            {"MB", 0x1p10}, {"GB", 0x1p20}, {"TB", 0x1p30}};
  char* end = nullptr;
  const double number = std::strtod(text.c_str(), &end);
  std::string written = end;
  std::erase(written, ' ');
  return end != text.c_str() && std::ranges::any_of(kUnits, [&](const auto& unit) {
           const double kilobytes = number * unit.second;
           return unit.first == written && (kilobytes == 0 || (kilobytes >= 128 && kilobytes <= 0x1p24));
         });
}

}  // namespace

ParsedNode PostgresTree::Vacuum(const ::VacuumStmt* node) {
  VacuumOptions options(node->is_vacuumcmd);
  for (const ParsedOption& option : Options(node->options)) {
    bool places = false;
    const std::string fault = options.Read(option, places);
    if (!fault.empty()) state_.SyntaxError(fault, places ? option.position : -1);
    if (fault.empty() && option.name == "buffer_usage_limit" && !IsBufferLimit(option.value))
      state_.Fail(
          {Code::kInvalidArgument, "22023", "BUFFER_USAGE_LIMIT option must be 0 or between 128 kB and 16777216 kB"});
  }
  ParsedVacuum out{.is_vacuum = node->is_vacuumcmd, .analyzes = options.analyzes(), .tables = {}, .columns = {}};
  bool has_columns = false;
  for (int i = 0; i < list_length(node->rels); ++i) {
    const auto* relation = Element<::VacuumRelation>(node->rels, i);
    has_columns = has_columns || relation->va_cols != nullptr;
    if (relation->relation == nullptr) continue;
    out.tables.push_back(queries_.TableName(relation->relation));
    std::vector<std::string>& columns = out.columns.emplace_back();
    for (int k = 0; k < list_length(relation->va_cols); ++k)
      columns.push_back(Text(strVal(list_nth(relation->va_cols, k))));
  }
  const std::string_view conflict = options.Conflict(out, has_columns);
  if (!conflict.empty()) state_.Fail(Status(Code::kUnimplemented, "0A000", conflict));
  return out;
}

}  // namespace orrery::sql
