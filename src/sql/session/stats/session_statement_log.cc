#include "sql/session/stats/session_statement_log.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/statement_traits.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/setting_values.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

std::string ShownParameter(std::string_view value, int64_t length_max) {
  const bool is_cut = length_max >= 0 && size_t(length_max) < value.size();
  if (is_cut) {
    value = value.substr(0, size_t(length_max));
    while (!value.empty() && !CheckText(value).ok()) value.remove_suffix(1);  // no part of a character
  }
  std::string out = "'";
  for (const char c : value) out.append(c == '\'' ? 2 : 1, c);
  return out + (is_cut ? "...'" : "'");
}

Settings::LoggedStatements StatementLog::LevelOf(const ParsedNode& node) const {
  using Level = Settings::LoggedStatements;
  if (const auto* prepare = std::get_if<ParsedPrepare>(&node)) return LevelOf(prepare->statement->node);
  if (const auto* explain = std::get_if<ParsedExplain>(&node)) {
    const bool runs = std::ranges::any_of(explain->options, [](const ParsedOption& option) {
      return option.name == "analyze" && (!option.has_value || ParseBoolSetting(option.value).value_or(true));
    });
    return runs ? LevelOf(explain->statement->node) : Level::kAll;
  }
  if (std::holds_alternative<ParsedExecute>(node)) {
    const CompiledStatement* const inner = portal_set_.RowsOf(node);
    const bool is_known = inner != nullptr && inner->parsed && !IsUtility(inner->parsed->node);
    const bool may_recur = is_known && std::holds_alternative<ParsedExplain>(inner->parsed->node);
    return is_known && !may_recur ? LevelOf(inner->parsed->node) : Level::kAll;
  }
  const LoggedAt level = TraitsOf(node).logged_at;
  return level == LoggedAt::kDdl ? Level::kDdl : level == LoggedAt::kMod ? Level::kMod : Level::kAll;
}

std::string StatementLog::ParametersOf(const Portal& portal) const {
  constexpr std::string_view kLimit = "log_parameter_max_length";
  const SettingDefinition& limit = *std::ranges::find(SettingDefinitions(), kLimit, &SettingDefinition::name);
  const int64_t length_max = std::atoll(NumberInUnit(limit, state_.settings.Get(kLimit).value_or("-1")).c_str());
  std::string out;
  const std::vector<Type>& types = portal.compiled->parameter_types;
  for (size_t i = 0; length_max != 0 && i < std::min(portal.parameters.size(), types.size()); ++i) {
    const Datum& value = portal.parameters[i];
    out += (i == 0 ? "$" : ", $") + std::to_string(i + 1) + " = ";
    out +=
        value.is_null() ? "NULL" : ShownParameter(FormatOrElide(types[i].oid, value, state_.eval.format), length_max);
  }
  return out;
}

void StatementLog::Begin(const ParsedStatement& statement, std::string_view text, const Portal* portal) {
  if (state_.is_node || !state_.shared.services.log_statement) return;
  PendingLog& pending = pending_.emplace(PendingLog{});
  pending.statement = WithoutPasswords(text);
  if (portal != nullptr) pending.parameters = ParametersOf(*portal);
  pending.is_logged = LevelOf(statement.node) <= state_.settings.hot().logging.statements;
  if (pending.is_logged) Write(pending.statement, pending.parameters, std::nullopt);
}

bool StatementLog::IsSampled() {
  constexpr uint64_t kSteps = 1'000'000;
  const double rate = std::strtod(state_.settings.Get("log_statement_sample_rate").value_or("1").c_str(), nullptr);
  return double(state_.random->Next() % kSteps) < rate * double(kSteps);
}

// As in PostgreSQL, the text of a statement that log_statement has logged is not repeated.
void StatementLog::End(Duration duration) {
  const PendingLog pending = std::exchange(pending_, std::nullopt).value_or(PendingLog());
  const Settings::Logging& logging = state_.settings.hot().logging;
  const bool is_slow = (logging.min_duration && duration >= *logging.min_duration) ||
                       (logging.min_sample_duration && duration >= *logging.min_sample_duration && IsSampled());
  if (is_slow && !pending.is_logged) Write(pending.statement, pending.parameters, duration);
  else if (is_slow || logging.durations) Write("", "", duration);
}

void StatementLog::Write(std::string_view statement, std::string_view parameters,
                         std::optional<Duration> duration) const {
  state_.shared.services.log_statement({.pid = state_.slot->pid(),
                                        .user = info_.session_user(),
                                        .database = state_.database,
                                        .statement = statement,
                                        .parameters = parameters,
                                        .duration = duration});
}

}  // namespace orrery::sql
