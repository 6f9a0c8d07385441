// Hashes: rows, of which a column is a field, and one that is NULL is not there; and those of a namespace.
#include <algorithm>
#include <cmath>

#include "cache/commands/command_functions.h"
#include "cache/pattern.h"
#include "cache/point_reads.h"
#include "cache/protocol/float_text.h"
#include "cache/values/element_scan.h"
#include "cache/values/hash_fields.h"
#include "cache/values/random_elements.h"
#include "cache/values/strings.h"
#include "orrery/base/quoting.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/numeric.h"

namespace orrery::cache {
namespace {

// The key's row, or its hash if it is of a namespace.
StatusOr<Target> FindHash(Call& call) { return call.connection.Find(call.context, call.word(1)); }

// The fields that are there.
StatusOr<std::vector<Field>> ReadHash(Call& call, const Target& target) {
  std::vector<Field> fields;
  if (target.is_string()) {
    ASSIGN_OR_RETURN(fields, ReadFieldsOf(call, target));
    call.connection.CountLookup(!fields.empty());
    return fields;
  }
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRow(call, target, RowForm::kHash));
  call.connection.CountLookup(rows->count() > 0);
  for (size_t i = 0; rows->count() > 0 && i < rows->width(); ++i) {
    if (const auto value = rows->at(0, i)) fields.push_back({rows->name(i), std::string(*value)});
  }
  return fields;
}

bool HasColumn(const TableShape& table, std::string_view name) {
  return std::find(table.columns.begin(), table.columns.end(), name) != table.columns.end();
}

// Only the columns that are asked for: a role may have rights on some alone. One that does not exist is NULL.
StatusOr<const Rows*> ReadFields(Call& call, const Target& target, std::span<const std::string_view> fields,
                                 std::string_view lock = "") {
  std::string columns;
  for (const std::string_view field : fields) {
    columns += columns.empty() ? "" : ", ";
    columns += HasColumn(*target.table, field) ? sql::QuoteIdentifier(field) : "NULL";
  }
  const std::string text = "SELECT " + columns + " FROM " + target.table->from + " AS t WHERE " + target.table->where;
  if (lock.empty()) return target.link->ReadRow(call.context, text, target.Key());
  return target.link->Run(call.context, text + std::string(lock), target.Key());
}

StatusOr<std::optional<std::string>> ReadField(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  if (target.is_string()) {
    ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadFieldsOf(call, target, call.words.subspan(2, 1)));
    call.connection.CountLookup(fields[0].value.has_value());
    return fields[0].value;
  }
  ASSIGN_OR_RETURN(const Rows* const rows, ReadFields(call, target, call.words.subspan(2, 1)));
  call.connection.CountLookup(rows->count() > 0);
  const auto value = rows->count() > 0 ? rows->at(0, 0) : std::nullopt;
  return value ? std::optional(std::string(*value)) : std::nullopt;
}

enum class Part : uint8_t { kNames, kValues };

Status ListHash(Call& call, Part part) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadHash(call, target));
  call.reply.Array(fields.size());
  for (const Field& field : fields) call.reply.Bulk(part == Part::kNames ? field.name : *field.value);
  return OkStatus();
}

// ---- writing -----------------------------------------------------------------------------------------------

// A key column may be named with the value that it has.
StatusOr<bool> IsOfKey(const Target& target, const Field& field) {
  const auto& key = target.table->key;
  const auto found = std::find(key.begin(), key.end(), field.name);
  if (found == key.end()) return false;
  if (field.value && *field.value == target.parts[size_t(found - key.begin())]) return true;
  return Refusal("ERR field '" + field.name + "' is part of the key");
}

Status UpdateRow(Call& call, const Target& target, std::span<const Field> fields) {
  std::vector<Parameter> parameters = target.Key();
  std::string set;
  for (const Field& field : fields) {
    ASSIGN_OR_RETURN(const bool is_of_key, IsOfKey(target, field));
    if (is_of_key) continue;
    parameters.push_back({field.value});
    set += (set.empty() ? "" : ", ") + sql::QuoteIdentifier(field.name) + " = $" + std::to_string(parameters.size());
  }
  if (set.empty()) return OkStatus();
  const std::string text = "UPDATE " + target.table->from + " AS t SET " + set + " WHERE " + target.table->where;
  return target.link->Run(call.context, text, parameters).status();
}

Status InsertRow(Call& call, const Target& target, std::span<const Field> fields) {
  std::vector<Parameter> parameters = target.Key();
  std::vector<std::string> columns = target.table->key;
  for (const Field& field : fields) {
    ASSIGN_OR_RETURN(const bool is_of_key, IsOfKey(target, field));
    if (is_of_key) continue;
    parameters.push_back({field.value});
    columns.push_back(field.name);
  }
  std::string values;
  for (size_t i = 1; i <= parameters.size(); ++i) values += (i == 1 ? "$" : ", $") + std::to_string(i);
  const TableShape& table = *target.table;
  if (!table.expiry.empty()) {  // one that has ended makes room
    const std::string removal = "DELETE FROM " + table.from + " WHERE " + table.where_ended;
    RETURN_IF_ERROR(target.link->Run(call.context, removal, target.Key()).status());
  }
  const std::string text = "INSERT INTO " + table.from + " (" + QuotedList(columns) + ") VALUES (" + values + ")";
  return target.link->Run(call.context, text, parameters).status();
}

Status ChangeHash(Call& call, std::span<const std::string_view> names, const FieldsChange& change,
                  IfNone if_none = IfNone::kCreate) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  if (target.is_string()) return ChangeFieldsOf(call, target, names, if_none, change);
  for (const std::string_view name : names) {
    if (!HasColumn(*target.table, name))
      return Refusal("ERR column \"" + std::string(name) + "\" of \"" + target.table->name + "\" does not exist");
  }
  return call.connection.InTransaction(call.context, *target.link, SqlLink::Mode::kWrite, [&]() -> Status {
    ASSIGN_OR_RETURN(const Rows* const rows, ReadFields(call, target, names, " FOR UPDATE"));
    const bool is_there = rows->count() > 0;
    std::vector<Field> fields;
    for (size_t i = 0; i < names.size(); ++i) {
      const auto value = is_there ? rows->at(0, i) : std::nullopt;
      fields.push_back({std::string(names[i]), value ? std::optional(std::string(*value)) : std::nullopt});
    }
    ASSIGN_OR_RETURN(const bool writes, change(fields));
    if (!writes) return OkStatus();
    return is_there ? UpdateRow(call, target, fields) : InsertRow(call, target, fields);
  });
}

// The columns that anybody may write.
std::vector<std::string> WrittenColumns(const sql::Table& table) {
  std::vector<std::string> columns;
  for (const sql::ColumnDescriptor& column : table.columns()) {
    if (!column.hidden && column.generated != sql::Generated::kStored) columns.push_back(column.name);
  }
  return columns;
}

// The key's own columns are what the key says, whatever the value has.
std::string SetRowText(const TableShape& table) {
  const std::vector<std::string> columns = WrittenColumns(*table.table);
  std::string key;
  for (size_t i = 0; i < table.key.size(); ++i) {
    key += (key.empty() ? "" : ", ") + EscapeStringConstant(table.key[i]) + ", $" + std::to_string(i + 1) + "::text";
  }
  std::string changes;
  for (const std::string& column : columns) {
    if (std::ranges::find(table.key, column) != table.key.end()) continue;
    const std::string name = sql::QuoteIdentifier(column);
    changes += (changes.empty() ? "DO UPDATE SET " : ", ") + name + " = excluded." + name;
  }
  const std::string names = QuotedList(columns);
  return "INSERT INTO " + table.from + " (" + names + ") SELECT " + names +
         " FROM jsonb_populate_record(NULL::" + table.from + ", $" + std::to_string(table.key.size() + 1) +
         "::text::jsonb || jsonb_build_object(" + key + ")) ON CONFLICT (" + QuotedList(table.key) + ") " +
         (changes.empty() ? "DO NOTHING" : changes);
}

// Pairs of fields and values from the third word on; the last value of a field counts. How many were not there before.
StatusOr<int64_t> SetFields(Call& call) {
  std::vector<std::string_view> names;
  std::vector<std::string_view> values;
  for (size_t i = 2; i + 1 < call.words.size(); i += 2) {
    const auto known = std::find(names.begin(), names.end(), call.word(i));
    if (known != names.end()) {
      values[size_t(known - names.begin())] = call.word(i + 1);
      continue;
    }
    names.push_back(call.word(i));
    values.push_back(call.word(i + 1));
  }
  int64_t added = 0;
  RETURN_IF_ERROR(ChangeHash(call, names, [&](std::span<Field> fields) -> StatusOr<bool> {
    added = 0;
    for (size_t i = 0; i < fields.size(); ++i) {
      added += !fields[i].value;
      fields[i].value = std::string(values[i]);
    }
    return true;
  }));
  return added;
}

// In a namespace, as Redis adds.
Status AddFloat(Call& call, const Target& target) {
  const auto increment = ParseFloat(call.word(3));
  if (!increment) return NotAFloat();
  if (!std::isfinite(*increment)) return Refusal("ERR value is NaN or Infinity");
  std::string sum;
  const auto change = [&](std::span<Field> fields) -> StatusOr<bool> {
    const auto before = fields[0].value ? ParseFloat(*fields[0].value) : 0;
    if (!before) return Refusal("ERR hash value is not a float");
    if (!std::isfinite(*before + *increment)) return Refusal("ERR increment would produce NaN or Infinity");
    sum = FloatText(*before + *increment);
    fields[0].value = sum;
    return true;
  };
  RETURN_IF_ERROR(ChangeFieldsOf(call, target, call.words.subspan(2, 1), IfNone::kCreate, change));
  call.reply.Bulk(sum);
  return OkStatus();
}

}  // namespace

Status HGet(Call& call) {
  ASSIGN_OR_RETURN(const auto value, ReadField(call));
  if (value) call.reply.Bulk(*value);
  else call.reply.Null();
  return OkStatus();
}

Status HMGet(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  const auto names = call.words.subspan(2);
  if (target.is_string()) {
    ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadFieldsOf(call, target, names));
    call.reply.Array(fields.size());
    for (const Field& field : fields) call.reply.BulkOrNull(field.value);
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Rows* const rows, ReadFields(call, target, names));
  const bool is_there = rows->count() > 0;
  call.connection.CountLookup(is_there);
  call.reply.Array(names.size());
  for (size_t i = 0; i < names.size(); ++i) call.reply.BulkOrNull(is_there ? rows->at(0, i) : std::nullopt);
  return OkStatus();
}

Status HGetAll(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  if (target.is_string()) {
    ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadHash(call, target));
    call.reply.Map(fields.size());
    for (const Field& field : fields) {
      call.reply.Bulk(field.name);
      call.reply.Bulk(*field.value);
    }
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Rows* const rows, ReadRow(call, target, RowForm::kHash));
  call.connection.CountLookup(
      AnswerRow(call.connection, call.reply, target, RowForm::kHash, *rows, rows->count() > 0 ? 0 : -1));
  return OkStatus();
}

Status HRandField(Call& call) {
  ASSIGN_OR_RETURN(const RandomChoice choice, ReadRandomChoice(call, "withvalues"));
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadHash(call, target));
  AnswerRandomElements(call, choice, fields.size(), [&](size_t i) {
    call.reply.Bulk(fields[i].name);
    if (choice.shows_values) call.reply.BulkOrNull(fields[i].value);
  });
  return OkStatus();
}

Status HKeys(Call& call) { return ListHash(call, Part::kNames); }
Status HVals(Call& call) { return ListHash(call, Part::kValues); }

Status HLen(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  if (target.is_string()) return AnswerCount(call, kHashType);
  ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadHash(call, target));
  call.reply.Integer(int64_t(fields.size()));
  return OkStatus();
}

Status HExists(Call& call) {
  ASSIGN_OR_RETURN(const auto value, ReadField(call));
  call.reply.Integer(value.has_value());
  return OkStatus();
}

Status HStrlen(Call& call) {
  ASSIGN_OR_RETURN(const auto value, ReadField(call));
  call.reply.Integer(int64_t(value.value_or("").size()));
  return OkStatus();
}

// A row is short: all of it comes at once, as Redis does with short hashes.
Status HScan(Call& call) {
  if (!ParseCursor(call.word(2))) return Refusal("ERR invalid cursor");
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  if (target.is_string()) return ScanElements(call, target, kHashType);
  ASSIGN_OR_RETURN(const std::vector<Field> fields, ReadHash(call, target));
  std::string_view pattern = "*";
  // Where there is no hash, Redis does not look at the rest.
  for (size_t i = 3; !fields.empty() && i < call.words.size(); i += 2) {
    if (i + 1 == call.words.size()) return SyntaxError();
    if (call.Is(i, "match")) pattern = call.word(i + 1);
    else if (!call.Is(i, "count")) return SyntaxError();
    else if (const auto count = ParseInteger(call.word(i + 1)); !count) return NotAnInteger();
    else if (*count < 1) return SyntaxError();
  }
  call.reply.Array(2);
  call.reply.Bulk("0");
  const size_t mark = call.reply.mark();
  size_t count = 0;
  for (const Field& field : fields) {
    if (!MatchesPattern(pattern, field.name)) continue;
    call.reply.Bulk(field.name);
    call.reply.Bulk(*field.value);
    count += 2;
  }
  call.reply.WrapArray(mark, count);
  return OkStatus();
}

Status SetRow(Call& call, const Target& target) {
  if (!target.table->is_primary) return Refusal("ERR a row is set by its primary key");
  std::vector<Parameter> parameters = target.Key();
  parameters.push_back({call.word(2)});
  RETURN_IF_ERROR(target.link->Run(call.context, SetRowText(*target.table), parameters).status());
  call.reply.Ok();
  return OkStatus();
}

Status HSet(Call& call) {
  if (call.words.size() % 2 != 0) return Refusal("ERR wrong number of arguments for 'hset' command");
  ASSIGN_OR_RETURN(const int64_t added, SetFields(call));
  call.reply.Integer(added);
  return OkStatus();
}

Status HMSet(Call& call) {
  if (call.words.size() % 2 != 0) return Refusal("ERR wrong number of arguments for 'hmset' command");
  RETURN_IF_ERROR(SetFields(call).status());
  call.reply.Ok();
  return OkStatus();
}

Status HSetNx(Call& call) {
  bool is_set = false;
  RETURN_IF_ERROR(ChangeHash(call, call.words.subspan(2, 1), [&](std::span<Field> fields) -> StatusOr<bool> {
    is_set = !fields[0].value;
    if (is_set) fields[0].value = std::string(call.word(3));
    return is_set;
  }));
  call.reply.Integer(is_set);
  return OkStatus();
}

Status HDel(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  std::vector<std::string_view> names(call.words.begin() + 2, call.words.end());
  std::sort(names.begin(), names.end());
  names.erase(std::unique(names.begin(), names.end()), names.end());
  std::erase_if(names, [&](std::string_view name) { return !target.is_string() && !HasColumn(*target.table, name); });
  int64_t removed = 0;
  if (names.empty()) {
    call.reply.Integer(removed);
    return OkStatus();
  }
  const auto change = [&](std::span<Field> fields) -> StatusOr<bool> {
    removed = 0;
    for (Field& field : fields) removed += std::exchange(field.value, std::nullopt).has_value();
    return removed > 0;
  };
  RETURN_IF_ERROR(ChangeHash(call, names, change, IfNone::kLeave));
  call.reply.Integer(removed);
  return OkStatus();
}

// Of a row exactly, as the columns for such values are. The answer is what the column has made of it.
Status HIncrByFloat(Call& call) {
  ASSIGN_OR_RETURN(const Target target, FindHash(call));
  if (target.is_string()) return AddFloat(call, target);
  const auto increment = sql::Numeric::Parse(call.word(3));
  if (!increment.ok() || increment->is_special()) return NotAFloat();
  std::optional<std::string> sum;
  RETURN_IF_ERROR(call.connection.InTransaction(call.context, *target.link, SqlLink::Mode::kWrite, [&]() -> Status {
    RETURN_IF_ERROR(ChangeHash(call, call.words.subspan(2, 1), [&](std::span<Field> fields) -> StatusOr<bool> {
      const auto before = sql::Numeric::Parse(fields[0].value.value_or("0"));
      if (!before.ok() || before->is_special()) return Refusal("ERR hash value is not a float");
      ASSIGN_OR_RETURN(const sql::Numeric after, sql::Numeric::Add(*before, *increment));
      fields[0].value = after.TrimScale().ToString();
      return true;
    }));
    ASSIGN_OR_RETURN(sum, ReadField(call));
    return OkStatus();
  }));
  call.reply.Bulk(sum.value_or(""));
  return OkStatus();
}

Status HIncrBy(Call& call) {
  const auto increment = ParseInteger(call.word(3));
  if (!increment) return NotAnInteger();
  int64_t sum = 0;
  RETURN_IF_ERROR(ChangeHash(call, call.words.subspan(2, 1), [&](std::span<Field> fields) -> StatusOr<bool> {
    const auto before = fields[0].value ? ParseInteger(*fields[0].value) : 0;
    if (!before) return Refusal("ERR hash value is not an integer");
    if (__builtin_add_overflow(*before, *increment, &sum)) return Refusal("ERR increment or decrement would overflow");
    fields[0].value = std::to_string(sum);
    return true;
  }));
  call.reply.Integer(sum);
  return OkStatus();
}

}  // namespace orrery::cache
