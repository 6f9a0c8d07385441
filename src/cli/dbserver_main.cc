// dbserver: one node. `dbserver` alone starts a single node beside the current folder's data; see --help.
#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include "cli/allocator.h"
#include "cli/commands.h"
#include "cli/memory.h"
#include "cli/version.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/threads_runtime.h"
#include "simulator/command.h"

int main(int argc, char** argv) {
  orrery::cli::KeepLargeBlocks();
  const char* const knobs = std::getenv("DBSERVER_TEST_KNOBS");
  if (const orrery::Status set = orrery::SetKnobs(knobs ? knobs : ""); !set.ok()) {
    std::fprintf(stderr, "dbserver: DBSERVER_TEST_KNOBS: %s\n", std::string(set.message()).c_str());
    return 2;
  }
  if (const auto quota = orrery::cli::CpuQuota(); quota && *quota < orrery::runtime::ProcessorCount())
    orrery::runtime::SetProcessorCount(*quota);
  CLI::App app(
      "OrreryDB: a distributed SQL database that speaks PostgreSQL.\n"
      "Without a command: starts a single node with its data in ./orrery-data.");
  app.require_subcommand(0, 1);
  orrery::cli::AddStartCommand(app);
  orrery::cli::AddConfigCommand(app);
  orrery::cli::AddDemoCommand(app);
  orrery::cli::AddRecoverCommand(app);
  orrery::cli::AddSimCommand(app, orrery::cli::SetExitCode);
  orrery::cli::AddVersionCommand(app, "dbserver");
  orrery::cli::StartSettings alone;
  orrery::cli::AddStartOptions(app, alone);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? 0 : 2;
  }
  if (!app.get_subcommands().empty()) return orrery::cli::ExitCode();
  return orrery::cli::RunSingleNode(app, alone);
}
