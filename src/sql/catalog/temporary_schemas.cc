#include "sql/catalog/temporary_schemas.h"

#include <vector>

#include "orrery/base/wire.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

namespace {

constexpr Duration kHoldDuration = 60s;
constexpr Duration kSweepPause = 60s;
constexpr Duration kSweepTimeout = 30s;
constexpr Duration kHoldClockMargin = 5s;  // clocks of nodes differ by less

}  // namespace

std::string TemporarySchemas::RecordKey(DescriptorId schema) { return TemporarySchemaKey(schema); }

Status TemporarySchemas::Hold(const runtime::Context& context) {
  const MonoTime begun = runtime_.clock().MonoNow();
  const TemporaryHoldRecord record{node_, run_, {db_.Now().wall_ns + kHoldDuration.count(), 0}};
  RETURN_IF_ERROR(db_.RunTxn(context, "hold temporary tables", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Put(TemporaryHoldKey(node_), wire::Encode(record));
    return txn.Run(context, write);
  }));
  runtime::MutexLock lock(mutex_);
  held_until_ = begun + kHoldDuration;
  return OkStatus();
}

Status TemporarySchemas::Note(const runtime::Context& context, kv::Txn& txn, DescriptorId schema) {
  bool is_held = false;
  {
    runtime::MutexLock lock(mutex_);
    schemas_.insert(schema);
    is_held = runtime_.clock().MonoNow() + kHoldDuration / 2 < held_until_;
  }
  if (!is_held) RETURN_IF_ERROR(Hold(context));
  kv::Batch write;
  write.Put(TemporarySchemaKey(schema), wire::Encode(TemporarySchemaRecord{schema, node_, run_}));
  return txn.Run(context, write);
}

void TemporarySchemas::Forget(DescriptorId schema) {
  runtime::MutexLock lock(mutex_);
  schemas_.erase(schema);
}

Status TemporarySchemas::Renew(const runtime::Context& context) {
  {
    const runtime::MutexLock lock(mutex_);
    if (schemas_.empty() || runtime_.clock().MonoNow() + kHoldDuration / 2 <= held_until_) return OkStatus();
  }
  return Hold(context);
}

Status TemporarySchemas::Tend(const runtime::Context& context) {
  const MonoTime now = runtime_.clock().MonoNow();
  {
    const runtime::MutexLock lock(mutex_);
    if (now < next_sweep_) return OkStatus();
    next_sweep_ = now + kSweepPause;
  }
  return Sweep(context.WithTimeout(kSweepTimeout));
}

Status TemporarySchemas::Sweep(const runtime::Context& context) {
  kv::Batch read;
  read.Scan(AllTemporarySchemas());
  RETURN_IF_ERROR(db_.Read(context, read));
  std::vector<TemporarySchemaRecord> records;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();)
    RETURN_IF_ERROR(wire::Decode(cursor.value(), records.emplace_back()));
  for (const TemporarySchemaRecord& record : records) {
    if (record.node == node_ && record.run == run_) {
      runtime::MutexLock lock(mutex_);
      if (schemas_.contains(record.schema)) continue;
    } else if (record.node != node_) {
      kv::Batch look;
      look.Get(TemporaryHoldKey(record.node));
      RETURN_IF_ERROR(db_.Read(context, look));
      const auto& found = std::get<kv::GetResponse>(look.responses[0]).value;
      TemporaryHoldRecord hold;
      if (found) RETURN_IF_ERROR(wire::Decode(*found, hold));
      if (hold.run == record.run && db_.Now().wall_ns < hold.expiration.wall_ns + kHoldClockMargin.count()) continue;
    }
    RETURN_IF_ERROR(drop_(context, record.schema));
  }
  return OkStatus();
}

}  // namespace orrery::sql
