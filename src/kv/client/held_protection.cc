#include "orrery/kv/client/held_protection.h"

#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

using runtime::Context;

HeldProtection::HeldProtection(const Context& context, Database& database, std::string owner, Timestamp since,
                               Duration length)
    : scope_(context.WithCancel()), database_(database), owner_(std::move(owner)), since_(since), length_(length) {}

StatusOr<std::unique_ptr<HeldProtection>> HeldProtection::Begin(const Context& context, Database& database,
                                                                std::string owner, Timestamp since, Duration length,
                                                                Duration renewal) {
  const Timestamp now = database.Now();
  RETURN_IF_ERROR(Protect(context, database, owner, since, length).status());
  std::unique_ptr<HeldProtection> held(new HeldProtection(context, database, std::move(owner), since, length));
  held->renewed_wall_ns_ = now.wall_ns;
  held->renewer_ = context.runtime().scheduler().Spawn(
      held->scope_.context, {.name = "protection"},
      [self = held.get(), renewal](const Context& task) { self->Renew(task, renewal); });
  return held;
}

void HeldProtection::Renew(const Context& context, Duration interval) {
  while (context.runtime().scheduler().SleepFor(context, interval).ok())
    IgnoreError(Check(context), "Check records a loss");
}

void HeldProtection::Leave() {
  scope_.Cancel();
  is_left_ = true;
}

HeldProtection::~HeldProtection() {
  scope_.Cancel();
  renewer_->Join();
  if (is_left_) return;
  // If nobody can be told, it lapses.
  IgnoreError(EndProtection(scope_.context.Detached().WithTimeout(KnobTime("client.end_protection_timeout")), database_,
                            owner_),
              "the protection lapses");
}

Status HeldProtection::Check(const Context& context) {
  const Timestamp now = database_.Now();
  // It must not begin again: a node that takes the work over would believe that it had held throughout.
  ASSIGN_OR_RETURN(const bool has_held, RenewProtection(context, database_, owner_, since_, length_));
  if (!has_held) has_lapsed_ = true;
  if (!has_lapsed_) renewed_wall_ns_ = now.wall_ns;
  if (has_lapsed_) return AbortedError("the data to be read may have been garbage-collected");
  return OkStatus();
}

}  // namespace orrery::kv
