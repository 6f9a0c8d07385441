// The examples at the end of dbctl's help texts.
#include <CLI/CLI.hpp>
#include <initializer_list>
#include <sstream>
#include <string>

#include "cli/dbctl.h"

namespace orrery::cli {

void AddExamples(CLI::App& app) {
  const auto add = [&app](const std::string& name, std::initializer_list<const char*> examples) {
    CLI::App* command = &app;
    std::istringstream words(name);
    for (std::string word; words >> word;) command = command->get_subcommand(word);
    std::string text = "Examples:";
    for (const char* const arguments : examples) text.append("\n  dbctl ").append(name).append(" ").append(arguments);
    command->footer(text);
  };
  add("init", {"--host db1:15532 --certs certs"});
  add("node status", {"--host 127.0.0.1:16532", "--certs /etc/orrery/certs --format json"});
  add("node decommission", {"4"});
  add("node recommission", {"4"});
  add("range move", {"17 --to 4", "17 --to 4,5,6"});
  add("dr assess", {"--host db1:15532 --archive file:///var/backups/orrery"});
  add("dr plan", {"--host db1:15532", "--from archive --archive file:///var/backups/orrery"});
  add("events", {"--since 2h"});
  add("backup create", {"file:///var/backups/orrery", "file:///var/backups/orrery --incremental",
                        "'s3://backups/shop?region=eu-central-1' --database shop"});
  add("verify", {"--receipt monday.json", "--host restored:15532 --against monday.json"});
  add("backup list", {"file:///var/backups/orrery"});
  add("backup verify", {"file:///var/backups/orrery"});
  add("backup rehearse", {"file:///var/backups/orrery --check 'SELECT count(*) > 0 FROM orders' t"});
  add("restore", {"--from file:///var/backups/orrery",
                  "--from file:///var/backups/orrery --database shop --as-database shop_before",
                  "--from file:///var/backups/orrery --table orders --as-table orders_before --to=-10m"});
  add("archive start", {"'s3://backups/shop?region=eu-central-1'"});
  add("cert create-node", {"db1.example.org 10.0.0.1 --certs ca --out db1"});
  add("check-schema", {"schema.sql"});
  add("migrate", {"--from postgresql://postgres@old/shop --to postgresql://postgres@new/shop"});
  for (const char* name : {"standby create", "standby switchover"})
    add(name, {"--primary postgresql://postgres@east --standby postgresql://postgres@west"});
  for (const char* name : {"standby status", "standby compare", "standby promote"})
    add(name, {"--standby postgresql://postgres@west"});
  add("standby rejoin", {"--primary postgresql://postgres@west --standby postgresql://postgres@east"});
  add("promote", {"--to postgresql://postgres@standby/shop"});
  add("import",
      {"orders.csv orders --dry-run", "orders.xlsx orders --url postgresql://postgres@127.0.0.1:16432/postgres"});
  add("sql", {"'SELECT * FROM orders WHERE id = $1' 42"});
  add("user create", {"ann --password --in staff"});
  add("workload init", {"tpcc --scale 4"});
  add("workload run", {"orders --clients 16 --duration 10m", "ycsb --mix b --url postgresql://app@db1:5432/shop"});
  add("faults run", {"--duration 30m", "--nodes 3 --faults kill,isolate --workloads append,bank",
                     "--url postgresql://postgres@db1:15432/postgres --url postgresql://postgres@db2:15432/postgres"});
  add("faults check", {"results/history.jsonl --expect serializable --report strict.html"});
  add("settings set", {"statement_timeout 5s --for-user ann"});
}

}  // namespace orrery::cli
