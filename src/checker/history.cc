#include "orrery/checker/history.h"

#include <algorithm>
#include <istream>
#include <nlohmann/json.hpp>
#include <ostream>
#include <span>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "orrery/base/json_dump.h"

namespace orrery::checker {
namespace {

using Json = nlohmann::json;

constexpr int kHistoryFormat = 1;
constexpr int64_t kHistoryTimeMax = int64_t{1} << 60;
constexpr int kAnyCount = -1;

struct VerbForm {
  const char* name;
  int value_count;
  bool reads;
};
constexpr VerbForm kVerbForms[] = {
    {"append", 1, false},    {"r", kAnyCount, true}, {"write", 1, false},           {"read", 1, true},
    {"cas", 2, false},       {"add", 1, false},      {"members", kAnyCount, true},  {"fork", kAnyCount, true},
    {"increment", 1, false}, {"counter", 1, true},   {"enter", 1, false},           {"claim", 1, false},
    {"reference", 1, false}, {"remove", 0, false},   {"balances", kAnyCount, true}, {"xid", 0, false},
    {"status", 1, true},     {"stamp", 2, false},    {"snapshot", 5, true},         {"draw", kAnyCount, true}};
static_assert(std::size(kVerbForms) == size_t(Verb::kDraw) + 1);
constexpr std::string_view kOutcomeTypes[] = {"ok", "fail", "info"};

void WriteLine(const Json& line, std::ostream& out) { out << DumpJson(line) << '\n'; }

Json EncodeOperation(const Operation& operation, size_t number, bool is_completion) {
  Json steps = Json::array();
  for (const Step& step : operation.steps) {
    const VerbForm& form = kVerbForms[size_t(step.verb)];
    Json value;
    if (is_completion || !form.reads) value = form.value_count == 1 ? Json(step.values[0]) : Json(step.values);
    steps.push_back(Json::array({form.name, step.key, std::move(value)}));
  }
  Json line;
  line["type"] = is_completion ? kOutcomeTypes[size_t(operation.outcome)] : "invoke";
  line["time"] = is_completion ? operation.completed : operation.invoked;
  line["transaction"] = number;
  line["process"] = operation.process;
  line["workload"] = operation.workload;
  line["f"] = operation.name;
  line["value"] = std::move(steps);
  if (!is_completion) return line;
  line["invoked"] = operation.invoked;
  line["node"] = operation.node;
  if (!operation.result.empty()) line["result"] = operation.result;
  if (!operation.error.empty()) line["error"] = operation.error;
  if (!operation.violation.empty()) line["violation"] = operation.violation;
  return line;
}

StatusOr<Step> DecodeStep(const Json& json) {
  const auto& name = json.at(0).get_ref<const std::string&>();
  const auto* form = std::ranges::find_if(kVerbForms, [&](const VerbForm& f) { return name == f.name; });
  if (form == std::end(kVerbForms)) return InvalidArgumentError("unknown step \"" + name + "\"");
  Step step{.verb = Verb(form - kVerbForms), .key = json.at(1).get<int64_t>()};
  if (json.at(2).is_array()) json[2].get_to(step.values);
  else if (!json[2].is_null()) step.values = {json[2].get<int64_t>()};
  if (form->value_count == kAnyCount || size_t(form->value_count) == step.values.size()) return step;
  return InvalidArgumentError("wrong number of values for step \"" + name + "\"");
}

Status CheckInterval(int64_t start, int64_t end) {
  return 0 <= start && start <= end && end < kHistoryTimeMax ? OkStatus() : InvalidArgumentError("invalid times");
}

Status DecodeOperation(const Json& line, Outcome outcome, History& history) {
  Operation operation{.workload = line.at("workload"),
                      .process = line.at("process"),
                      .node = line.value("node", 0u),
                      .outcome = outcome,
                      .invoked = line.at("invoked"),
                      .completed = line.at("time"),
                      .name = line.at("f"),
                      .result = line.value("result", ""),
                      .error = line.value("error", ""),
                      .violation = line.value("violation", "")};
  if (operation.workload >= history.workloads.size()) return InvalidArgumentError("undeclared workload");
  RETURN_IF_ERROR(CheckInterval(operation.invoked, operation.completed));
  operation.steps.reserve(line.at("value").size());
  for (const Json& step : line.at("value")) {
    ASSIGN_OR_RETURN(operation.steps.emplace_back(), DecodeStep(step));
  }
  history.operations.push_back(std::move(operation));
  return OkStatus();
}

Status DecodeLine(const Json& line, History& history) {
  const auto& type = line.at("type").get_ref<const std::string&>();
  if (const auto* outcome = std::ranges::find(kOutcomeTypes, type); outcome != std::end(kOutcomeTypes)) {
    return DecodeOperation(line, Outcome(outcome - kOutcomeTypes), history);
  }
  if (type == "run") {
    if (line.at("format").get<int>() != kHistoryFormat) return InvalidArgumentError("unknown history format");
    history.title = line.value("title", "");
    history.seed = line.value("seed", uint64_t{0});
    history.lists_all_faults = line.value("lists_all_faults", false);
  } else if (type == "workload") {
    const auto isolation = ParseIsolation(line.at("isolation").get<std::string>());
    const auto expected = ParseIsolation(line.at("expected").get<std::string>());
    if (!isolation || !expected) return InvalidArgumentError("unknown isolation level");
    history.workloads.push_back({line.at("name"), *isolation, *expected, line.value("not_run", "")});
  } else if (type == "fault") {
    history.faults.push_back({line.at("name"), line.value("target", ""), line.at("start"), line.at("end"),
                              line.value("evidence", ""), line.value("not_run", ""), line.value("isolated_node", 0u),
                              line.value("breaks_clock_bound", false),
                              line.value("bystanders", std::vector<uint32_t>()), line.value("recovered", int64_t{0})});
    return CheckInterval(history.faults.back().start, history.faults.back().end);
  } else if (type == "end") {
    history.failures = line.value("failures", std::vector<std::string>());
    history.incomplete = line.value("incomplete", "");
  } else if (type != "invoke") {
    return InvalidArgumentError("unknown type \"" + type + "\"");
  }
  return OkStatus();
}

}  // namespace

const std::vector<std::string>& IsolationNames() {
  static const std::vector<std::string> kNames = {"read-committed", "repeatable-read", "serializable"};
  return kNames;
}

const std::string& NameOf(Isolation isolation) { return IsolationNames()[size_t(isolation)]; }

std::optional<Isolation> ParseIsolation(std::string_view name) {
  const auto found = std::ranges::find(IsolationNames(), name);
  if (found == IsolationNames().end()) return std::nullopt;
  return Isolation(found - IsolationNames().begin());
}

std::string Describe(const Step& step) {
  constexpr size_t kShownMax = 8;
  const VerbForm& form = kVerbForms[size_t(step.verb)];
  const std::string head = absl::StrCat(form.name, " ", step.key);
  if (form.value_count == 0) return head;
  const std::string values = absl::StrJoin(std::span(step.values).last(std::min(step.values.size(), kShownMax)), " ");
  if (form.value_count != kAnyCount) return head + " " + values;
  return absl::StrCat(head, " [", step.values.size() > kShownMax ? "… " : "", values, "]");
}

void SortByCompletion(History& history) { std::ranges::stable_sort(history.operations, {}, &Operation::completed); }

void WriteHistory(const History& history, std::ostream& out) {
  WriteLine({{"type", "run"},
             {"format", kHistoryFormat},
             {"title", history.title},
             {"seed", history.seed},
             {"lists_all_faults", history.lists_all_faults}},
            out);
  for (const WorkloadRecord& w : history.workloads) {
    WriteLine({{"type", "workload"},
               {"name", w.name},
               {"isolation", NameOf(w.isolation)},
               {"expected", NameOf(w.expected)},
               {"not_run", w.not_run}},
              out);
  }
  for (const FaultRecord& f : history.faults) {
    WriteLine({{"type", "fault"},
               {"name", f.name},
               {"target", f.target},
               {"start", f.start},
               {"end", f.end},
               {"evidence", f.evidence},
               {"not_run", f.not_run},
               {"isolated_node", f.isolated_node},
               {"breaks_clock_bound", f.breaks_clock_bound},
               {"bystanders", f.bystanders},
               {"recovered", f.recovered}},
              out);
  }
  std::vector<std::tuple<int64_t, size_t, bool>> events;
  for (size_t i = 0; i < history.operations.size(); ++i) {
    events.emplace_back(history.operations[i].invoked, i, false);
    events.emplace_back(history.operations[i].completed, i, true);
  }
  std::ranges::sort(events);
  for (const auto& [time, i, is_completion] : events) {
    WriteLine(EncodeOperation(history.operations[i], i, is_completion), out);
  }
  WriteLine({{"type", "end"}, {"failures", history.failures}, {"incomplete", history.incomplete}}, out);
}

StatusOr<History> ReadHistory(std::istream& in) {
  History history{.incomplete = "the history has no end line"};
  size_t number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    Status status;
    try {
      if (!line.empty()) status = DecodeLine(Json::parse(line), history);
    } catch (const Json::exception& error) {
      status = InvalidArgumentError(error.what());
    }
    if (!status.ok()) return status.Annotate(absl::StrCat("line ", number));
  }
  if (history.workloads.empty()) return InvalidArgumentError("the file contains no history");
  return history;
}

}  // namespace orrery::checker
