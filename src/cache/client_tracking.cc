#include "cache/client_tracking.h"

#include <memory>
#include <utility>

#include "cache/command_keys.h"
#include "cache/connection.h"
#include "cache/key_access.h"
#include "cache/row_keys.h"
#include "orrery/sql/catalog/privilege_rules.h"

namespace orrery::cache {

void ClientTracking::Start(Mode mode) {
  ServerState& state = connection_.state();
  const ClientEntryPtr entry = connection_.shared_entry();
  if (mode.is_broadcast) state.broadcasts.Set(entry, mode.prefixes);
  mode_ = std::move(mode);
  entry->is_tracking = true;
  state.services.tracker->Join(entry->id, [entry] {
    runtime::MutexLock lock(entry->mutex);
    if (entry->waker) entry->waker->Wake();
  });
}

void ClientTracking::Stop() {
  next_.reset();
  if (!std::exchange(mode_, std::nullopt)) return;
  ClientEntry& entry = connection_.entry();
  entry.is_tracking = false;
  connection_.state().broadcasts.Remove(entry.id);
  connection_.state().services.tracker->Leave(entry.id);
}

// A key that cannot be followed is told at once as changed, behind the reply: the client keeps nothing of it.
void ClientTracking::NoteKeys(const runtime::Context& context, const Command& command,
                              std::span<const std::string_view> words) {
  if (!mode_ || mode_->is_broadcast || !command.Has(Command::kReads) || command.is_script()) return;
  if (mode_->choice != Choice::kAll && next_.value_or(mode_->choice == Choice::kOptOut) == false) return;
  const RespServices& services = connection_.state().services;
  for (const std::string_view key : KeysOf(command, words)) {
    const StatusOr<Target> target = connection_.Find(context, key);
    if (!target.ok()) continue;  // the request says so
    const sql::TablePtr& table = target->table->table;
    if (table && WhatHears(connection_.access(), connection_.role(), *table) == Hears::kNothing) continue;
    // A policy may hide the row, and then the client must not learn when it changes.
    const bool may_be_hidden =
        table && sql::IsUnderRowSecurity(connection_.access(), connection_.role(), table->descriptor);
    // The elements of a list or set are rows of their own, and so is a key whose table is yet to come.
    const bool has_one_row = !target->is_string() || (!target->table->is_absent && !command.ReadsElements());
    // A script's snapshot is older than the registration.
    const bool is_followed =
        !connection_.is_in_script() && has_one_row && target->table->is_primary && target->table->expiry.empty();
    const auto row = is_followed && !may_be_hidden ? RowKeyOf(*target->table->table, target->parts) : std::nullopt;
    if (row) services.tracker->Track(connection_.entry().id, *row, key);
    // Looked at last: a replica that goes from now on says so.
    if (!row || !services.follows(*row)) services.tracker->Tell(connection_.entry().id, key);
  }
}

void ClientTracking::NoteEnd(const Target& target, int64_t time_us) {
  if (!mode_ || mode_->is_broadcast) return;
  if (const auto row = RowKeyOf(*target.table->table, target.parts))
    connection_.state().services.tracker->EndsAt(*row, time_us);
}

void ClientTracking::AppendNews() {
  if (!mode_) return;
  const KeyTracker::News news = connection_.state().services.tracker->Take(connection_.entry().id);
  ReplyWriter& reply = connection_.reply();
  if (news.empty() || reply.protocol() != Protocol::kResp3) return;
  reply.Push(2);
  reply.Bulk("invalidate");
  if (news.is_about_all) {
    reply.Null();
    return;
  }
  reply.Array(news.names.size());
  for (const std::string& name : news.names) reply.Bulk(name);
}

}  // namespace orrery::cache
