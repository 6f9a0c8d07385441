// Operation is the frame of dbctl's commands of several steps (docs/design/operations.md). A command first identifies
// and checks what it acts on, which changes nothing, and adds the steps that remain. It then prints or runs them. Each
// step records its own result, so the command can be repeated. Not thread-safe.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status.h"

namespace orrery::cli {

inline constexpr char kDryRunHelp[] = "Check and show the steps, and change nothing";

inline constexpr char kClusterHelp[] = "Refuse unless the cluster has this ID";

// Prints a line of progress to standard error.
void ReportStep(const std::string& line);

class Operation {
 public:
  struct Step {
    std::string title;
    std::function<Status()> run;
    // Runs if this step or a later one fails or is interrupted. The failed step may have taken effect all the same.
    std::function<Status()> undo = {};
    bool is_final = false;  // once it has succeeded, nothing before it is undone
  };

  void Identify(std::string role, std::string identity) { sides_.emplace_back(std::move(role), std::move(identity)); }
  // Fails unless `identity` is empty or that of a side.
  Status Expect(const std::string& identity) const;
  void Add(Step step) { steps_.push_back(std::move(step)); }
  // Notes something that the operator must move or set up separately.
  void LeaveBehind(std::string item) { left_behind_.push_back(std::move(item)); }
  const std::vector<std::string>& left_behind() const { return left_behind_; }

  void PrintPlan(const std::string& format) const;
  Status Run() const;

 private:
  Status Undo(size_t failed, const Status& failure) const;

  std::vector<std::pair<std::string, std::string>> sides_;
  std::vector<Step> steps_;
  std::vector<std::string> left_behind_;
};

}  // namespace orrery::cli
