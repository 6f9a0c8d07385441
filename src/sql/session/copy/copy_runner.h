// CopyRunner runs COPY TO STDOUT and COPY FROM STDIN. It owns the state of a COPY FROM between protocol messages, and
// writes its rows in large blocks. It belongs to one session; the objects passed to the constructor must outlive it.
// Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/loader.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/copy/copy_in.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/transaction/commit.h"

namespace orrery::sql {

class CurrentTransaction;
class PrivilegeChecker;
struct SessionState;
class StatementCompiler;
class StatementRunner;
class TransactionController;

class CopyRunner {
 public:
  CopyRunner(SessionState& state, CurrentTransaction& transaction, PrivilegeChecker& privileges,
             StatementCompiler& compiler, StatementRunner& runner, TransactionController& controller)
      : state_(state),
        transaction_(transaction),
        privileges_(privileges),
        compiler_(compiler),
        runner_(runner),
        controller_(controller) {}

  // Whether a COPY FROM is in progress, which statement, AppendInput, FinishInput and AtCurrentLine require.
  bool is_receiving() const { return copy_in_.has_value(); }
  const CompiledStatementPtr& statement() const { return copy_in_->compiled; }
  // Stops a COPY FROM, if any. Must precede the end of the transaction, which its loader may be using.
  void Abandon() { copy_in_.reset(); }

  // Runs a COPY TO to completion, or starts a COPY FROM and returns Progress::kCopyIn.
  StatusOr<Progress> StartCopy(const CompiledStatementPtr& compiled, Commit commit, ResultSink& sink);
  Status AppendInput(std::string_view bytes);
  // Writes the remaining rows, ends the COPY and returns its row count. Does not commit.
  StatusOr<uint64_t> FinishInput(ResultSink& sink);
  // Adds the current input line to the error's context.
  Status AtCurrentLine(const Status& status) const;

 private:
  Status RunCopyOut(const CompiledStatement& compiled, const BoundCopy& copy, Commit commit, ResultSink& sink);
  Status CopyErrorAt(const Status& status, std::string_view place) const;
  Status CopyValueError(const Status& status, const BoundCopy& copy, size_t column) const;
  Status CopyWriteError(const Status& status) const;
  Status HoldCopyMemory();
  Status ReadCopyRows();
  Status RunCopyRows(bool& more);
  StatusOr<bool> ReadCopyRow(const BoundCopy& copy, std::span<Datum> row);
  Status ConvertFields(const BoundCopy& copy, std::span<Datum> row, size_t& column);
  Status WriteCopyRows();
  Status StartCopyBlocks(KvBlock rows);
  kv::Loader::WriteBlock CopyBlockWriter();
  Status FinishCopyRows();
  const Table& CopyTable() const;

  SessionState& state_;
  CurrentTransaction& transaction_;
  PrivilegeChecker& privileges_;
  StatementCompiler& compiler_;
  StatementRunner& runner_;
  TransactionController& controller_;
  std::optional<CopyIn> copy_in_;
};

}  // namespace orrery::sql
