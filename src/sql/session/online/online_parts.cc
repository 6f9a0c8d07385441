#include "sql/session/online/online_parts.h"

#include <charconv>

#include "orrery/sql/types/version_19.h"

namespace orrery::sql {

Status OnlineParts::InTransaction(absl::FunctionRef<Status(OnlineDdl&, kv::Txn&)> body) const {
  transaction.BeginTransaction(SessionTransaction::State::kImplicit);
  transaction.isolation = kv::IsolationLevel::kReadCommitted;
  const Status status = controller.WithRetries(Commit::kWithStatement, nullptr, [&](kv::Txn& txn) -> Status {
    RETURN_IF_ERROR(names.Refresh());
    OnlineDdl* const ddl = catalog.Get().online();
    if (ddl == nullptr) return UnavailableError("this node has not yet learned the cluster's version");
    RETURN_IF_ERROR(controller.WithCurrentCatalog(catalog.Get(), nullptr, [&] { return body(*ddl, txn); }));
    return controller.CommitStatement();
  });
  if (!status.ok()) controller.Rollback();
  return status;
}

StatusOr<std::optional<BoundDdl>> OnlineParts::BindStep(const BinderOptions& options, const ParsedStatement& statement,
                                                        SchemaSteps& steps) const {
  RoutineUses* const uses = options.routine_uses;
  uses->has_version_22 = state.IsActive(kv::Feature::kCompositeKeys);
  uses->has_version_26 = state.IsActive(kv::Feature::kOrderedCounters);
  auto step = Binder(options).BindNextStep(state.context, statement, steps);
  if (step.ok() && !state.IsActive(kv::Feature(uses->needed_version)))
    return AwaitsUpgrade("a definition with a new type, function or clause");
  return step;
}

uint64_t OnlineParts::CheckpointRows() const {
  const std::string setting = state.settings.Get("orrery.checkpoint_rows").value_or("");
  uint32_t rows = 0;
  std::from_chars(setting.data(), setting.data() + setting.size(), rows);
  return rows > 0 ? rows : 100'000;
}

}  // namespace orrery::sql
