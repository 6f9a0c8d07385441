#include "sql/session/routines/builtin_triggers.h"

#include <algorithm>

#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/text_search.h"
#include "sql/session/routines/trigger_call.h"

namespace orrery::sql {
namespace {

bool TriggerChangesRow(const TriggerCall& call) {
  std::vector<RowField> before, after;
  for (size_t i = 0; i < call.after.size(); ++i) {
    before.push_back({call.table->columns()[i].type, call.before[i]});
    after.push_back({call.table->columns()[i].type, call.after[i]});
  }
  return PackFields(before).as_bytes() != PackFields(after).as_bytes();
}

StatusOr<Datum*> TriggerColumn(TriggerCall& call, const std::string& name, Oid type) {
  const auto& columns = call.table->columns();
  const auto column = std::ranges::find(columns, name, &ColumnDescriptor::name);
  if (column == columns.end()) return Status(Code::kNotFound, "42703", "column \"" + name + "\" does not exist");
  const Oid actual = BaseTypeOf(column->type);
  if (actual != type && !(type == oid::kText && actual == oid::kVarchar))
    return Status(Code::kInvalidArgument, "42804",
                  "column \"" + name + "\" is not of " + std::string(FindType(type)->name) + " type");
  return &call.after[size_t(column - columns.begin())];
}

StatusOr<Oid> TriggerConfiguration(TriggerCall& call, const std::string& name, const SessionInfo* session) {
  if (call.trigger->function == kTsVectorUpdate) {
    if (name.find('.') != std::string::npos) return FindSearchObject(kRegconfig, name, session);
    return Status(Code::kInvalidArgument, "22023",
                  "text search configuration name \"" + name + "\" must be schema-qualified");
  }
  ASSIGN_OR_RETURN(const Datum* const value, TriggerColumn(call, name, kRegconfig));
  if (value->is_null())
    return Status(Code::kInvalidArgument, "22004", "configuration column \"" + name + "\" must not be null");
  return Oid(value->as_int());
}

Status UpdateTsVector(TriggerCall& call, const SessionInfo* session) {
  const std::vector<std::string>& names = call.trigger->arguments;
  if (names.size() < 3)
    return {Code::kInvalidArgument, "22023",
            "tsvector_update_trigger takes a column, a configuration and text columns"};
  ASSIGN_OR_RETURN(Datum* const target, TriggerColumn(call, names[0], kTsVector));
  ASSIGN_OR_RETURN(const Oid configuration, TriggerConfiguration(call, names[1], session));
  std::vector<std::string_view> texts;
  for (size_t i = 2; i < names.size(); ++i) {
    ASSIGN_OR_RETURN(const Datum* const text, TriggerColumn(call, names[i], oid::kText));
    if (!text->is_null()) texts.push_back(text->as_bytes());
  }
  ASSIGN_OR_RETURN(*target, ToTsVector(configuration, texts, session));
  return OkStatus();
}

}  // namespace

StatusOr<bool> FireBuiltinTrigger(TriggerCall& call, const SessionInfo* session) {
  const TriggerDescriptor& trigger = *call.trigger;
  const bool suppresses = trigger.function == kSuppressRedundantUpdates;
  const bool has_event = call.event == TriggerEvent::kUpdate || (call.event == TriggerEvent::kInsert && !suppresses);
  if (!has_event || trigger.timing != TriggerTiming::kBefore || !trigger.for_each_row) {
    return Status(Code::kFailedPrecondition, "39P01",
                  std::string(BuiltinTriggerName(trigger.function)) + ": must be called before " +
                      (suppresses ? "" : "insert or ") + "update, for each row");
  }
  if (suppresses) return TriggerChangesRow(call);
  RETURN_IF_ERROR(UpdateTsVector(call, session));
  return true;
}

}  // namespace orrery::sql
