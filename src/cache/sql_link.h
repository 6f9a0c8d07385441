// SqlLink: the connection's own SQL session, as commands use it: prepared statements by their text, rows as text, and
// transactions that start over by themselves. Everything that a role may and sees is decided there. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/session/redis_call.h"

namespace orrery::cache {

// What a statement has given. Kept and filled anew for each, so that reading a row allocates nothing.
class Rows final : public sql::ResultSink {
 public:
  enum class Form : uint8_t {
    kText,  // as PostgreSQL writes values
    kRaw,   // bytea as its bytes, timestamptz as microseconds since 2000
    kJson,  // one value: the row as an object, as row_to_json has it
  };

  explicit Rows(sql::MemoryAccount& memory) : memory_(memory) {}
  ~Rows() override { memory_.Release(charged_bytes_); }
  Rows(const Rows&) = delete;
  Rows& operator=(const Rows&) = delete;

  size_t count() const { return width() == 0 ? 0 : cells_.size() / width(); }
  size_t width() const { return names_.size(); }
  const std::string& name(size_t column) const { return names_[column]; }  // of Form::kText
  // Valid until the next statement; nothing: NULL.
  std::optional<std::string_view> at(size_t row, size_t column) const;
  uint64_t affected() const { return affected_; }  // rows, of a change
  // Of SqlLink::ReadRows: which runs have given a row. These come in the order of the runs.
  const std::vector<bool>& found() const { return found_; }

  void Begin(Form form);
  Status Row(std::span<const sql::Datum> values) override;
  void StartRows(std::span<const sql::ResultColumn> columns, const sql::FormatCodes& formats,
                 const sql::FormatContext& format) override;
  void CommandComplete(std::string_view tag) override;
  uint64_t Mark() const override { return cells_.size(); }
  bool Rewind(uint64_t mark) override;
  Status CopyOut(std::string_view) override { return OkStatus(); }
  void Describe(std::span<const sql::ResultColumn>, const sql::FormatCodes&) override {}
  void EmptyQuery() override {}
  void SendNotice(const sql::ClientNotice&) override {}
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}

 private:
  friend class SqlLink;
  static constexpr size_t kNull = SIZE_MAX;
  struct Cell {
    size_t begin = 0;
    size_t size = kNull;
  };
  Status Append(sql::Oid type, const sql::Datum& value);
  Status AppendObject(std::span<const sql::Datum> values);

  sql::MemoryAccount& memory_;
  uint64_t charged_bytes_ = 0;
  Form form_ = Form::kText;
  std::span<const sql::ResultColumn> columns_;  // while the statement runs
  const sql::FormatContext* format_ = nullptr;
  std::vector<std::string> names_;
  std::vector<std::string> json_names_;  // of an object: `{"id":`, `,"name":`
  sql::EvalContext json_;
  std::string bytes_;
  std::vector<Cell> cells_;
  std::vector<bool> found_;
  uint64_t affected_ = 0;
};

struct Parameter {
  std::optional<std::string_view> value;  // nothing: NULL
  bool is_binary = false;                 // as PostgreSQL's binary format has it: of text and bytea, the bytes
};

// 57014 once the command has run for statement_timeout. Each statement checks it, and so must loops that run none.
Status CheckCommandTime(const runtime::Context& context);

class SqlLink {
 public:
  enum class Mode : uint8_t { kSnapshot, kWrite };  // a read-only one may not write

  // `memory` is charged for the rows, and outlives the link.
  SqlLink(std::unique_ptr<sql::ClientSession> session, sql::MemoryAccount& memory)
      : session_(std::move(session)), rows_(memory) {}
  // Within a call of orrery.redis(). Such a link has no session(), Say or savepoints.
  SqlLink(sql::RedisCall& caller, sql::MemoryAccount& memory) : caller_(&caller), rows_(memory) {}

  // One statement, alone or in the transaction under way. The rows stay until the next one.
  StatusOr<const Rows*> Run(const runtime::Context& context, std::string_view text,
                            std::span<const Parameter> parameters, Rows::Form form = Rows::Form::kText);
  // Runs `text`, which reads one row by its key, `count` times; `parameters` are those of all runs, one after the
  // other. Together they are one read. Null: that is not possible here, and each has to run by itself. An error may be
  // of any run; a single run always has an answer.
  StatusOr<const Rows*> ReadRows(const runtime::Context& context, std::string_view text,
                                 std::span<const Parameter> parameters, size_t count, Rows::Form form);
  StatusOr<const Rows*> ReadRow(const runtime::Context& context, std::string_view text,
                                std::span<const Parameter> parameters, Rows::Form form = Rows::Form::kText) {
    return ReadRows(context, text, parameters, 1, form);
  }
  // `body` in a transaction of its own, or within the one under way. It may be called several times: what it does
  // beside SQL has to begin anew.
  Status InTransaction(const runtime::Context& context, Mode mode, const std::function<Status()>& body);
  // Within a transaction: what `step` did is undone if it fails, and the transaction goes on. Errors that want the
  // whole transaction anew are for InTransaction.
  Status InSavepoint(const runtime::Context& context, const std::function<Status()>& step);
  static bool WantsAnew(const Status& status);
  // Statements without parameters and rows.
  Status Say(const runtime::Context& context, std::string_view statements);

  // Frees the rows of the last statement.
  void ReleaseRows() { rows_.Begin(Rows::Form::kText); }

  sql::ClientSession& session() { return *session_; }

 private:
  bool is_idle() const { return session_ && session_->transaction_status() == sql::TransactionStatus::kIdle; }
  StatusOr<std::string_view> Prepare(const runtime::Context& context, std::string_view text);
  Status RunOnce(const runtime::Context& context, std::string_view text, std::span<const Parameter> parameters);
  void SetParameters(std::span<const Parameter> parameters);
  void Forget(std::string_view text);

  const std::unique_ptr<sql::ClientSession> session_;
  sql::RedisCall* const caller_ = nullptr;
  absl::flat_hash_map<std::string, std::string, StringHash, StringEq> names_;  // of prepared statements, by their text
  uint64_t next_name_ = 1;
  sql::BindParameters bind_;
  Rows rows_;
};

}  // namespace orrery::cache
