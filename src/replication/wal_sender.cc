#include "orrery/replication/wal_sender.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/session/local_sql.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::replication {
namespace {

// One row of text, in which an empty value is NULL.
Status SendCommandResult(sql::ResultSink& sink, std::string_view tag,
                         const std::vector<std::pair<std::string, std::string>>& fields) {
  std::vector<sql::ResultColumn> columns;
  std::vector<sql::Datum> row;
  for (const auto& [name, value] : fields) {
    columns.push_back({name, {sql::oid::kText}});
    row.push_back(value.empty() ? sql::Datum() : sql::Datum::Bytes(value));
  }
  const sql::FormatCodes formats;
  const sql::FormatContext format;
  sink.Describe(columns, formats);
  sink.StartRows(columns, formats, format);
  RETURN_IF_ERROR(sink.Row(row));
  sink.CommandComplete(tag);
  return OkStatus();
}

// `streaming` and `messages` only permit messages, which are never sent.
Status SetStreamOption(const std::string& name, const std::string& value, StreamOptions& options) {
  if (name == "proto_version")
    return value.size() == 1 && value >= "1" && value <= "4" ? OkStatus() : UnsupportedError("proto_version " + value);
  if (name == "origin") return value == "any" ? OkStatus() : UnsupportedError("origin = " + value);
  if (name == "streaming" && value == "parallel") return OkStatus();
  if (name == "publication_names") {
    ASSIGN_OR_RETURN(options.publications, ParseNameList(value));
    return OkStatus();
  }
  if (name != "binary" && name != "streaming" && name != "messages" && name != "two_phase")
    return InvalidArgumentError("unrecognized pgoutput option: " + name);
  ASSIGN_OR_RETURN(const sql::Datum flag, sql::ParseText({sql::oid::kBool}, value, {}));
  if (name == "binary" && flag.as_bool()) options.style.kind = pgoutput::Value::kBinary;
  return name == "two_phase" && flag.as_bool() ? UnsupportedError("two-phase decoding") : OkStatus();
}

}  // namespace

StatusOr<WalSender::Outcome> WalSender::Run(const runtime::Context& context, std::string_view text,
                                            sql::ResultSink& sink, const std::function<void()>& wake) {
  using Kind = ReplicationCommand::Kind;
  RETURN_IF_ERROR(sql::CheckText(text));
  ASSIGN_OR_RETURN(const ReplicationCommand command, ParseReplicationCommand(text));
  if (command.kind == Kind::kSql) return Outcome::kIsSql;
  if (session_.transaction_status() == sql::TransactionStatus::kFailed)
    return sql::LocalSql(context, session_).Run("SELECT");  // for the error that any statement gets
  if (command.kind != Kind::kIdentifySystem) RETURN_IF_ERROR(sql::CheckSlotName(command.slot));
  RETURN_IF_ERROR(sql::ToSqlError(command.kind == Kind::kIdentifySystem ? IdentifySystem(sink)
                                  : command.kind == Kind::kCreateSlot   ? CreateSlot(context, command, sink)
                                  : command.kind == Kind::kDropSlot     ? DropSlot(context, command, sink)
                                                                        : Start(context, command, wake)));
  if (stream_) client_.show_stream(text);
  return stream_ ? Outcome::kStreams : Outcome::kDone;
}

Status WalSender::IdentifySystem(sql::ResultSink& sink) const {
  const auto now = pgoutput::Lsn(sources_.data.database.Now().wall_ns);
  return SendCommandResult(sink, "IDENTIFY_SYSTEM",
                           {{"systemid", std::to_string(sources_.system_id)},
                            {"timeline", "1"},
                            {"xlogpos", pgoutput::FormatLsn(now)},
                            {"dbname", database_.name}});
}

StatusOr<std::shared_ptr<SlotLease>> WalSender::Lease(const runtime::Context& context, const std::string& name) {
  if (temporary_.contains(name)) return temporary_.at(name);
  ASSIGN_OR_RETURN(Slot slot, sources_.slots.Advance(
                                  context, {.name = name, .database = database_.id, .holder = session_.backend_pid()},
                                  SlotLease::kLength));
  return std::make_shared<SlotLease>(context.runtime(), sources_.slots, std::move(slot));
}

Status WalSender::CreateSlot(const runtime::Context& context, const ReplicationCommand& command,
                             sql::ResultSink& sink) {
  for (const auto& [name, value] : command.options) {
    const bool is_known = name == "snapshot" && (value == "use" || value == "export" || value == "nothing");
    if (!is_known) return UnsupportedError(absl::StrCat("the slot option ", name, " = ", value));
  }
  const std::string& mode = command.options.at("snapshot");
  if (mode == "use" && session_.transaction_status() != sql::TransactionStatus::kInBlock)
    return {Code::kFailedPrecondition, "25P01", "the snapshot of a slot can only be used in a transaction block"};
  const Slot wanted{.name = command.slot,
                    .database = database_.id,
                    .is_temporary = command.is_temporary,
                    .holder = session_.backend_pid()};
  ASSIGN_OR_RETURN(const Slot slot, sources_.slots.Create(context, wanted, command.plugin));
  const Timestamp at = SnapshotBefore(slot.confirmed);
  const std::string snapshot = absl::AsciiStrToUpper(
      absl::StrCat(absl::Hex(at.wall_ns, absl::kZeroPad16), "-", absl::Hex(at.logical, absl::kZeroPad8), "-1"));
  if (Status used = mode == "use" ? sql::LocalSql(context, session_).Run("SET TRANSACTION SNAPSHOT '" + snapshot + "'")
                                  : OkStatus();
      !used.ok()) {
    RETURN_IF_ERROR(sources_.slots.Drop(context, slot.name, slot.holder));
    return used;
  }
  if (slot.is_temporary) {
    ASSIGN_OR_RETURN(auto lease, Lease(context, slot.name));
    temporary_[slot.name] = std::move(lease);
  }
  return SendCommandResult(sink, "CREATE_REPLICATION_SLOT",
                           {{"slot_name", slot.name},
                            {"consistent_point", pgoutput::FormatLsn(slot.confirmed)},
                            {"snapshot_name", mode == "export" ? snapshot : ""},
                            {"output_plugin", command.plugin}});
}

Status WalSender::DropSlot(const runtime::Context& context, const ReplicationCommand& command, sql::ResultSink& sink) {
  const runtime::Context patience = context.WithTimeout(1min);  // a client that has gone is not noticed meanwhile
  while (temporary_.erase(command.slot) == 0) {
    Status status = sources_.slots.Drop(context, command.slot, session_.backend_pid());
    if (status.ok()) break;
    if (!command.waits || status.sqlstate() != "55006" || !context.runtime().scheduler().SleepFor(patience, 100ms).ok())
      return status;
  }
  sink.CommandComplete("DROP_REPLICATION_SLOT");
  return OkStatus();
}

Status WalSender::Start(const runtime::Context& context, const ReplicationCommand& command,
                        const std::function<void()>& wake) {
  if (!wake) return UnsupportedError("replication over this kind of connection");
  if (session_.transaction_status() != sql::TransactionStatus::kIdle)
    return {Code::kFailedPrecondition, "25001", "START_REPLICATION cannot run inside a transaction block"};
  if (session_.client_encoding() != sql::Encoding::kUtf8)
    return UnsupportedError("replication in another encoding than UTF8");
  StreamOptions options{
      .style = {.format = client_.format(), .database = database_.name, .sessions = sources_.sessions},
      .timeout = client_.timeout(),
      .wake = wake};
  for (const auto& [name, value] : command.options) RETURN_IF_ERROR(SetStreamOption(name, value, options));
  if (options.publications.empty()) return InvalidArgumentError("publication_names parameter missing");
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.data.catalog.FindAccess(context));
  for (const std::string& name : options.publications) {
    if (sql::FindReplicationObject(access->descriptor().publications, database_.id, name) == nullptr)
      return sql::NoSuchPublication(name);
  }
  if (command.start > pgoutput::Lsn(sources_.data.database.Now().wall_ns + Duration(1min).count()))
    return InvalidArgumentError("position " + pgoutput::FormatLsn(command.start) + " is in the future");
  RETURN_IF_ERROR(sources_.slots.CheckStart(context, {command.slot, database_.id}, command.start));
  ASSIGN_OR_RETURN(auto lease, Lease(context, command.slot));
  options.start = std::max(command.start, lease->slot().confirmed);
  stream_ = std::make_unique<OutgoingStream>(sources_.data, sources_.engine, std::move(lease), std::move(options));
  return OkStatus();
}

}  // namespace orrery::replication
