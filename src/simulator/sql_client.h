// SQL for the clients of a simulated cluster, without the wire: one connection to the client's own node.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/session/session_manager.h"
#include "simulator/cluster.h"

namespace orrery::cli {

// What a statement answered: rows of text.
class SqlAnswer final : public sql::NoAnswer {
 public:
  std::vector<std::string> rows;
  std::string tag;  // "UPDATE 1": of the last statement

  Status Row(std::span<const sql::Datum> values) override {
    std::string row;
    for (const sql::Datum& value : values) {
      if (!row.empty()) row += " ";
      row += value.is_null() ? "NULL" : std::string(value.as_bytes());
    }
    rows.push_back(std::move(row));
    return OkStatus();
  }
  void CommandComplete(std::string_view text) override { tag = text; }
  uint64_t Mark() const override { return rows.size(); }
  bool Rewind(uint64_t mark) override {
    rows.resize(mark);
    return true;
  }
};

// One client's connection, without the wire.
class SqlClient {
 public:
  explicit SqlClient(ClientEnv& env) : context_(env.context.WithTimeout(20s)) {
    if (env.life->sessions == nullptr) return;
    auto opened = env.life->sessions->Open(
        context_, {.user = "postgres", .database = "postgres", .parameters = {}, .peer = "simulation"});
    if (opened.ok()) session_ = std::move(*opened);
  }
  Status Run(const std::string& text, SqlAnswer& answer) {
    if (!session_) return UnavailableError("SQL workloads require --stack=server");
    return session_->Query(context_, text, answer).status();
  }
  Status Run(const std::string& text) {
    SqlAnswer answer;
    return Run(text, answer);
  }
  StatusOr<std::shared_ptr<sql::ReplicationSender>> NewReplicationSender() {
    if (!session_) return UnavailableError("SQL workloads require --stack=server");
    return session_->NewReplicationSender();
  }

 private:
  const runtime::Context context_;
  std::unique_ptr<sql::ClientSession> session_;
};

}  // namespace orrery::cli
