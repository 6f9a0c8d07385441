// Client runs one operation of a workload and derives its outcome (H1). After the first error, further statements do
// nothing and return no rows, so a transaction reads as straight-line code. It never retries (H2). The arguments of the
// constructor must outlive it. Not thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/checker/history.h"
#include "orrery/workload/connection.h"
#include "orrery/workload/rng.h"

namespace orrery::workload {

struct ClientOptions {
  std::string schema;  // qualifies each name that begins with @; empty: statements are sent unchanged
  checker::Isolation isolation = checker::Isolation::kReadCommitted;
  std::string redis_address;
  // The client works on part `home`, from 0, of `homes` equal parts of the data, if the workload has such parts.
  int64_t home = 0;
  int64_t homes = 1;
  uint32_t pause_ms = 0;  // before each statement inside a transaction block
};

class Client {
 public:
  Client(const runtime::Context& context, Connection& connection, Rng& rng, ClientOptions options);

  template <class... Arguments>
  Rows Query(std::string_view sql, const Arguments&... arguments) {
    return Execute(context_, sql, std::array<std::string, sizeof...(arguments)>{ToParameter(arguments)...});
  }
  // As Query, but fails with P0002 unless exactly one row is returned or changed.
  template <class... Arguments>
  Rows One(std::string_view sql, const Arguments&... arguments) {
    return RequireOne(Query(sql, arguments...), sql);
  }
  void Begin() { Query("BEGIN"); }
  void Commit() { Query("COMMIT"); }
  // Gives up on the response after `patience`.
  void CommitImpatiently(Duration patience);
  // The application abandons the operation, which has had no effect outside the open transaction.
  void Refuse(std::string result);
  // Turns an error whose SQLSTATE begins with `prefix` into a refusal.
  void Tolerate(std::string_view prefix, std::string result);
  // The operation certainly had no effect. Ignored after an earlier error.
  void Fail(const Status& status);
  void Sleep(Duration duration);

  // A random number from 1 to `count` in the client's home part.
  int64_t RandomAtHome(int64_t count) {
    const int64_t first = count * options_.home / options_.homes + 1;
    return Random(first, std::max(first, count * (options_.home + 1) / options_.homes));
  }

  void Name(std::string_view name) { operation_.name = name; }
  // Does nothing after an error: record a write before its statement, and a read after it.
  void Record(checker::Verb verb, int64_t key, std::vector<int64_t> values);
  checker::Operation& operation() { return operation_; }
  // Rolls back an open transaction. The caller fills in the times, the process and the workload.
  checker::Operation Finish();

  bool ok() const { return operation_.ok(); }
  const Status& status() const { return status_; }
  const runtime::Context& context() const { return context_; }
  const ClientOptions& options() const { return options_; }
  // Whether all statements of a transaction see one snapshot.
  bool has_snapshots() const { return options_.isolation != checker::Isolation::kReadCommitted; }
  // Uniform in [low, high].
  int64_t Random(int64_t low, int64_t high) { return low + int64_t(rng_.Below(uint64_t(high - low) + 1)); }
  bool Percent(uint64_t percent) { return rng_.Percent(percent); }

 private:
  static std::string ToParameter(int64_t value) { return std::to_string(value); }
  static std::string ToParameter(const std::string& value) { return value; }
  Rows Execute(const runtime::Context& context, std::string_view sql, std::span<const std::string> parameters);
  Rows RequireOne(Rows rows, std::string_view sql);

  const runtime::Context context_;
  Connection& connection_;
  Rng& rng_;
  const ClientOptions options_;
  Status status_;
  checker::Operation operation_;
};

}  // namespace orrery::workload
