#include "cache/point_reads.h"

#include <utility>

#include "cache/commands/command_functions.h"
#include "cache/values/strings.h"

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

void AnswerRow(Connection& connection, ReplyWriter& reply, const Target& target, RowForm form, const Rows& rows,
               int64_t row) {
  const bool may_end = row >= 0 && target.is_string() && rows.at(size_t(row), 1).has_value();
  if (may_end && !IsAlive(rows, size_t(row), 1, connection.WallNowUs())) row = -1;
  else if (may_end) connection.tracking().NoteEnd(target, ParseInteger(*rows.at(size_t(row), 1)).value_or(0));
  connection.CountLookup(row >= 0);
  if (row >= 0 && target.is_string() && !TypeIn(rows, size_t(row)).empty()) {
    if (form == RowForm::kValueOrNull) reply.Null();
    else reply.Error(WrongType().message());
    return;
  }
  if (form == RowForm::kHash) AppendHash(reply, rows, row);
  else reply.BulkOrNull(row < 0 ? std::nullopt : rows.at(size_t(row), 0));
}

bool PointReads::Add(const runtime::Context& context, const Command& command, std::span<const std::string_view> words) {
  if (command.run != Get && command.run != HGetAll) return false;
  if (!connection_.is_known() || connection_.transaction().is_open) return false;
  StatusOr<Target> target = connection_.Find(context, words[1]);
  // What is wrong with it is said by the command.
  if (!target.ok() || (command.run == HGetAll && target->is_string())) return false;
  const bool is_like_others =
      !targets_.empty() && &command == command_ && target->table == targets_[0].table && targets_.size() < kTogetherMax;
  if (!is_like_others) {
    Answer(context);
    command_ = &command;
    form_ = command.run == Get ? RowForm::kValue : RowForm::kHash;
    begun_ = connection_.state().services.runtime.clock().MonoNow();
    connection_.entry().last_ns = begun_.ns;
  }
  targets_.push_back(std::move(*target));
  keys_ += words[1];
  key_ends_.push_back(keys_.size());
  return true;
}

std::string_view PointReads::KeyAt(size_t i) const {
  const size_t begin = i == 0 ? 0 : key_ends_[i - 1];
  return std::string_view(keys_).substr(begin, key_ends_[i] - begin);
}

void PointReads::Note(size_t i, Duration took, bool is_ok) {
  const std::string_view words[] = {command_->name, KeyAt(i)};
  connection_.Note(*command_, words, took, is_ok);
}

bool PointReads::AnswerTogether(const runtime::Context& context) {
  const Target& first = targets_[0];
  parameters_.clear();
  for (const Target& target : targets_) {
    for (const std::string& part : target.parts) parameters_.push_back({part, target.is_string()});
  }
  const auto rows =
      first.link->ReadRows(context, first.table->read_all, parameters_, targets_.size(), FormOf(first, form_));
  if (!rows.ok() || *rows == nullptr) return false;
  const size_t mark = connection_.reply().mark();
  const Status written = connection_.reply().IfItFits([&] {
    int64_t row = 0;
    for (size_t i = 0; i < targets_.size(); ++i)
      AnswerRow(connection_, connection_.reply(), targets_[i], form_, **rows, (*rows)->found()[i] ? row++ : -1);
    return OkStatus();
  });
  if (!written.ok()) {
    connection_.reply().Rewind(mark);
    return false;
  }
  const Duration took = connection_.state().services.runtime.clock().MonoNow() - begun_;
  for (size_t i = 0; i < targets_.size(); ++i) Note(i, took, true);
  return true;
}

void PointReads::Answer(const runtime::Context& context) {
  if (targets_.empty()) return;
  if (targets_.size() == 1 || !AnswerTogether(context)) {
    runtime::Clock& clock = connection_.state().services.runtime.clock();
    for (size_t i = 0; i < targets_.size() && connection_.FlushIfLarge(context); ++i) {
      const MonoTime begun = i == 0 ? begun_ : clock.MonoNow();
      const bool is_ok = AnswerAlone(context, i);
      Note(i, clock.MonoNow() - begun, is_ok);
    }
  }
  connection_.state().hot_keys.Note(KeyAt(begun_count_++ % targets_.size()), targets_.size(), begun_);
  targets_.clear();
  keys_.clear();
  key_ends_.clear();
}

bool PointReads::AnswerAlone(const runtime::Context& context, size_t i) {
  const auto read = [&](const Target& target) {
    return target.link->ReadRow(context, target.table->read_all, target.Key(), FormOf(target, form_));
  };
  auto rows = read(targets_[i]);
  if (!rows.ok() && HasLostColumn(rows.status())) {
    if (StatusOr<Target> target = connection_.Find(context, KeyAt(i)); target.ok()) {
      targets_[i] = std::move(*target);
      rows = read(targets_[i]);
    }
  }
  ReplyWriter& reply = connection_.reply();
  const size_t mark = reply.mark();
  const Status status = reply.IfItFits([&] {
    if (rows.ok())
      AnswerRow(connection_, connection_.reply(), targets_[i], form_, **rows, (*rows)->count() > 0 ? 0 : -1);
    return rows.status();
  });
  if (status.ok()) return true;
  reply.Rewind(mark);
  reply.Error(ErrorText(status));
  return false;
}

}  // namespace orrery::cache
