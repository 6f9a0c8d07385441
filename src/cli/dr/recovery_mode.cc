#include "cli/dr/recovery_mode.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "cli/encryption/store_encryption.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/storage/engine/rocksdb_engine.h"
#include "server/cluster_id.h"
#include "server/survivor.h"

namespace orrery::cli {
namespace {

namespace fs = std::filesystem;
using server::RecoveryRequest;

constexpr const char* kStoreParts[] = {"engine", "witness", "known_nodes"};
constexpr const char* kUnfinishedRecovery = "recovery_unfinished";  // exists while the store is half rewritten

void SyncFileSystemOf(const fs::path& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const int error = fd >= 0 && syncfs(fd) == 0 ? 0 : errno;
  if (fd >= 0) close(fd);
  if (error != 0) throw fs::filesystem_error("cannot sync", path, std::error_code(error, std::generic_category()));
}

// Table files never change, so links to them are copies that take no space.
void CopyOrLink(const fs::path& from, const fs::path& to) {
  if (fs::is_directory(from)) {
    fs::create_directory(to, from);
    for (const auto& entry : fs::directory_iterator(from)) CopyOrLink(entry.path(), to / entry.path().filename());
    return;
  }
  std::error_code unsupported;
  if (from.extension() == ".sst") fs::create_hard_link(from, to, unsupported);
  if (fs::exists(from) && !fs::exists(to)) fs::copy_file(from, to);
}

void ReplaceStoreFiles(const fs::path& from, const fs::path& to) {
  for (const char* part : kStoreParts) {
    fs::remove_all(to / part);
    CopyOrLink(from / part, to / part);
  }
  SyncFileSystemOf(to);
}

// The copy exists under its name only if it is complete.
void SaveStore(const fs::path& store, const fs::path& copy) {
  if (fs::exists(copy)) return;
  const fs::path partial = copy.string() + ".partial";
  fs::create_directory(partial, store);
  ReplaceStoreFiles(store, partial);
  fs::rename(partial, copy);
  SyncFileSystemOf(store);
}

class RecoveryServer {
 public:
  RecoveryServer(runtime::Runtime& runtime, const std::string& store, const StoreEncryption& encryption)
      : runtime_(runtime), store_(store), encryption_(encryption) {}

  StatusOr<std::string> Handle(std::string_view bytes) {
    RecoveryRequest request;
    RETURN_IF_ERROR(wire::Decode(bytes, request));
    if (is_busy_.exchange(true)) return AbortedError("an earlier step is still running");
    server::SurvivorReport report;
    Status status;
    try {
      status = request.step == RecoveryRequest::Step::kSurvey ? Survey(report) : Change(request);
    } catch (const fs::filesystem_error& error) {
      status = Status(Code::kInternal, "58030", error.what());
    }
    is_busy_ = false;
    RETURN_IF_ERROR(status);
    return wire::Encode(report);
  }

 private:
  Status WithStore(const std::function<Status(storage::Engine&, server::IdentityKeeper&)>& body) {
    ASSIGN_OR_RETURN(const auto engine, storage::OpenStore(store_ / "engine", {.keys = encryption_.keys()}));
    ASSIGN_OR_RETURN(const uint32_t version, storage::ReadClusterVersion(*engine));
    if (version > kv::kNewestClusterVersion) return FailedPreconditionError("the store is of a later release");
    server::IdentityKeeper identity(runtime_, *engine, log_, {.folder = store_});
    RETURN_IF_ERROR(identity.Load());
    RETURN_IF_ERROR(body(*engine, identity));
    return engine->Close();
  }

  Status Survey(server::SurvivorReport& report) {
    return WithStore([&](const storage::Engine& engine, const server::IdentityKeeper& identity) -> Status {
      ASSIGN_OR_RETURN(report, server::ReportSurvivor(engine, identity));
      report.in_recovery_mode = true;
      return OkStatus();
    });
  }

  Status Change(const RecoveryRequest& request) {
    const std::string& id = request.new_cluster_id;
    if (!server::IsClusterId(id) || id.find('/') != std::string::npos)
      return InvalidArgumentError("invalid cluster ID");
    const fs::path saved = store_ / ("before-" + id);
    const std::string done = saved / "rewritten";
    const std::string unfinished = store_ / kUnfinishedRecovery;
    runtime::FileSystem& files = runtime_.file_system();
    if (request.step == RecoveryRequest::Step::kSave) {
      if (fs::exists(saved) && (fs::exists(done) || fs::exists(unfinished))) return OkStatus();
      server::SurvivorReport report;
      RETURN_IF_ERROR(Survey(report));
      if (fs::exists(unfinished) || FingerprintOf(report) != request.fingerprint)
        return FailedPreconditionError("the store has changed since the plan was written")
            .WithHint("Write a new plan.");
      SaveStore(store_, saved);
      return OkStatus();
    }
    if (request.step == RecoveryRequest::Step::kStart) {
      if (!std::exchange(is_starting_, true)) kill(getpid(), SIGUSR2);
      return OkStatus();
    }
    const bool undoes = request.step == RecoveryRequest::Step::kUndo;
    if (!undoes && request.step != RecoveryRequest::Step::kRewrite) return UnsupportedError("this recovery step");
    if (!fs::exists(saved)) return FailedPreconditionError("the copy " + saved.string() + " does not exist");
    if (!undoes && fs::exists(done)) return files.Remove(unfinished);
    if (undoes && !fs::exists(unfinished))
      SaveStore(store_, store_ / ("undone-" + std::to_string(runtime_.clock().WallNowNs())));
    RETURN_IF_ERROR(files.WriteFileAtomic(unfinished, id));
    fs::remove(done);
    ReplaceStoreFiles(saved, store_);
    if (!undoes) {
      RETURN_IF_ERROR(
          WithStore([&](auto& engine, auto& identity) { return RewriteSurvivor(engine, identity, request); }));
      RETURN_IF_ERROR(files.WriteFileAtomic(done, ""));
    }
    return files.Remove(unfinished);
  }

  runtime::Runtime& runtime_;
  const fs::path store_;
  const StoreEncryption& encryption_;
  const std::unique_ptr<observability::LogSink> sink_ = observability::NewStderrSink();
  observability::Logger log_{runtime_.clock(), *sink_, observability::LogFormat::kText, observability::LogLevel::kInfo};
  std::atomic<bool> is_busy_{false};
  bool is_starting_ = false;
};

}  // namespace

Status CheckNoUnfinishedRecovery(runtime::FileSystem& files, const std::string& store) {
  ASSIGN_OR_RETURN(const bool is_unfinished, files.Exists(store + "/" + kUnfinishedRecovery));
  if (!is_unfinished) return OkStatus();
  return FailedPreconditionError("the recovery of the store in " + store + " is unfinished")
      .WithHint("Start the node with --recovery, and repeat dbctl dr run.");
}

StatusOr<bool> ServeRecovery(runtime::Runtime& runtime, const StartSettings& settings, const sigset_t& signals) {
  ASSIGN_OR_RETURN(const bool exists, runtime.file_system().Exists(settings.store + "/lock"));
  if (!exists) return FailedPreconditionError("there is no store in " + settings.store);
  ASSIGN_OR_RETURN(const auto lock, runtime.file_system().Lock(settings.store + "/lock"));
  StoreEncryption encryption(settings.store, settings.store_key);
  RETURN_IF_ERROR(encryption.Unlock());
  RecoveryServer recovery(runtime, settings.store, encryption);
  runtime.transport().Serve(runtime::Method::kRecovery, [&](const runtime::Context&, NodeId, std::string_view bytes) {
    return recovery.Handle(bytes);
  });
  ASSIGN_OR_RETURN(const std::string address,
                   runtime.transport().Start(runtime::Context(runtime), settings.rpc_address));
  std::printf("Recovery mode: continue with `dbctl dr plan --host %s`.\n", address.c_str());
  std::fflush(stdout);
  int signal = SIGHUP;
  while (signal == SIGHUP) sigwait(&signals, &signal);
  runtime.transport().Stop();
  return signal == SIGUSR2;
}

}  // namespace orrery::cli
