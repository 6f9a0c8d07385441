// Stale reads (docs/design/zones.md). While a staleness setting is on, every transaction of the session reads in the
// past, as after BEGIN AS OF SYSTEM TIME. Not thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "orrery/kv/client/database.h"

namespace orrery::sql {

class CurrentTransaction;
class SessionTransaction;
class TransactionController;
struct SessionState;

// A timestamp at most `bound` ago that nearby replicas can probably serve, and not before orrery.read_after.
Timestamp ChooseStaleTimestamp(SessionState& state, Duration bound);

// Before a statement is compiled: begins a transaction that obeys the settings, or adapts one that is still unused.
void AdoptStaleness(SessionState& state, CurrentTransaction& transaction, TransactionController& controller);

kv::TxnOptions PastTxnOptions(const SessionTransaction& transaction, Timestamp at);
// The KV transaction for `transaction.read_at`. Records its age.
std::unique_ptr<kv::Txn> BeginPastTxn(SessionState& state, const SessionTransaction& transaction);

// Sends the warning that StaleReadState::needs_label asks for.
void LabelStaleRead(SessionState& state);

// orrery.read_token, orrery.read_timestamp and orrery.read_age; nothing for other names.
std::optional<std::string> ShowStaleReadState(const SessionState& state, std::string_view name);

}  // namespace orrery::sql
