// Jobs: a counter and a queue that clients change with commands, with scripts and within SQL transactions, each through
// any node. It checks rule I28 of docs/design/correctness.md.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "simulator/redis_client.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr const char* kCountingScript =
    "local n = (redis.call([[HGET]], ARGV[1] or KEYS[1], 0) or 0) + 1 redis.call([[HSET]], ARGV[1] or KEYS[1], 0, n) "
    "return n";

class RedisJobsWorkload final : public Workload {
 public:
  explicit RedisJobsWorkload(SimCluster& cluster) : cluster_(cluster), report_(cluster.report()) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    RETURN_IF_ERROR(client.Run("SELECT orrery.redis('DEL', 'jobs', 'counter')::text"));
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run("SELECT 'redis.keys_items'::regclass::oid::int::text", answer));
    items_ = std::stoull(answer.rows.at(0));
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    if (env.rng.Percent(30)) Increment(env);
    else if (env.rng.Percent(35)) Push(env);
    else Pop(env);
  }

  bool Finish(ClientEnv& env) override {
    Reply job = Pop(env);
    while (job && *job) job = Pop(env);
    return job.has_value();
  }

  std::string SplitKey(Rng&) const override {
    return items_ == 0 ? TestTable(0) : kv::TablePrefix(DescriptorId(items_));
  }

  void Check(SimCluster&, const VersionModel&) override {
    const int64_t missing = std::ranges::count_if(pushed_, [&](int64_t job) { return !popped_.contains(job); });
    if (missing > unanswered_pops_) report_.Violate("I28 no job is lost", std::to_string(missing) + " are missing");
  }

 private:
  using Reply = std::optional<RedisClient::Number>;  // nothing: the outcome is unknown

  static std::string AsSql(const std::vector<std::string>& words) {
    std::string arguments;
    for (const std::string& word : words) arguments += (arguments.empty() ? "'" : ", '") + word + "'";
    return "SELECT orrery.redis(" + arguments + ") #>> '{}'";
  }

  Reply Run(ClientEnv& env, const std::vector<std::string>& words) {
    Reply reply;
    if (env.rng.Percent(30)) {
      SqlAnswer answer;
      if (SqlClient(env).Run("BEGIN; " + AsSql(words) + "; COMMIT", answer).ok())
        reply.emplace(answer.rows.at(0) == "NULL" ? RedisClient::Number() : std::stoll(answer.rows[0]));
    } else {
      std::string line;
      for (const std::string& word : words) line += "'" + word + "' ";
      RedisClient client(env, 1 + env.rng.Below(cluster_.size()));
      bool is_connected = client.Send(line + "\r\n");
      if (is_connected) reply = client.Read(is_connected);
    }
    if (!reply || env.life->fenced) return std::nullopt;
    report_.Count("operations committed");
    return reply;
  }

  // A script need not declare its key.
  void Increment(ClientEnv& env) {
    const Reply count = env.rng.Percent(30)
                            ? Run(env, {"HINCRBY", "counter", "0", "1"})
                            : Run(env, {"EVAL", kCountingScript, env.rng.Percent(50) ? "1" : "0", "counter"});
    if (count && !counts_.insert(count->value_or(0)).second)
      report_.Violate("I28 no increment is lost", "two have returned " + std::to_string(count->value_or(0)));
  }

  // Negative jobs are rolled back.
  void Push(ClientEnv& env) {
    const int64_t job = ++last_job_;
    if (env.rng.Percent(10))
      IgnoreError(SqlClient(env).Run("BEGIN; " + AsSql({"RPUSH", "jobs", std::to_string(-job)}) + "; ROLLBACK"),
                  "it has no effect either way");
    else if (Run(env, {"RPUSH", "jobs", std::to_string(job)})) pushed_.push_back(job);
  }

  Reply Pop(ClientEnv& env) {
    ++unanswered_pops_;
    const Reply job = Run(env, {"LPOP", "jobs"});
    if (job) --unanswered_pops_;
    if (job && *job && (**job < 0 || !popped_.insert(**job).second))
      report_.Violate("I28 a committed job is delivered once", "job " + std::to_string(**job));
    return job;
  }

  SimCluster& cluster_;
  RunReport& report_;
  std::set<int64_t> counts_;
  std::vector<int64_t> pushed_;
  std::set<int64_t> popped_;
  int64_t unanswered_pops_ = 0;
  int64_t last_job_ = 0;
  uint64_t items_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewRedisJobsWorkload(SimCluster& cluster) {
  return std::make_unique<RedisJobsWorkload>(cluster);
}

}  // namespace orrery::cli
