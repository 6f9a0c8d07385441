#include "cli/verify/receipt.h"

#include <algorithm>
#include <ctime>
#include <fstream>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cli/backup_words.h"
#include "cli/dbctl.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kFaultsFound = 3;  // exit statuses
constexpr int kChecksSkipped = 4;

std::string ReceiptChecksum(uint64_t checksum) { return absl::StrCat(absl::Hex(checksum, absl::kZeroPad16)); }
std::string ReceiptName(const backup::TableTotals& table) {
  return absl::StrCat(table.database, ".", table.schema, ".", table.name);
}

Json JsonOfFindings(const std::vector<audit::Finding>& findings) {
  Json all = Json::array();
  for (const audit::Finding& finding : findings) all.push_back({{"subject", finding.subject}, {"text", finding.text}});
  return all;
}

std::string JsonOfReport(const audit::Report& report, const std::string& compared) {
  Json receipt = Json::array();
  for (const audit::State& state : report.receipt) {
    Json tables = Json::array();
    for (const backup::TableTotals& table : state.tables) {
      tables.push_back({{"database", table.database},
                        {"schema", table.schema},
                        {"table", table.name},
                        {"rows", table.rows},
                        {"checksum", ReceiptChecksum(table.checksum)}});
    }
    receipt.push_back({{"time", MomentText(state.at.wall_ns)}, {"backup", state.backup}, {"tables", tables}});
  }
  const Json all = {{"cluster", report.cluster_id},
                    {"ranges", report.ranges},
                    {"faults", JsonOfFindings(report.faults)},
                    {"obstacles", JsonOfFindings(report.obstacles)},
                    {"notices", JsonOfFindings(report.notices)},
                    {"compared_with", compared},
                    {"receipt", receipt}};
  return DumpJson(all, 2) + "\n";
}

// Throws Json::exception if a field is missing or has another type.
StatusOr<audit::State> StateOfJson(const Json& json, const ReceiptOptions& options) {
  audit::State state{.backup = json.at("backup")};
  ASSIGN_OR_RETURN(state.at, ReadMoment(json.at("time"), Duration(std::time(nullptr) * 1s).count()));
  for (const Json& one : json.at("tables")) {
    backup::TableTotals table{0, one.at("database"), one.at("schema"), one.at("table"), one.at("rows")};
    if (!absl::SimpleHexAtoi(one.at("checksum").get<std::string>(), &table.checksum))
      return InvalidArgumentError("the receipt has an invalid checksum");
    if (!options.database.empty() && table.database != options.database) continue;
    if (!options.as_database.empty()) table.database = options.as_database;
    state.tables.push_back(std::move(table));
  }
  return state;
}

// Tables are matched by name, because the restore of a database gives them new IDs.
using MatchedName = std::tuple<std::string, std::string, std::string>;
std::map<MatchedName, const backup::TableTotals*> TablesByName(const audit::State& state) {
  std::map<MatchedName, const backup::TableTotals*> tables;
  for (const backup::TableTotals& table : state.tables) tables[{table.database, table.schema, table.name}] = &table;
  return tables;
}

ptrdiff_t CountCommonTables(const audit::State& expected, const audit::State& present) {
  const auto tables = TablesByName(present);
  return std::ranges::count_if(TablesByName(expected), [&](const auto& table) { return tables.contains(table.first); });
}

std::vector<audit::Finding> DifferencesFrom(const audit::State& expected, const audit::State& present) {
  auto tables = TablesByName(present);
  std::vector<audit::Finding> differences;
  for (const backup::TableTotals& wanted : expected.tables) {
    const backup::TableTotals* const found = tables[{wanted.database, wanted.schema, wanted.name}];
    std::string text;
    if (found == nullptr) text = "the table is in the receipt, but not in the cluster";
    else if (found->rows != wanted.rows)
      text = absl::StrCat(CountText(found->rows, "row"), ", but ", wanted.rows, " in the receipt");
    else if (found->checksum != wanted.checksum) text = "its values differ from those of the receipt";
    if (!text.empty()) differences.push_back({ReceiptName(wanted), text});
  }
  return differences;
}

// Adds the differences from the closest state to the report, and returns that state's time.
std::string CompareWithReceipt(audit::Report& report, const std::vector<audit::State>& expected) {
  if (expected.empty()) return "";
  const audit::State& present = report.receipt.at(0);
  // Names count first, or else an old state with few tables would match a cluster whose other tables are wrong.
  const audit::State& closest = *std::ranges::min_element(expected, {}, [&](const audit::State& state) {
    return std::pair(-CountCommonTables(state, present), DifferencesFrom(state, present).size());
  });
  std::ranges::move(DifferencesFrom(closest, present), std::back_inserter(report.faults));
  if (!closest.backup.empty() && !DifferencesFrom(expected.front(), present).empty()) {
    report.notices.push_back({"cluster", "the tables were compared with backup " + closest.backup +
                                             "; they lack the later changes that the receipt records"});
  }
  return MomentText(closest.at.wall_ns);
}

void PrintVerification(const audit::Report& report, const std::string& compared) {
  const audit::State& present = report.receipt.at(0);
  std::cout << "Receipt of cluster " << report.cluster_id << " as of " << MomentText(present.at.wall_ns) << ":\n";
  for (const backup::TableTotals& table : present.tables)
    std::cout << "  " << ReceiptChecksum(table.checksum) << "  " << ReceiptName(table) << ": "
              << CountText(table.rows, "row") << "\n";
  for (const auto& [label, findings] :
       {std::pair("Note", &report.notices), {"NOT CHECKED", &report.obstacles}, {"FAULT", &report.faults}}) {
    for (const audit::Finding& finding : *findings)
      std::cout << label << ": " << finding.subject << ": " << finding.text << "\n";
  }
  if (!compared.empty()) std::cout << "The tables were compared with the receipt as of " << compared << ".\n";
  std::cout << CountText(report.ranges, "range") << ", " << CountText(present.tables.size(), "table")
            << (report.receipt.size() > 1 ? ", backup " + report.receipt.back().backup : "") << ": "
            << CountText(report.faults.size(), "fault")
            << (report.obstacles.empty() ? "" : ", " + CountText(report.obstacles.size(), "check") + " not made")
            << ".\n";
}

}  // namespace

StatusOr<std::vector<audit::State>> ReadReceipt(const ReceiptOptions& options) {
  std::vector<audit::State> states;
  if (options.against.empty()) return states;
  std::stringstream text;
  if (!(text << std::ifstream(options.against).rdbuf()))
    return InvalidArgumentError(options.against + " cannot be read");
  try {
    const Json json = Json::parse(text);
    for (const Json& state : json.at("receipt")) {
      ASSIGN_OR_RETURN(states.emplace_back(), StateOfJson(state, options));
    }
  } catch (const Json::exception& error) {
    return InvalidArgumentError(options.against + " is not a receipt of dbctl verify").WithDetail(error.what());
  }
  std::erase_if(states, [](const audit::State& state) { return state.tables.empty(); });
  if (states.empty()) return InvalidArgumentError(options.against + " has no table to compare");
  return states;
}

int ShowVerification(audit::Report report, const std::vector<audit::State>& expected, const ReceiptOptions& options,
                     const std::string& format) {
  const std::string compared = CompareWithReceipt(report, expected);
  const std::string json = JsonOfReport(report, compared);
  if (format == "json") std::cout << json;
  else PrintVerification(report, compared);
  if (!options.written.empty() && !(std::ofstream(options.written) << json << std::flush))
    return Fail(InvalidArgumentError("the receipt could not be written to " + options.written));
  if (!report.faults.empty()) return kFaultsFound;
  return report.obstacles.empty() ? 0 : kChecksSkipped;
}

}  // namespace orrery::cli
