// dbserver recover: a store whose cluster is gone becomes a cluster of its own.
#include <CLI/CLI.hpp>
#include <cstdio>

#include "cli/commands.h"
#include "cli/dr/recovery_mode.h"
#include "cli/encryption/store_encryption.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/cluster/version_keeper.h"
#include "orrery/runtime/threads_runtime.h"
#include "orrery/storage/engine/rocksdb_engine.h"
#include "orrery/storage/store_records.h"
#include "server/cluster_id.h"
#include "server/survivor.h"

namespace orrery::cli {
namespace {

Status Recover(runtime::Runtime& runtime, const std::string& store, const StoreKeySource& key) {
  runtime::FileSystem& files = runtime.file_system();
  ASSIGN_OR_RETURN(const bool exists, files.Exists(store + "/engine"));
  if (!exists) return FailedPreconditionError("there is no store in " + store);
  ASSIGN_OR_RETURN(const auto lock, files.Lock(store + "/lock"));
  RETURN_IF_ERROR(CheckNoUnfinishedRecovery(files, store));
  StoreEncryption encryption(store, key);
  RETURN_IF_ERROR(encryption.Unlock());
  ASSIGN_OR_RETURN(const auto engine, storage::OpenStore(store + "/engine", {.keys = encryption.keys()}));
  // Its records would be rewritten without the fields that this release does not know.
  ASSIGN_OR_RETURN(const uint32_t version, storage::ReadClusterVersion(*engine));
  if (version > kv::kNewestClusterVersion) return kv::TooOldFor(version, kv::kNewestClusterVersion);
  ASSIGN_OR_RETURN(const auto identity, storage::ReadStoreIdentity(*engine));
  if (!identity) return FailedPreconditionError("the store in " + store + " was never part of a cluster");
  ASSIGN_OR_RETURN(const uint64_t range_count, server::RewriteOnlySurvivor(*engine, identity->node, identity->store));
  // A new id last: a node of the former cluster that is alive after all stays out from now on, and this one out of
  // that.
  const std::string id = server::NewClusterId(runtime.random(), server::NameOfCluster(identity->cluster_id));
  RETURN_IF_ERROR(storage::ChangeClusterId(*engine, id));
  for (const char* file : {"/known_nodes", "/bootstrap_plan", "/adoption"}) RETURN_IF_ERROR(files.Remove(store + file));
  RETURN_IF_ERROR(engine->Close());
  std::printf(
      "The store in %s is now the single-node cluster %s, with %llu ranges.\n"
      "Start the node without --join. Others join it with empty stores: --join its address, --cluster %s.\n"
      "Backups, change feeds and subscriptions are suspended until you decide with dbctl dr inherited.\n",
      store.c_str(), id.c_str(), static_cast<unsigned long long>(range_count), id.c_str());
  return OkStatus();
}

}  // namespace

void AddRecoverCommand(CLI::App& app) {
  auto store = std::make_shared<std::string>();
  auto* recover = app.add_subcommand("recover",
                                     "Turn a store into a single-node cluster after all other nodes are permanently "
                                     "lost. Writes that only they had are lost");
  recover->add_option("--store", *store, "Data directory of the node, which must be stopped")->required();
  auto key = std::make_shared<StoreKeySource>();
  AddEncryptionOptions(*recover, *key);
  recover->callback([store, key] {
    const auto runtime = runtime::ThreadsRuntime::Create({});
    const Status done = Recover(*runtime, *store, *key);
    if (!done.ok()) {
      std::fprintf(stderr, "dbserver: %s\n", std::string(done.message()).c_str());
      if (!done.fields().hint.empty()) std::fprintf(stderr, "hint: %s\n", done.fields().hint.c_str());
    }
    SetExitCode(done.ok() ? 0 : 1);
  });
}

}  // namespace orrery::cli
