// Publication: the migration workload with a subscriber that keeps reconnecting through any node. After each
// transaction its two tables must be equal, and at each position they must equal the publisher's.
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "orrery/feeds/feed_sink.h"
#include "orrery/replication/pgoutput.h"
#include "orrery/replication/slots.h"
#include "orrery/sql/session/replication_service.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

namespace pgoutput = replication::pgoutput;

constexpr std::string_view kPublicationRule = "W32 a publication sends whole transactions in timestamp order";
constexpr std::string_view kSlotHistoryRule = "T25 a replication slot protects the history that it needs";
constexpr Duration kSubscriberAbsence = 30s;  // until the slot's protection has followed it, and garbage is collected
constexpr const char* kPublishedTables[] = {"stock", "twin"};

// What a subscriber stores. Rows are spelled as by SqlAnswer, and found by their first value.
struct SubscribedTables {
  using Rows = std::map<std::string, std::string>;

  // Returns what is wrong with the message, if anything.
  std::string Apply(const pgoutput::Message& message) {
    using pgoutput::Message;
    if (message.type == Message::kRelation) {
      names[message.relation.id] = message.relation.name;
      return "";
    }
    if (message.type == Message::kBegin) return message.lsn < position ? "a transaction is sent again" : "";
    if (message.type == Message::kCommit || message.type == Message::kKeepalive) {
      position = message.lsn;
      return tables["stock"] == tables["twin"] ? "" : "a transaction is incomplete";
    }
    if (message.type == Message::kTruncate) return "a table is truncated";
    Rows& rows = tables[names.at(message.relation.id)];
    const std::string& key = (message.type == Message::kDelete ? message.before.value() : message.after).at(0).bytes;
    if (rows.contains(key) == (message.type == Message::kInsert)) return "a change does not fit row " + key;
    rows.erase(key);
    if (message.type == Message::kDelete) return "";
    rows[key] = absl::StrJoin(message.after, " ", [](std::string* out, const pgoutput::Value& value) {
      out->append(value.kind == pgoutput::Value::kNull ? "NULL" : value.bytes);
    });
    return "";
  }

  pgoutput::Lsn position = 0;
  std::map<std::string, Rows> tables;
  std::map<uint32_t, std::string> names;
};

class PublicationWorkload final : public Workload {
 public:
  explicit PublicationWorkload(SimCluster& cluster)
      : report_(cluster.report()),
        writers_(NewMigrationWorkload(cluster)),
        collects_(cluster.options().store.gc_ttl < kSubscriberAbsence) {}

  Status Setup(ClientEnv& env) override {
    RETURN_IF_ERROR(writers_->Setup(env));
    SqlClient client(env);
    RETURN_IF_ERROR(client.Run("DROP PUBLICATION IF EXISTS p; CREATE PUBLICATION p FOR TABLE stock, twin"));
    slot_ = "s" + std::to_string(env.rng.Below(1000000));  // a failed attempt may have left one
    SqlAnswer lsn;
    RETURN_IF_ERROR(
        client.Run("SELECT lsn::text FROM pg_create_logical_replication_slot('" + slot_ + "', 'pgoutput')", lsn));
    ASSIGN_OR_RETURN(stored_.position, pgoutput::ParseLsn(lsn.rows.at(0)));
    for (const std::string table : kPublishedTables) {
      ASSIGN_OR_RETURN(stored_.tables[table], ReadAt(client, table, stored_.position));
    }
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    if (!env.rng.Percent(10)) return writers_->Step(env);
    const Status status = Follow(env, env.rng.Between(100ms, 1500ms));
    if (status.ok()) return Compare(env);
    NoteFailure(env, status);
  }

  bool Finish(ClientEnv& env) override {
    if (!writers_->Finish(env)) return false;
    if (end_ == 0) end_ = pgoutput::Lsn(env.context.runtime().clock().WallNowNs());
    if (collects_ && Duration(env.context.runtime().clock().WallNowNs() - int64_t(end_)) < kSubscriberAbsence)
      return false;
    const Status status = Follow(env, 2s);
    if (status.ok()) Compare(env);
    else NoteFailure(env, status);
    return compared_ >= end_;
  }

  std::string SplitKey(Rng& rng) const override { return writers_->SplitKey(rng); }

  void Check(SimCluster& cluster, const VersionModel& model) override {
    if (end_ == 0 || compared_ < end_)
      report_.Violate("a subscriber catches up when all is quiet", "it is at " + pgoutput::FormatLsn(compared_));
    writers_->Check(cluster, model);
  }

 private:
  static StatusOr<SubscribedTables::Rows> ReadAt(SqlClient& client, const std::string& table, pgoutput::Lsn position) {
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run("SELECT id::text, amount::text, shelf::text, code::text FROM " + table +
                                   " AS OF SYSTEM TIME '" +
                                   feeds::FeedTimestamp(replication::SnapshotBefore(position)) + "'",
                               answer));
    SubscribedTables::Rows rows;
    for (const std::string& row : answer.rows) rows[row.substr(0, row.find(' '))] = row;
    return rows;
  }

  void NoteFailure(const ClientEnv& env, const Status& status) {
    if (env.life->fenced) return;
    report_.Count("streams that ended with " + std::string(status.sqlstate()));
    if (status.sqlstate() == "72000") report_.Violate(kSlotHistoryRule, status.ToString());
  }

  // A stream of a paused node can outlast its lease, so each works on its own copy.
  Status Follow(ClientEnv& env, Duration duration) {
    SqlClient client(env);
    ASSIGN_OR_RETURN(const auto sender, client.NewReplicationSender());
    SubscribedTables own = stored_;
    SqlAnswer answer;
    const std::string start = "START_REPLICATION SLOT " + slot_ + " LOGICAL " + pgoutput::FormatLsn(own.position) +
                              " (proto_version '1', publication_names 'p')";
    RETURN_IF_ERROR(sender->Run(env.context.WithTimeout(20s), start, answer, [] {}).status());
    if (own.position != stored_.position) return OkStatus();  // the slot may have moved on
    constexpr Duration kPollTime = 50ms;
    for (; duration > 0s; duration -= kPollTime) {
      RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, kPollTime));
      ASSIGN_OR_RETURN(const std::vector<std::string> frames, sender->TakeMessages());
      for (const std::string& frame : frames) {
        ASSIGN_OR_RETURN(const pgoutput::Message message, pgoutput::DecodeFrame(frame));
        report_.Count(std::string("replication messages: ") + message.type);
        if (const std::string fault = own.Apply(message); !fault.empty())
          report_.Violate(kPublicationRule, fault + " after " + pgoutput::FormatLsn(own.position));
        if (own.position > stored_.position) stored_ = own;
        if (env.rng.Percent(1)) return OkStatus();  // also within a transaction
      }
      RETURN_IF_ERROR(sender->Receive(pgoutput::FeedbackFrame({.flushed = own.position}, 0)));
    }
    return OkStatus();
  }

  void Compare(ClientEnv& env) {
    const SubscribedTables seen = stored_;
    SqlClient client(env);
    for (const std::string table : kPublishedTables) {
      const auto rows = ReadAt(client, table, seen.position);
      report_.Count(rows.ok() ? "published snapshots compared" : "published snapshots that could not be read");
      if (!rows.ok()) return;
      if (*rows != seen.tables.at(table))
        report_.Violate(kPublicationRule, table + " differs at " + pgoutput::FormatLsn(seen.position));
    }
    compared_ = std::max(compared_, seen.position);
  }

  RunReport& report_;
  const std::unique_ptr<Workload> writers_;
  const bool collects_;
  std::string slot_;
  SubscribedTables stored_;
  pgoutput::Lsn compared_ = 0;
  pgoutput::Lsn end_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewPublicationWorkload(SimCluster& cluster) {
  return std::make_unique<PublicationWorkload>(cluster);
}

}  // namespace orrery::cli
