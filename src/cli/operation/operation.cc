#include "cli/operation/operation.h"

#include <cstdio>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "cli/operation/terminal_text.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {

void ReportStep(const std::string& line) { std::fprintf(stderr, "%s\n", MessageForTerminal(line).c_str()); }

Status Operation::Expect(const std::string& identity) const {
  std::string found;
  for (const auto& [role, actual] : sides_) {
    if (identity.empty() || actual == identity) return OkStatus();
    absl::StrAppend(&found, "the ", role, " is ", actual, ", ");
  }
  return FailedPreconditionError(found + "not " + identity).WithHint("Check --host.");
}

void Operation::PrintPlan(const std::string& format) const {
  using Json = nlohmann::ordered_json;
  if (format == "json") {
    Json plan{{"dry_run", true}, {"sides", Json::object()}, {"steps", Json::array()}, {"left_behind", left_behind_}};
    for (const auto& [role, identity] : sides_) plan["sides"][role] = identity;
    for (const Step& step : steps_) plan["steps"].push_back({{"step", step.title}, {"final", step.is_final}});
    std::puts(DumpJson(plan).c_str());
    return;
  }
  for (const auto& [role, identity] : sides_)
    std::printf("The %s is %s.\n", role.c_str(), ForTerminal(identity).c_str());
  for (size_t i = 0; i < steps_.size(); ++i) {
    std::printf("%zu. %s%s\n", i + 1, ForTerminal(steps_[i].title).c_str(),
                steps_[i].is_final ? " (the point of no return)" : "");
  }
  for (const std::string& item : left_behind_) std::printf("Not carried over: %s\n", ForTerminal(item).c_str());
  std::puts(steps_.empty() ? "Nothing remains to be done." : "Nothing was changed.");
}

Status Operation::Run() const {
  for (size_t i = 0; i < steps_.size(); ++i) {
    if (steps_.size() > 1) ReportStep(absl::StrCat("Step ", i + 1, " of ", steps_.size(), ": ", steps_[i].title));
    if (const Status status = steps_[i].run(); !status.ok()) return Undo(i, status);
  }
  for (const std::string& item : left_behind_) ReportStep("Not carried over: " + item);
  return OkStatus();
}

Status Operation::Undo(size_t failed, const Status& failure) const {
  for (size_t i = failed + 1; i-- > 0;) {
    const Step& step = steps_[i];
    if (step.is_final && i != failed)
      return failure.fields().hint.empty() ? failure.WithHint("Repeat the command to finish it.") : failure;
    if (const Status undone = step.undo ? step.undo() : OkStatus(); !undone.ok()) {
      ReportStep(absl::StrCat("Could not undo the step \"", step.title, "\": ", std::string(undone.message())));
      return failure.WithHint("Repeat the command. Until then, both sides may be read-only.");
    }
  }
  return failure;
}

}  // namespace orrery::cli
