// StatementFrame holds the state of one running statement, and StatementFrames is a session's stack of them. The bottom
// frame belongs to the client's request and always exists. Any other frame is a local variable: its constructor pushes
// it and its destructor restores the outer state, so frames must be destroyed in reverse order. Pushing a frame
// allocates nothing unless it changes the role. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/catalog_info.h"
#include "sql/session/settings/settings.h"

namespace orrery::sql {

class StatementFrames;
class VariableSource;

// What a frame changes. Everything else is inherited from the enclosing frame.
struct FrameOptions {
  // The server runs the statement on its own behalf: row security does not apply.
  bool as_server = false;
  // Precedes the search path. The string must outlive the frame.
  std::string_view first_schema = {};
  // The effective role, as in a security-restricted operation. All settings are restored when the frame ends.
  const Settings::Identity* role = nullptr;
  // Receives the statement's key changes. Null: the frame collects them itself.
  ForeignKeyChanges* foreign_keys = nullptr;
  // The statement belongs to a routine: it inherits neither `as_server` nor `first_schema`.
  bool in_routine = false;
  // What the statement can read of the routine. Not inherited.
  const VariableSource* variables = nullptr;
  // The server has written the statement, which runs with the role's privileges. Not inherited.
  bool has_built_in_names = false;
};

class StatementFrame {
 public:
  explicit StatementFrame(StatementFrames& stack, const FrameOptions& options = {});
  ~StatementFrame();
  StatementFrame(const StatementFrame&) = delete;
  StatementFrame& operator=(const StatementFrame&) = delete;

  // 0 for the bottom frame, the only one in which a transaction may be committed or retried.
  int depth() const { return depth_; }
  bool is_server() const { return is_server_; }
  bool has_built_in_names() const { return has_built_in_names_; }
  std::string_view first_schema() const { return first_schema_; }
  MemoryAccount& memory() { return memory_; }
  ForeignKeyChanges& foreign_keys() { return foreign_keys_; }
  // The statement's catalog lookups. Null until first used.
  std::unique_ptr<CatalogInfo>& catalog_info() { return catalog_info_; }
  // Notices not yet sent. They move to the innermost frame and back, which preserves their order.
  std::vector<ClientNotice>& notes() { return notes_; }
  StatementFrame* outer() const { return outer_; }
  const VariableSource* variables() const { return variables_; }

 private:
  StatementFrames& stack_;
  StatementFrame* const outer_;
  const int depth_;
  const bool is_server_;
  const bool has_built_in_names_;
  const std::string_view first_schema_;
  const VariableSource* const variables_;
  std::shared_ptr<const Settings::Savepoint> outer_settings_;  // null unless the frame changes the role
  MemoryAccount memory_;
  ForeignKeyChanges own_foreign_keys_{memory_};
  ForeignKeyChanges& foreign_keys_;
  std::unique_ptr<CatalogInfo> catalog_info_;
  std::vector<ClientNotice> notes_;
};

class StatementFrames {
 public:
  // Each frame may charge up to `statement_bytes_max` to `memory`. Both references must outlive the stack.
  StatementFrames(Settings& settings, MemoryAccount& memory, uint64_t statement_bytes_max)
      : settings_(settings), memory_(memory), statement_bytes_max_(statement_bytes_max) {}

  StatementFrame& top() { return *top_; }
  // Discards the catalog lookups of all frames. Required when the catalog transaction is replaced.
  void DropCatalogInfo();
  uint64_t statement_bytes_max() const {
    const uint64_t chosen = settings_.hot().execution.statement_memory_bytes;
    return chosen != 0 ? chosen : statement_bytes_max_;
  }
  MemoryAccount NewStatementMemory() { return {statement_bytes_max(), memory_}; }

  // For StatementFrame.
  StatementFrame* ExchangeTop(StatementFrame* frame) { return std::exchange(top_, frame); }
  Settings& settings() { return settings_; }

 private:
  Settings& settings_;
  MemoryAccount& memory_;
  const uint64_t statement_bytes_max_;
  StatementFrame* top_ = nullptr;
  StatementFrame bottom_{*this};
};

}  // namespace orrery::sql
