#include "simulator/workloads/references.h"

#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/errors.h"

namespace orrery::cli {
namespace {

constexpr uint64_t kRows = 3;  // few: they are met
const std::string kRule = "T23 what a row refers to stays as long as the row does";

std::string RowPrefix() { return TestTable(2); }
std::string RowKey(uint64_t row) { return RowPrefix() + char('a' + row); }
std::string ReferencePrefix(uint64_t row) { return TestTable(3) + char('a' + row); }

// "life:changes": the first is what references name.
std::string LifeOf(std::string_view value) { return std::string(value.substr(0, value.find(':'))); }

std::optional<std::string> ValueOf(const kv::Batch& batch) {
  const auto* got = batch.responses.empty() ? nullptr : std::get_if<kv::GetResponse>(&batch.responses[0]);
  return got ? got->value : std::nullopt;
}

}  // namespace

void References::Step(ClientEnv& env) {
  constexpr Kind kKinds[] = {Kind::kAdd, Kind::kRefer, Kind::kRefer, Kind::kChange, Kind::kChange, Kind::kRemove};
  const Kind kind = kKinds[env.rng.Below(std::size(kKinds))];
  const uint64_t row = env.rng.Below(kRows);
  const runtime::Context context = env.context.WithTimeout(15s);
  auto txn = env.database.Begin({.isolation = kv::IsolationLevel::kReadCommitted, .name = "reference"});
  Status status = Run(env, context, *txn, kind, row);
  if (status.ok()) status = txn->Commit(context);
  if (!status.ok()) IgnoreError(txn->Rollback(env.context), "an abandoned transaction expires");
  if (!env.life->fenced) report_.Count(status.ok() ? "steps with references" : "steps with references that failed");
}

Status References::Run(ClientEnv& env, const runtime::Context& context, kv::Txn& txn, Kind kind, uint64_t row) {
  kv::Batch batch;
  switch (kind) {
    case Kind::kRefer: return Refer(env, context, txn, row);
    case Kind::kRemove: return Remove(env, context, txn, row);
    case Kind::kAdd: batch.Insert(RowKey(row), std::to_string(++last_life_) + ":"); return txn.Run(context, batch);
    case Kind::kChange: break;
  }
  batch.Get(RowKey(row), kv::LockStrength::kNoKeyExclusive, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(txn.Run(context, batch));
  const auto value = ValueOf(batch);
  if (!value) return OkStatus();
  batch.Clear();
  batch.Put(RowKey(row), *value + "x", kv::KeyColumns::kKept);
  RETURN_IF_ERROR(txn.Run(context, batch));
  if (env.rng.Percent(50)) return OkStatus();
  return context.runtime().scheduler().SleepFor(context, env.rng.Between(1ms, 300ms));
}

Status References::Refer(ClientEnv& env, const runtime::Context& context, kv::Txn& txn, uint64_t row) {
  kv::Batch batch;
  batch.Get(RowKey(row), kv::LockStrength::kKeyShared, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(txn.Run(context, batch));
  const auto value = ValueOf(batch);
  if (!value) return OkStatus();
  if (env.rng.Percent(50)) {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, env.rng.Between(1ms, 300ms)));
  }
  batch.Clear();
  batch.Insert(ReferencePrefix(row) + std::to_string(++last_reference_), LifeOf(*value));
  return txn.Run(context, batch);
}

// With all that refers to it, or not at all.
Status References::Remove(ClientEnv& env, const runtime::Context& context, kv::Txn& txn, uint64_t row) {
  kv::Batch batch;
  batch.Get(RowKey(row), kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(txn.Run(context, batch));
  if (!ValueOf(batch)) return OkStatus();
  txn.BeginStatement();
  batch.Clear();
  batch.Scan({ReferencePrefix(row), ordered::PrefixEnd(ReferencePrefix(row))});
  RETURN_IF_ERROR(txn.Run(context, batch));
  const auto* found = std::get_if<kv::ScanResponse>(&batch.responses[0]);
  if (!found || found->resume) return DataLossError("malformed answer to a scan");
  kv::Batch writes;
  for (auto reference = found->rows.Begin(); reference.Next();) writes.Delete(reference.key());
  if (!writes.requests.empty() && env.rng.Percent(50)) return OkStatus();
  writes.Delete(RowKey(row));
  return txn.Run(context, writes);
}

void References::Check(const VersionModel& model) {
  for (uint64_t row = 0; row < kRows; ++row) {
    const std::string prefix = ReferencePrefix(row);
    const auto value = model.Latest(RowKey(row));
    for (const auto& [key, life] : model.ScanAt({prefix, ordered::PrefixEnd(prefix)}, Timestamp::Max())) {
      if (value && LifeOf(*value) == life) continue;
      report_.Violate(kRule,
                      Printable(key) + " refers to life " + life + " of a row that holds " + value.value_or("nothing"));
    }
  }
}

}  // namespace orrery::cli
