// The verdict of a run, for a terminal, a program and a browser. Pure functions.
#pragma once

#include <string>

#include "orrery/checker/judge.h"

namespace orrery::cli {

std::string TextReport(const checker::History& history, const checker::Judgement& judgement);
std::string JsonReport(const checker::History& history, const checker::Judgement& judgement);
// One page without scripts or external resources.
std::string HtmlReport(const checker::History& history, const checker::Judgement& judgement);

// "repeatable-read", or "repeatable-read as serializable" if it is judged by another level.
std::string LevelText(const checker::WorkloadRecord& workload);
// The verdict, and its reason unless it is "passed".
std::string VerdictText(const checker::WorkloadRecord& workload, const checker::WorkloadJudgement& result);
// A sentence about T40; empty if it applied to no transaction.
std::string PromiseText(const checker::RetryPromise& promise);
std::string EffectText(const checker::FaultRecord& fault);
// "51234 transactions committed, …".
std::string TotalsText(const checker::History& history, const checker::Judgement& judgement);

}  // namespace orrery::cli
