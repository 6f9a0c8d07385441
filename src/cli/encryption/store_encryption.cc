#include "cli/encryption/store_encryption.h"

#include <CLI/CLI.hpp>
#include <cstdio>

#include "absl/strings/str_replace.h"
#include "orrery/storage/engine/rocksdb_engine.h"

namespace orrery::cli {
namespace {

using runtime::StoreKeys;

StatusOr<std::string> RunKeyCommand(const std::string& command) {
  // The node's signals are blocked and its children inherit that, so only KILL ends them.
  const std::string line =
      "exec timeout -s KILL 30 /bin/sh -c '" + absl::StrReplaceAll(command, {{"'", "'\\''"}}) + "'";
  FILE* const pipe = popen((line + " </dev/null").c_str(), "re");
  if (pipe == nullptr) return UnavailableError("cannot start a shell");
  std::string output(size_t{64} << 10, '\0');
  output.resize(std::fread(output.data(), 1, output.size(), pipe));
  if (pclose(pipe) != 0) return UnavailableError("the command failed, or took more than 30 seconds");
  return output;
}

}  // namespace

void AddEncryptionOptions(CLI::App& app, StoreKeySource& source) {
  app.add_option("--encryption-key-file", source.file,
                 "Encrypt the store with the key in this file (openssl rand -hex 32). SIGHUP reads it again");
  app.add_option("--encryption-key-command", source.command, "Shell command that prints that key, instead of a file");
}

StoreEncryption::StoreEncryption(std::string store, StoreKeySource source)
    : store_(std::move(store)), source_(std::move(source)) {
  if (!source_.file.empty() || !source_.command.empty()) keys_ = std::make_shared<StoreKeys>(store_);
}

StatusOr<std::vector<std::string>> StoreEncryption::Fetch() {
  const bool has_file = !source_.file.empty();
  if (has_file && !source_.command.empty())
    return InvalidArgumentError("--encryption-key-file and --encryption-key-command exclude each other");
  const std::string option = has_file ? "--encryption-key-file " + source_.file : "--encryption-key-command";
  const StatusOr<std::string> text = has_file ? files_.ReadFile(source_.file) : RunKeyCommand(source_.command);
  if (!text.ok()) return text.status().Annotate(option);
  auto keys = StoreKeys::Parse(*text);
  if (!keys.ok()) return keys.status().Annotate(option);
  return keys;
}

// The engine would take unreadable files for corrupt ones, and the node would then replace its store.
Status StoreEncryption::Unlock() {
  const std::string keys_path = store_ + "/" + std::string(StoreKeys::kFileName);
  ASSIGN_OR_RETURN(const bool has_keys, files_.Exists(keys_path));
  const StatusOr<std::string> current = files_.ReadFile(store_ + "/engine/CURRENT");
  const bool is_encrypted = current.ok() && runtime::FileCipher::IsEncrypted(*current);
  if (is_encrypted && !has_keys) return DataLossError("the store is encrypted, but " + keys_path + " is missing");
  if (!keys_) {
    if (!has_keys) return OkStatus();
    return FailedPreconditionError("the store in " + store_ + " is encrypted, and no key was given")
        .WithHint("Add --encryption-key-file or --encryption-key-command.");
  }
  ASSIGN_OR_RETURN(const auto store_keys, Fetch());
  RETURN_IF_ERROR(keys_->Use(files_, store_keys).status());
  if (is_encrypted && !keys_->CipherFor(*current).ok())
    return DataLossError(keys_path + " is outdated, or belongs to another store");
  return Convert();
}

Status StoreEncryption::Convert() {
  ASSIGN_OR_RETURN(const auto names, files_.List(store_));
  for (const std::string& name : names) {
    // Other directories may be copies of the store that a recovery has kept.
    const bool is_own = name == "engine" || name == "metrics" || name == "columns";
    const std::string path = store_ + "/" + name + (is_own ? "" : "/engine");
    if (const auto exists = files_.Exists(path); !exists.ok() || !*exists) continue;
    size_t next_percent = 0;
    RETURN_IF_ERROR(storage::EncryptFiles(path, keys_, [&](size_t done, size_t total) {
      if (100 * done / total < next_percent) return;
      std::fprintf(stderr, "Encrypting %s: file %zu of %zu\n", path.c_str(), done + 1, total);
      next_percent = 100 * done / total + 10;
    }));
  }
  const auto encrypting = runtime::NewEncryptingFiles(files_, keys_);
  const StatusOr<std::string> events = files_.ReadFile(store_ + "/events");
  if (!events.ok() || runtime::FileCipher::IsEncrypted(*events)) return OkStatus();
  return encrypting->WriteFileAtomic(store_ + "/events", *events);
}

void StoreEncryption::Reload(observability::Logger& log) {
  if (!keys_) return;
  const auto store_keys = Fetch();
  const StatusOr<bool> changed = store_keys.ok() ? keys_->Use(files_, *store_keys) : store_keys.status();
  if (!changed.ok()) return log.Error("the encryption key was not rotated", {{"error", changed.status()}});
  log.Event(*changed ? "encryption key rotated" : "encryption key unchanged",
            {{"key", StoreKeys::Fingerprint(store_keys->front())}});
}

}  // namespace orrery::cli
