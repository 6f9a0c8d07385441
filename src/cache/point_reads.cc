#include "cache/point_reads.h"

#include <utility>

#include "cache/commands/command_functions.h"
#include "cache/values/strings.h"
#include "orrery/cache/key_name.h"

namespace orrery::cache {
namespace {

Rows::Form FormOf(const Target& target, RowForm form) {
  if (target.is_string()) return Rows::Form::kRaw;
  return form == RowForm::kHash ? Rows::Form::kText : Rows::Form::kJson;
}

void AppendHash(ReplyWriter& reply, const Rows& rows, int64_t row) {
  size_t count = 0;
  for (size_t i = 0; row >= 0 && i < rows.width(); ++i) count += rows.at(size_t(row), i).has_value();
  reply.Map(count);
  for (size_t i = 0; count > 0 && i < rows.width(); ++i) {
    const auto value = rows.at(size_t(row), i);
    if (!value) continue;
    reply.Bulk(rows.name(i));
    reply.Bulk(*value);
  }
}

}  // namespace

StatusOr<const Rows*> ReadRow(Call& call, const Target& target, RowForm form) {
  return target.link->ReadRow(call.context, target.table->read_all, target.Key(), FormOf(target, form));
}

bool AnswerRow(Connection& connection, ReplyWriter& reply, const Target& target, RowForm form, const Rows& rows,
               int64_t row) {
  const bool may_end = row >= 0 && target.is_string() && rows.at(size_t(row), 1).has_value();
  if (may_end && !IsAlive(rows, size_t(row), 1, connection.WallNowUs())) row = -1;
  else if (may_end) connection.tracking().NoteEnd(target, ParseInteger(*rows.at(size_t(row), 1)).value_or(0));
  if (row >= 0 && target.is_string() && !TypeIn(rows, size_t(row)).empty()) {
    if (form == RowForm::kValueOrNull) reply.Null();
    else reply.Error(WrongType().message());
    return true;
  }
  if (form == RowForm::kHash) AppendHash(reply, rows, row);
  else reply.BulkOrNull(row < 0 ? std::nullopt : rows.at(size_t(row), 0));
  return row >= 0;
}

// Tracking needs each key's own Target.
void KeyBatch::Start(Connection& connection, Target target, std::string_view key) {
  prefix_bytes_.reset();
  if (target.parts.size() == 1 && !connection.tracking().mode()) {
    if (target.parts[0].size() == key.size()) prefix_bytes_ = 0;
    else if (key.find('{') == std::string_view::npos) prefix_bytes_ = key.find(':') + 1;
  }
  targets_.push_back(std::move(target));
  Append(key, 0);
}

bool KeyBatch::TryAdd(std::string_view key) {
  if (!prefix_bytes_) return false;
  const auto needs_decoding = [](char c) { return c == '%' || c == '{'; };
  const bool is_alike = prefix_bytes_ == 0 ? !MayNameTable(key)
                                           : key.starts_with(std::string_view(bytes_).substr(0, *prefix_bytes_)) &&
                                                 std::ranges::none_of(key, needs_decoding);
  if (is_alike) Append(key, 0);
  return is_alike;
}

bool KeyBatch::Add(Target& target, std::string_view key) {
  if (target.table != targets_[0].table) return false;
  Append(key, targets_.size());
  targets_.push_back(std::move(target));
  return true;
}

void KeyBatch::Append(std::string_view key, size_t target) {
  keys_.push_back({bytes_.size(), key.size(), target});
  bytes_ += key;
}

void KeyBatch::Clear() {
  targets_.clear();
  bytes_.clear();
  keys_.clear();
}

StatusOr<bool> KeyBatch::Answer(Call& call, RowForm form) {
  const Target& first = targets_[0];
  parameters_.clear();
  for (size_t i = 0; i < size(); ++i) {
    if (i > 0 && keys_[i].target == 0) {
      parameters_.push_back({key(i).substr(*prefix_bytes_), first.is_string()});
      continue;
    }
    for (const std::string& part : targets_[keys_[i].target].parts) parameters_.push_back({part, first.is_string()});
  }
  ASSIGN_OR_RETURN(const Rows* const rows,
                   first.link->ReadRows(call.context, first.table->read_all, parameters_, size(), FormOf(first, form)));
  if (rows == nullptr) return false;
  int64_t row = 0;
  size_t hits = 0;
  for (size_t i = 0; i < size(); ++i) {
    if (AnswerRow(call.connection, call.reply, targets_[keys_[i].target], form, *rows, rows->found()[i] ? row++ : -1))
      ++hits;
  }
  if (hits > 0) call.connection.state().hits.Add(hits);
  if (hits < size()) call.connection.state().misses.Add(size() - hits);
  return true;
}

bool PointReads::Add(const runtime::Context& context, const Command& command, std::span<const std::string_view> words) {
  const bool may_join = &command == command_ && batch_.size() > 0 && batch_.size() < kTogetherMax;
  if (may_join && batch_.TryAdd(words[1])) return true;
  if (command.run != Get && command.run != HGetAll) return false;
  if (!connection_.is_known() || connection_.transaction().is_open) return false;
  StatusOr<Target> target = connection_.Find(context, words[1]);
  // What is wrong with it is said by the command.
  if (!target.ok() || (command.run == HGetAll && target->is_string())) return false;
  if (may_join && batch_.Add(*target, words[1])) return true;
  Answer(context);
  command_ = &command;
  begun_ = connection_.state().services.runtime.clock().MonoNow();
  connection_.entry().last_ns.store(begun_.ns, std::memory_order_relaxed);
  batch_.Start(connection_, std::move(*target), words[1]);
  return true;
}

bool PointReads::AnswerTogether(const runtime::Context& context) {
  ReplyWriter& reply = connection_.reply();
  Call call{.context = context, .connection = connection_, .reply = reply, .words = {}};
  const size_t mark = reply.mark();
  bool is_answered = false;
  const Status status = reply.IfItFits([&]() -> Status {
    ASSIGN_OR_RETURN(is_answered, batch_.Answer(call, command_->run == Get ? RowForm::kValue : RowForm::kHash));
    return OkStatus();
  });
  if (!status.ok() || !is_answered) {
    reply.Rewind(mark);
    if (status.ok() || batch_.size() > 1 || HasLostColumn(status)) return false;
    reply.Error(ErrorText(status));
  }
  const Duration took = connection_.state().services.runtime.clock().MonoNow() - begun_;
  const size_t step = took < SlowLog::kSlow ? batch_.size() : 1;  // the slow log has each request
  for (size_t i = 0; i < batch_.size(); i += step) {
    const std::string_view words[] = {command_->name, batch_.key(i)};
    connection_.Note(*command_, words, took, status.ok(), step);
  }
  return true;
}

void PointReads::AnswerAlone(const runtime::Context& context, std::string_view key) {
  runtime::Clock& clock = connection_.state().services.runtime.clock();
  const MonoTime begun = clock.MonoNow();
  const std::string_view words[] = {command_->name, key};
  ReplyWriter& reply = connection_.reply();
  const size_t mark = reply.mark();
  Status status = connection_.RunCommand(context, words, *command_, reply);
  if (HasLostColumn(status)) status = connection_.RunCommand(context, words, *command_, reply);
  if (!status.ok()) {
    reply.Rewind(mark);
    reply.Error(ErrorText(status));
  }
  connection_.Note(*command_, words, clock.MonoNow() - begun, status.ok());
}

// One key stands for its batch, and on a busy connection for several. A prime interval avoids a client's own period.
void PointReads::NoteHotKey() {
  constexpr uint64_t kExactBatches = 100;
  constexpr uint64_t kSampleInterval = 17;
  unsampled_reads_ += batch_.size();
  if (++batch_count_ > kExactBatches && batch_count_ % kSampleInterval != 0 && begun_ - sampled_ < 100ms) return;
  sampled_ = begun_;
  connection_.state().hot_keys.Note(batch_.key(batch_count_ % batch_.size()), std::exchange(unsampled_reads_, 0),
                                    begun_);
}

void PointReads::Answer(const runtime::Context& context) {
  if (batch_.size() == 0) return;
  if (!AnswerTogether(context)) {
    for (size_t i = 0; i < batch_.size() && connection_.FlushIfLarge(context); ++i) AnswerAlone(context, batch_.key(i));
  }
  NoteHotKey();
  batch_.Clear();
}

}  // namespace orrery::cache
