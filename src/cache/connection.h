// Connection: one Redis client's conversation. Bytes go in by Consume, replies go out by Flush. What commands do
// stands in the files *_commands.cc; this is what they share. Not thread-safe: one task at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cache/client_channels.h"
#include "cache/client_memory.h"
#include "cache/client_tracking.h"
#include "cache/client_wait.h"
#include "cache/commands.h"
#include "cache/key_place.h"
#include "cache/protocol/reply_writer.h"
#include "cache/protocol/request_reader.h"
#include "cache/server_state.h"
#include "cache/sql_link.h"
#include "cache/table_directory.h"
#include "cache/values/entry.h"

namespace orrery::cache {

// Where a key leads.
struct Target {
  TableShapePtr table;
  SqlLink* link = nullptr;
  std::vector<std::string> parts;  // the values of table->key
  bool is_string() const { return table->kind == TableShape::Kind::kStrings; }
  std::vector<Parameter> Key() const;  // for the statements of `table`; views `parts`
};

class PipelinedWrites;
class PointReads;

class Connection {
 public:
  Connection(ServerState& state, std::unique_ptr<sql::pgwire::Visit> visit);
  // For one call of orrery.redis(): it has no client, and is within the caller's transaction.
  Connection(ServerState& state, sql::RedisCall& caller, SqlLink::Mode mode);
  ~Connection();

  // An error: the client has gone.
  Status Consume(const runtime::Context& context, std::string_view bytes, runtime::ByteStream& stream);
  // Sends the replies. An error: the client has gone.
  Status Flush(const runtime::Context& context, runtime::ByteStream& stream);
  ClientMemory& memory() { return memory_; }
  bool finished() const { return is_finished_; }
  bool wants_tls() const { return wants_tls_; }
  std::string TakeReceived() { return reader_.TakeRest(); }
  void OnTls(const StatusOr<runtime::TlsPeer>& peer);
  void SetWaker(const std::shared_ptr<runtime::StreamWaker>& waker);
  // Somebody wants the conversation to end, or its session's to be looked at.
  void OnWoken();
  // As Consume, when a client that waits may have its answer.
  Status GoOn(const runtime::Context& context, runtime::ByteStream& stream);
  void Shrink();
  Duration IdleTimeout() const;  // zero: none
  std::optional<runtime::Keepalive> keepalive() const;

  // ---- for commands ----
  ServerState& state() { return state_; }
  ClientEntry& entry() { return *entry_; }
  const ClientEntryPtr& shared_entry() const { return entry_; }
  ClientTracking& tracking() { return tracking_; }
  ClientChannels& channels() { return channels_; }
  int selected() const { return entry_->selected; }
  void Select(int number) {
    if (entry_->selected.exchange(number) != number) heads_.plain = {};
  }
  // Runs `body` with another numbered database selected.
  template <class Body>
  auto InDatabase(int number, const Body& body) {
    const int before = selected();
    Select(number);
    auto result = body();
    Select(before);
    return result;
  }
  ClientWait& wait() { return wait_; }
  bool is_in_transaction() const { return only_link_ != nullptr; }
  // The name at the time of the login, for display. It may belong to another role by now.
  const std::string& user() const { return user_; }
  sql::RoleId role() const { return role_; }
  int64_t WallNowUs() const;  // since 2000, as timestamptz
  // No key expires while a script runs.
  int64_t ExpiryNowUs() const { return script_start_us_ ? *script_start_us_ : WallNowUs(); }
  void SetScriptStart(std::optional<int64_t> time_us) { script_start_us_ = time_us; }
  bool is_in_script() const { return script_start_us_.has_value(); }
  bool is_in_sql() const { return visit_ == nullptr; }
  // The transaction may not be serializable, so each key must be locked before it is read, even if it is missing.
  bool claims_keys() const { return claims_keys_; }
  const sql::Access& access() const { return directory_.access(); }  // after a successful Find
  // As that role; the sessions of the former one end.
  Status Authenticate(const runtime::Context& context, std::string_view user, std::optional<std::string_view> password);
  // As the role that needs no password, if the rules have it so. NOAUTH: they do not.
  Status EnterAsDefault(const runtime::Context& context);
  bool is_known() const { return !links_.empty(); }
  StatusOr<SqlLink*> LinkTo(const runtime::Context& context, const std::string& database);
  // The link of the open transaction, or else that of the first key, or else the default one.
  StatusOr<SqlLink*> LinkOfKeys(const runtime::Context& context, std::span<const std::string_view> keys);
  // READONLY if the command writes and the table does not allow it.
  StatusOr<Target> Find(const runtime::Context& context, std::string_view key);
  StatusOr<TableShapePtr> FindTable(const runtime::Context& context, const std::string& database,
                                    std::string_view schema, std::string_view table);
  // Where keys go that name no table.
  StatusOr<TableShapePtr> FindNamespace(const runtime::Context& context);
  // A command cannot go on before the tables are there that this one lacks (namespace_maker.h).
  void Want(TableShapePtr table) { wanted_ = std::move(table); }
  const TableShape& wanted() const { return *wanted_; }
  StatusOr<KeyPlace> Place(const runtime::Context& context, std::string_view key);
  StatusOr<bool> HasSchema(const runtime::Context& context, const std::string& database, std::string_view schema);
  // `body` in one transaction of that database, which alone can be reached meanwhile. Its messages are published
  // after the commit.
  Status InTransaction(const runtime::Context& context, SqlLink& link, SqlLink::Mode mode,
                       const std::function<Status()>& body);
  std::optional<EntriesInHand>& in_hand() { return in_hand_; }
  void Finish() { is_finished_ = true; }
  void Reset();  // as RESET: nobody is known, no transaction, RESP2
  void CountLookup(bool found) { (found ? state_.hits : state_.misses).Add(); }

  // MULTI … EXEC.
  struct Transaction {
    bool is_open = false;
    bool has_failed = false;
    std::vector<std::vector<std::string>> requests;
    size_t bytes = 0;
    struct Watched {
      int database = 0;
      std::string key;
      std::string seen;
    };
    std::vector<Watched> watched;
    size_t watched_bytes = 0;
  };
  Transaction& transaction() { return transaction_; }
  // Executes a request of the client by itself, and appends its reply or its error.
  void AnswerRequest(const runtime::Context& context, std::span<const std::string_view> words,
                     const StatusOr<const Command*>& command);
  // A request of the queue, again with its command.
  Status RunQueued(const runtime::Context& context, const std::vector<std::string>& request);
  // Any request, answered through `reply`, whoever has sent it.
  Status RunCommand(const runtime::Context& context, std::span<const std::string_view> words, const Command& command,
                    ReplyWriter& reply);
  // Whether storage quotas are waived for its statements. Returns the previous value.
  bool ExchangeIsRemoving(bool is_removing) { return std::exchange(is_removing_, is_removing); }
  // So many requests like this one have been answered.
  void Note(const Command& command, std::span<const std::string_view> words, Duration took, bool is_ok,
            size_t count = 1);
  ReplyWriter& reply() { return reply_; }
  // Between two requests: sends the replies if they are large. False: the connection has ended.
  bool FlushIfLarge(const runtime::Context& context);

 private:
  // The table that keys with that beginning name.
  struct Head {
    std::string text;  // up to the colon
    TableShapePtr table;
    SqlLink* link = nullptr;
  };
  // Where keys have led, as long as the catalog says so.
  struct Heads {
    uint64_t version = 0;  // of the directory
    Head last;             // of the key before that names a table
    Head plain;            // of all that name none
  };
  std::optional<Target> FindLikeLast(std::string_view key) const;
  Target PlainTarget(std::string_view key) const;
  bool MayUse(const Head& head) const;
  StatusOr<Target> FindAny(const runtime::Context& context, std::string_view key);
  void NoteHotKey(const Command& command, std::span<const std::string_view> words);

  StatusOr<const Command*> CommandOf(std::span<const std::string_view> words);
  void AnswerWaiting(const runtime::Context& context);
  void Handle(const runtime::Context& context, std::span<const std::string_view> words);
  Status Execute(const runtime::Context& context, std::span<const std::string_view> words, const Command& command);
  Status Run(const runtime::Context& context, std::span<const std::string_view> words, const Command& command);
  Status Queue(std::span<const std::string_view> words);
  Status ChargeInput();

  ServerState& state_;
  const std::unique_ptr<sql::pgwire::Visit> visit_;
  const ClientEntryPtr entry_;
  ClientMemory memory_;
  runtime::ByteStream* stream_ = nullptr;  // valid during Consume
  RequestReader reader_;
  std::string output_;
  ReplyWriter reply_;
  TableDirectory directory_;
  std::optional<runtime::TlsPeer> tls_;
  std::string user_;
  sql::RoleId role_ = 0;
  std::string proof_;         // of the user's password
  Duration timeout_{0};       // the role's statement_timeout, which also limits a whole command
  bool must_log_in_ = false;  // nobody is let in without one
  bool has_spoken_ = false;
  std::map<std::string, std::unique_ptr<SqlLink>, std::less<>> links_;  // by database; empty: nobody knows who this is
  Heads heads_;
  std::optional<EntriesInHand> in_hand_;  // during a transaction
  TableShapePtr wanted_;
  std::optional<int64_t> script_start_us_;
  const bool claims_keys_ = false;
  SqlLink* only_link_ = nullptr;  // during a transaction
  Transaction transaction_;
  const std::unique_ptr<PointReads> reads_;  // at most one of these two has waiting requests
  const std::unique_ptr<PipelinedWrites> writes_;
  std::shared_ptr<runtime::StreamWaker> waker_;
  ClientTracking tracking_{*this};
  ClientChannels channels_{*this};
  ClientWait wait_{*this};
  std::string last_name_;  // of the last request, as it was spelled
  const Command* last_command_ = nullptr;
  bool is_writing_ = false;   // the command under way
  bool is_removing_ = false;  // likewise; the sessions refer to it
  size_t reads_noted_ = 0;
  bool is_finished_ = false;
  bool wants_tls_ = false;
};

// CLIENT SETNAME, and HELLO's: without spaces and control characters.
Status SetClientName(Connection& connection, std::string_view name);

}  // namespace orrery::cache
