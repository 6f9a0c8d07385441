// The stored outcome of a cutover or promotion.
#include <nlohmann/json.hpp>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "cli/migrate/migration.h"
#include "orrery/base/json_dump.h"
#include "orrery/base/quoting.h"

namespace orrery::cli {
namespace {

std::string OutcomeSetting(const Migration& migration) { return MigrationSetting("migration", migration.options.name); }

// Earlier releases only commented on the subscription, and stored no result of the comparison.
Status LoadCommentedOutcome(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string comment, ReadSubscription(migration, "obj_description(oid, 'pg_subscription')"));
  if (comment != kCutOver) return OkStatus();
  migration.report.state = kCutOver;
  if (migration.options.reverses) migration.report.reverse_slot = migration.options.name + "_back";
  return OkStatus();
}

}  // namespace

StatusOr<std::string> ReadDatabaseSetting(MigrationSide& side, const std::string& name) {
  return side.Value(
      absl::StrCat("SELECT substr(s, strpos(s, '=') + 1) FROM pg_db_role_setting, unnest(setconfig) s "
                   "WHERE setrole = 0 AND setdatabase = ",
                   kOwnDatabase, " AND split_part(s, '=', 1) = ", QuotedText(name)));
}

StatusOr<std::string> SettingStatement(MigrationSide& side, const std::string& name, const std::string& value) {
  ASSIGN_OR_RETURN(const std::string database, side.Value("SELECT quote_ident(current_database())"));
  return absl::StrCat("ALTER DATABASE ", database, " SET ", name, " TO ", value.empty() ? "DEFAULT" : QuotedText(value),
                      "; ");
}

std::string MigrationSetting(const char* kind, const std::string& name) {
  constexpr size_t kNameBytesMax = 53;  // with the prefix, that of an identifier
  std::string plain = name.substr(0, kNameBytesMax);
  for (char& c : plain) c = absl::ascii_isalnum(c) ? absl::ascii_tolower(c) : '_';  // promote accepts any name
  return absl::StrCat("dbctl.", kind, "_", plain);
}

StatusOr<bool> HasSubscription(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string found, ReadSubscription(migration, "1"));
  return !found.empty();
}

StatusOr<std::string> IdentifySource(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string database,
                   migration.source.Value(absl::StrCat("SELECT concat(", kOwnDatabase, ", ' ', current_database())")));
  ASSIGN_OR_RETURN(const std::string read_only, ReadDatabaseSetting(migration.source, "default_transaction_read_only"));
  return database + " " + read_only;
}

Status LoadOutcome(Migration& migration) {
  ASSIGN_OR_RETURN(const std::string text, ReadDatabaseSetting(migration.target, OutcomeSetting(migration)));
  if (text.empty()) return LoadCommentedOutcome(migration);
  MigrationReport report;
  try {
    const auto json = nlohmann::json::parse(text);
    json.at("state").get_to(report.state);
    json.at("tables").get_to(report.tables);
    json.at("rows_compared").get_to(report.rows_compared);
    json.at("paused_s").get_to(report.paused_s);
    json.at("verified").get_to(report.is_verified);
    json.at("source").get_to(report.source);
    json.at("reverse_slot").get_to(report.reverse_slot);
    report.lag_s = json.contains("lag_s") ? std::optional(json.at("lag_s").get<double>()) : std::nullopt;
  } catch (const nlohmann::json::exception&) {
    return DataLossError("the target's setting " + OutcomeSetting(migration) + " is malformed");
  }
  ASSIGN_OR_RETURN(const bool is_subscribed, HasSubscription(migration));
  ASSIGN_OR_RETURN(const std::string relation,
                   migration.target.Value(absl::StrCat("SELECT 1", kUserRelations, " LIMIT 1")));
  report.was_finished = !is_subscribed;
  if (is_subscribed || !relation.empty()) migration.report = report;  // an emptied database starts again
  return OkStatus();
}

Status SaveOutcome(Migration& migration, const MigrationReport& report, const std::string& statements) {
  nlohmann::json json{{"state", report.state},
                      {"tables", report.tables},
                      {"rows_compared", report.rows_compared},
                      {"paused_s", report.paused_s},
                      {"verified", report.is_verified},
                      {"source", report.source},
                      {"reverse_slot", report.reverse_slot}};
  if (report.lag_s) json["lag_s"] = *report.lag_s;
  ASSIGN_OR_RETURN(const std::string store, SettingStatement(migration.target, OutcomeSetting(migration),
                                                             report.state.empty() ? "" : DumpJson(json)));
  return migration.target.Run(store + statements);
}

}  // namespace orrery::cli
