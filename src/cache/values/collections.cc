#include "cache/values/collections.h"

#include "cache/namespace_maker.h"
#include "cache/values/binary_array.h"

namespace orrery::cache {

StatusOr<std::optional<Entry>> ReadCollection(Call& call, const Target& target, std::string_view type, EntryLock lock) {
  ASSIGN_OR_RETURN(std::optional<Entry> entry, ReadEntry(call, target, lock));
  if (entry && entry->type != type) return WrongType();
  return entry;
}

Status ChangeCollection(Call& call, const Target& target, std::string_view type, IfNone if_none,
                        const CollectionChange& change) {
  bool has_run = false;
  return ChangeEntry(call, target, EntryLock::kForUpdate, [&](std::optional<Entry>& entry) -> StatusOr<Changed> {
    if (entry && entry->type != type) return WrongType();
    const bool is_new = !entry;
    if (is_new && if_none == IfNone::kLeave) {
      // The caller still has the results of an attempt that was rolled back, such as a popped element.
      if (has_run && call.connection.state().options.planted != PlantedBug::kRepeatsPops) return StartAgain();
      return Changed::kNo;
    }
    has_run = true;
    if (is_new && !target.table->has_types) return NeedsTables(call, target);
    if (is_new) entry = Entry{.value = {}, .expires_us = {}, .type = std::string(type)};
    const std::string before = entry->value;
    ASSIGN_OR_RETURN(const Left left, change(*entry));
    if (left == Left::kNothing) entry.reset();
    const bool writes = is_new ? entry.has_value() : !entry || entry->value != before || IsInHand(call, target);
    return writes ? Changed::kElements : Changed::kNo;
  });
}

std::string ReadingSql(const Target& target, std::string_view columns, size_t count) {
  const std::string condition = " WHERE key = $1 AND position = 0 AND member = " +
                                (count == 1 ? "$2" : "ANY ($2::" + target.table->value_type + "[])");
  return "SELECT " + std::string(columns) + " FROM {}" + condition;
}

StatusOr<const Rows*> RunOnItems(Call& call, const Target& target, std::string_view text,
                                 std::span<const Parameter> more) {
  const size_t at = text.find("{}");
  std::string statement(text.substr(0, at));
  statement.append(target.table->items).append(text.substr(at + 2));
  std::vector<Parameter> parameters = target.Key();
  parameters.insert(parameters.end(), more.begin(), more.end());
  return target.link->Run(call.context, statement, parameters, Rows::Form::kRaw);
}

Status ReadTogether(Call& call, const Target& target, const std::function<Status()>& body) {
  const size_t mark = call.reply.mark();
  return call.connection.InTransaction(call.context, *target.link, SqlLink::Mode::kSnapshot, [&]() -> Status {
    call.reply.Rewind(mark);
    return body();
  });
}

Status ChangeTogether(Call& call, const Target& target, const std::function<Status()>& body) {
  const size_t mark = call.reply.mark();
  return call.connection.InTransaction(call.context, *target.link, SqlLink::Mode::kWrite, [&] {
    call.reply.Rewind(mark);
    return call.reply.IfItFits(body);
  });
}

StatusOr<Left> WhatIsLeft(Call& call, const Target& target) {
  ASSIGN_OR_RETURN(const Rows* const rows, RunOnItems(call, target, "SELECT 1 FROM {} WHERE key = $1 LIMIT 1"));
  return rows->count() > 0 ? Left::kSomething : Left::kNothing;
}

Status AnswerCount(Call& call, std::string_view type) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, type));
  int64_t count = 0;
  if (entry) {
    ASSIGN_OR_RETURN(const Rows* const rows, RunOnItems(call, target, "SELECT count(*) FROM {} WHERE key = $1"));
    count = ParseInteger(rows->at(0, 0).value_or("0")).value_or(0);
  }
  call.reply.Integer(count);
  return OkStatus();
}

StatusOr<int64_t> RemoveMembers(Call& call, const Target& target, std::span<const std::string_view> members) {
  const std::string array = members.size() == 1 ? "" : ArrayOfValues(target, members);
  const Parameter parameters[] = {{members.size() == 1 ? members[0] : std::string_view(array), true}};
  const std::string many =
      "DELETE FROM {} WHERE key = $1 AND position = 0 AND member = ANY ($2::" + target.table->value_type + "[])";
  ASSIGN_OR_RETURN(const Rows* const rows,
                   RunOnItems(call, target,
                              members.size() == 1 ? "DELETE FROM {} WHERE key = $1 AND position = 0 AND member = $2"
                                                  : std::string_view(many),
                              parameters));
  return int64_t(rows->affected());
}

std::string ArrayOfValues(const Target& target, std::span<const std::string_view> values) {
  BinaryArray array(target.table->value_type == "text" ? sql::oid::kText : sql::oid::kBytea);
  for (const std::string_view value : values) array.Add(value);
  return std::string(array.Finish());
}

Status AnswerRemoved(Call& call, std::string_view type) {
  ASSIGN_OR_RETURN(const Target target, FindString(call, call.word(1)));
  int64_t removed = 0;
  RETURN_IF_ERROR(ChangeCollection(call, target, type, IfNone::kLeave, [&](Entry&) -> StatusOr<Left> {
    ASSIGN_OR_RETURN(removed, RemoveMembers(call, target, call.words.subspan(2)));
    return removed > 0 ? WhatIsLeft(call, target) : Left::kSomething;
  }));
  call.reply.Integer(removed);
  return OkStatus();
}

}  // namespace orrery::cache
