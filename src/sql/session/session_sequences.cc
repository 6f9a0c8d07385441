#include "sql/session/session_sequences.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_info_source.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

Status SessionSequences::CheckWritable(std::string_view function, Oid sequence) const {
  using enum CurrentTransaction::Change;
  Status fenced = transaction_.CheckFence(function == "setval" ? kDefinition : kData);  // like ALTER SEQUENCE
  if (!transaction_.IsReadOnly() && fenced.ok()) return OkStatus();
  if (const auto found = Find(sequence); found.ok() && (*found)->descriptor.temporary) return OkStatus();
  if (!transaction_.IsReadOnly()) return fenced;
  return {Code::kFailedPrecondition, "25006",
          "cannot execute " + std::string(function) + "() in a read-only transaction"};
}

// An index has no descriptor of its own: the catalog of sequences does not know it.
Status SessionSequences::NoSequence(const Status& error, Oid relation) const {
  if (error.sqlstate() != "XX000") return error;
  const std::optional<std::string> name = info_.RegName(oid::kRegclass, relation);
  if (!name) return error;
  const std::string quoted = name->ends_with('"') ? *name : "\"" + name->substr(name->find('.') + 1) + "\"";
  return {Code::kInvalidArgument, "42809", quoted + " is not a sequence"};
}

StatusOr<TablePtr> SessionSequences::Find(Oid sequence) const {
  ASSIGN_OR_RETURN(const TableUse use, catalog_.Get().FindTableById(state_.context, DescriptorId(sequence)));
  if (!use.table) {
    const std::string message = "could not open relation with OID " + std::to_string(sequence);
    return NoSequence({Code::kNotFound, "XX000", message}, sequence);
  }
  if (use.table->is_sequence()) return use.table;
  return Status(Code::kInvalidArgument, "42809", "\"" + use.table->name() + "\" is not a sequence");
}

Status SessionSequences::CheckMay(Oid sequence, Privileges any) {
  const RoleId role = roles_.acting();
  if (role == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const Access* const access, roles_.Find());
  const uint64_t generation = state_.shared.services.catalog.generation();
  const bool has_changes = transaction_.catalog && transaction_.catalog->has_changes();
  const Allowed asked{sequence, role, any, access->version(), generation};
  if (!has_changes && allowed_ == asked) return OkStatus();
  ASSIGN_OR_RETURN(const TablePtr table, Find(sequence));
  if ((TablePrivileges(*access, role, *table).held & any) == 0) return PermissionDenied("sequence", table->name());
  allowed_ = asked;
  return OkStatus();
}

StatusOr<int64_t> SessionSequences::Next(Oid sequence) {
  RETURN_IF_ERROR(CheckMay(sequence, privilege::kUsage | privilege::kUpdate));
  return NextOfIdentity(sequence);
}

StatusOr<int64_t> SessionSequences::NextOfIdentity(Oid sequence) {
  RETURN_IF_ERROR(CheckWritable("nextval", sequence));
  // An uncommitted schema change may have restarted the sequence, and a rerun would restart it again.
  const bool is_repeatable = !transaction_.catalog || !transaction_.catalog->has_changes();
  if (is_repeatable && !again_.empty()) RETURN_IF_ERROR(DropOvertaken(sequence));
  std::optional<int64_t> value = is_repeatable ? TakeAgain(sequence) : std::nullopt;
  if (!value) value = state_.replay.Redraw(sequence);
  if (!value) {
    const StatusOr<int64_t> next = Draw(sequence);
    if (!next.ok()) return NoSequence(next.status(), sequence);
    value = *next;
    state_.replay.Record(sequence, *next);
  }
  if (const auto found = expected_.find(sequence); found != expected_.end() && found->second.calls > 0)
    --found->second.calls;
  if (is_repeatable && given_.size() < kGivenMax) given_.push_back({sequence, *value});
  SetCurrent(sequence, *value);
  last_ = sequence;
  return *value;
}

StatusOr<int64_t> SessionSequences::Draw(Oid sequence) {
  Expected single;
  const auto found = expected_.find(sequence);
  Expected& expected = found == expected_.end() ? single : found->second;
  if (expected.drawn.count == 0) {
    const uint64_t count = std::max<uint64_t>(1, expected.calls);
    ASSIGN_OR_RETURN(expected.drawn, catalog_.Get().NextValues(state_.context, DescriptorId(sequence), count));
  }
  return expected.drawn.Cut(1).first;
}

void SessionSequences::EndExpected() {
  for (const auto& [sequence, expected] : std::exchange(expected_, {}))
    if (expected.drawn.count > 0) catalog_.Get().ReturnValues(state_.context, expected.drawn);
}

void SessionSequences::OnRerun() {
  // What the last run has not come to is behind what it has had.
  std::vector<GivenNumber> rest = std::exchange(again_, {});
  std::reverse(given_.begin(), given_.end());
  rest.insert(rest.end(), given_.begin(), given_.end());
  again_ = std::move(rest);
  given_.clear();
}

void SessionSequences::ForgetDrawn() {
  Forget();
  state_.replay.drawn.clear();
}

// A repeated statement reads a later snapshot, in which it must not find values that follow its own.
Status SessionSequences::DropOvertaken(Oid sequence) {
  const auto is_of_it = [sequence](const GivenNumber& number) { return number.sequence == sequence; };
  if (state_.replay.is_replaying || std::ranges::any_of(given_, is_of_it)) return OkStatus();
  const auto first = std::find_if(again_.rbegin(), again_.rend(), is_of_it);
  if (first == again_.rend()) return OkStatus();
  ASSIGN_OR_RETURN(const TablePtr table, Find(sequence));
  const SequenceDescriptor& options = table->descriptor.sequence;
  if (options.cache > 1 || options.cycle) return OkStatus();
  ASSIGN_OR_RETURN(const SequenceState now, catalog_.Get().ReadSequence(state_.context, *table));
  const auto count = size_t(std::ranges::count_if(again_, is_of_it));
  if (uint64_t(now.last_value) - uint64_t(first->value) == (count - 1) * uint64_t(options.increment)) return OkStatus();
  std::erase_if(again_, is_of_it);
  ReplayState::Drawn& recorded = state_.replay.drawn[sequence];
  recorded.used -= std::min(recorded.used, count);
  recorded.values.resize(recorded.used);
  return OkStatus();
}

std::optional<int64_t> SessionSequences::TakeAgain(Oid sequence) {
  const auto next = std::find_if(again_.rbegin(), again_.rend(),
                                 [&](const GivenNumber& number) { return number.sequence == sequence; });
  if (next == again_.rend()) return std::nullopt;
  const int64_t value = next->value;
  again_.erase(std::next(next).base());
  return value;
}

StatusOr<int64_t> SessionSequences::Current(Oid sequence) {
  RETURN_IF_ERROR(CheckMay(sequence, privilege::kSelect | privilege::kUsage));
  ASSIGN_OR_RETURN(const TablePtr table, Find(sequence));
  const auto value = values_.find(sequence);
  if (value != values_.end()) return value->second;
  return Status(Code::kFailedPrecondition, "55000",
                "currval of sequence \"" + table->name() + "\" is not yet defined in this session");
}

StatusOr<int64_t> SessionSequences::Last() {
  // A sequence that was dropped meanwhile counts as none.
  if (last_ && Find(*last_).ok()) {
    RETURN_IF_ERROR(CheckMay(*last_, privilege::kSelect | privilege::kUsage));
    return values_[*last_];
  }
  return Status(Code::kFailedPrecondition, "55000", "lastval is not yet defined in this session");
}

StatusOr<std::optional<int64_t>> SessionSequences::Given(Oid sequence) {
  RETURN_IF_ERROR(CheckMay(sequence, privilege::kSelect | privilege::kUsage));
  ASSIGN_OR_RETURN(const TablePtr table, Find(sequence));
  ASSIGN_OR_RETURN(const SequenceState state, catalog_.Get().ReadSequence(state_.context, *table));
  return state.is_called ? std::optional(state.last_value) : std::nullopt;
}

Status SessionSequences::Set(Oid sequence, int64_t value, bool is_called) {
  RETURN_IF_ERROR(CheckMay(sequence, privilege::kUpdate));
  RETURN_IF_ERROR(CheckWritable("setval", sequence));
  RETURN_IF_ERROR(state_.replay.NoteEffect());
  state_.replay.drawn.erase(sequence);
  const SequenceState state{.last_value = value, .is_called = is_called};
  const Status set = catalog_.Get().SetSequence(state_.context, DescriptorId(sequence), state);
  if (!set.ok()) return NoSequence(set, sequence);
  const auto is_of_it = [sequence](const GivenNumber& number) { return number.sequence == sequence; };
  std::erase_if(given_, is_of_it);  // they may be given again now
  std::erase_if(again_, is_of_it);
  if (is_called) SetCurrent(sequence, value);
  return OkStatus();
}

void SessionSequences::SetCurrent(Oid sequence, int64_t value) {
  if (mark_ != nullptr) mark_->BeforeChange(sequence);
  values_[sequence] = value;
}

void SessionSequences::Mark::BeforeChange(Oid sequence) {
  const auto place = std::ranges::lower_bound(former_, sequence, {}, [](const auto& entry) { return entry.first; });
  if (place != former_.end() && place->first == sequence) return;
  const auto value = sequences_.values_.find(sequence);
  former_.emplace(place, sequence, value != sequences_.values_.end() ? std::optional(value->second) : std::nullopt);
  if (outer_ != nullptr) outer_->BeforeChange(sequence);
}

void SessionSequences::Mark::Restore() {
  for (const auto& [sequence, value] : former_) {
    if (value) sequences_.values_[sequence] = *value;
    else sequences_.values_.erase(sequence);
  }
  sequences_.last_ = last_;
}

void SessionSequences::Discard() {
  for (const auto& [sequence, value] : values_)
    if (mark_ != nullptr) mark_->BeforeChange(sequence);
  values_.clear();
  last_.reset();
}

}  // namespace orrery::sql
