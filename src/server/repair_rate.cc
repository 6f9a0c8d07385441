#include "server/repair_rate.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/runtime.h"
#include "orrery/services/cluster_records.h"

namespace orrery::server {
namespace {

constexpr std::string_view kRepairRateRecord = "repair_rate";  // docs/formats/keys.md
constexpr int64_t kRepairMibMin = 4;                           // below it, moving a full range would time out

struct RepairRateRecord {
  bool is_set = false;
  uint64_t mib = 0;  // 0: unlimited

  template <class V>
  void Visit(V& v) {
    v(1, is_set);
    v(2, mib);
  }
};

}  // namespace

RepairRate::RepairRate(kv::Database& database, uint64_t cpus)
    : database_(database), default_mib_(std::clamp<uint64_t>(8 * cpus, 32, 256)), mib_(default_mib_) {}

uint64_t RepairRate::BytesPerSecond() {
  used_.TrySend(true);
  return mib_ << 20;
}

StatusOr<uint64_t> RepairRate::ReadMib(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const auto record,
                   services::ReadClusterRecord<RepairRateRecord>(context, database_, kRepairRateRecord));
  return mib_ = record.is_set ? record.mib : default_mib_;
}

void RepairRate::Run(const runtime::Context& context) {
  while (used_.Receive(context).ok()) {
    IgnoreError(ReadMib(context.WithTimeout(10s)), "the last known rate stays");
    if (!context.runtime().scheduler().SleepFor(context, 1s).ok()) return;
  }
}

void RepairRate::AddFunctions(services::AdminFunctions& functions) {
  const auto show = [this](const runtime::Context& context, std::string_view) -> StatusOr<std::string> {
    ASSIGN_OR_RETURN(const uint64_t mib, ReadMib(context));
    return std::to_string(mib);
  };
  const auto set = [this, show](const runtime::Context& context, std::string_view arguments) -> StatusOr<std::string> {
    const nlohmann::json value = nlohmann::json::parse(arguments)["mib"];
    const int64_t mib = value.is_null() ? 0 : value.get<int64_t>();
    if (mib != 0 && mib < kRepairMibMin) {
      return Status(Code::kInvalidArgument, "22023",
                    "the repair rate must be at least " + std::to_string(kRepairMibMin) + " MiB a second")
          .WithHint("Use 0 for no limit, and NULL for the default.");
    }
    const RepairRateRecord record{!value.is_null(), uint64_t(mib)};
    RETURN_IF_ERROR(services::PutClusterRecord(context, database_, kRepairRateRecord, record));
    return show(context, {});
  };
  functions.Add("repair_rate", show);
  functions.Add("set_repair_rate", set);
}

}  // namespace orrery::server
