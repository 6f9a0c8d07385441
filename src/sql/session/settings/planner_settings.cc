// The settings that PostgreSQL's planner goes by: those with the flag EXPLAIN of pg_settings_get_flags.
#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <string>

#include "orrery/sql/exec/seeded_paths.h"
#include "sql/session/settings/setting_values.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

bool IsPlannerSetting(std::string_view name) {
  constexpr std::string_view kStarts[] = {"cpu_", "enable_", "geqo", "jit_", "parallel_", "max_parallel_workers"};
  constexpr std::string_view kNotAmongThem[] = {"jit_debugging_support", "jit_dump_bitcode", "jit_expressions",
                                                "jit_profiling_support", "jit_provider",     "jit_tuple_deforming"};
  constexpr std::string_view kOthers[] = {"constraint_exclusion",
                                          "cursor_tuple_fraction",
                                          "effective_cache_size",
                                          "effective_io_concurrency",
                                          "force_parallel_mode",
                                          "from_collapse_limit",
                                          "hash_mem_multiplier",
                                          "jit",
                                          "join_collapse_limit",
                                          "maintenance_io_concurrency",
                                          "min_parallel_index_scan_size",
                                          "min_parallel_table_scan_size",
                                          "plan_cache_mode",
                                          "random_page_cost",
                                          "recursive_worktable_factor",
                                          "search_path",
                                          "seq_page_cost",
                                          "temp_buffers",
                                          "work_mem"};
  if (std::ranges::find(kNotAmongThem, name) != std::end(kNotAmongThem)) return false;
  return std::ranges::any_of(kStarts, [&](std::string_view start) { return name.starts_with(start); }) ||
         std::ranges::find(kOthers, name) != std::end(kOthers);
}

void Settings::RefreshExecution() {
  const auto number = [this](std::string_view name) -> int64_t {
    const std::string* const value = Find(name);
    if (value == nullptr) return -1;
    const SettingDefinition& definition = *std::ranges::find(SettingDefinitions(), name, &SettingDefinition::name);
    return std::strtoll(NumberInUnit(definition, *value).c_str(), nullptr, 10);
  };
  ExecutionSettings& execution = hot_.execution = {};
  if (const int64_t kb = number("orrery.statement_memory"); kb >= 0)
    execution.statement_memory_bytes = uint64_t(kb) << 10;
  if (const int64_t kb = number("temp_file_limit"); kb >= 0) execution.temp_bytes_max = uint64_t(kb) << 10;
  if (const int64_t n = number("max_parallel_workers_per_gather"); n >= 0) execution.workers_max = uint32_t(n) + 1;
  execution.seed = uint32_t(std::max<int64_t>(0, number("orrery.execution_seed")));
  execution.uses_column_cache = Get("orrery.column_cache") == "on";
  execution.uses_shuffles = Get("orrery.shuffle") == "on";
  execution.uses_result_cache = Get("orrery.result_cache") == "on";
}

void Settings::RefreshPlanner() {
  RefreshExecution();
  PlannerControls& planner = hot_.planner = {};
  for (size_t i = 0; i < kPlanMethodSettings.size(); ++i) {
    const std::string* const value = Find(kPlanMethodSettings[i]);
    if (value != nullptr && *value == "off") planner.disabled |= MethodBit(static_cast<PlanMethod>(i));
  }
  const auto number = [this](std::string_view name) {
    const std::string* const value = Find(name);
    return value == nullptr ? 0 : uint32_t(std::strtoul(value->c_str(), nullptr, 10));
  };
  planner.keeps_join_order = number("join_collapse_limit") == 1;
  planner.seed = number("orrery.plan_seed");
  if (hot_.execution.seed != 0) planner.columnar = PlannerControls::Columnar::kAlways;
  if (Get("orrery.columnar") == "off") planner.columnar = PlannerControls::Columnar::kNever;
  planner.uses_direct_path = !SeedChooses(hot_.execution.seed, SeededChoice::kNoDirectPath);
  planner.forces_late_subqueries = SeedChooses(hot_.execution.seed, SeededChoice::kLateSubqueries);
  if (planner == PlannerControls()) return;
  hot_.plan_key += '\0' + std::to_string(planner.disabled) + (planner.keeps_join_order ? 'k' : ' ') +
                   std::to_string(planner.seed) + char('a' + int(planner.columnar)) +
                   (planner.uses_direct_path ? 'd' : ' ') + (planner.forces_late_subqueries ? 'l' : ' ') + '\0';
}

}  // namespace orrery::sql
