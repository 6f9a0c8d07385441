#include "cache/values/hash_fields.h"

#include <map>

namespace orrery::cache {
namespace {

StatusOr<std::vector<Field>> Look(Call& call, const Target& target, std::span<const std::string_view> names) {
  const std::string array = names.size() == 1 ? "" : ArrayOfValues(target, names);
  const Parameter parameters[] = {{names.size() == 1 ? names[0] : std::string_view(array), true}};
  ASSIGN_OR_RETURN(const Rows* const rows,
                   RunOnItems(call, target, ReadingSql(target, "member, value", names.size()), parameters));
  std::map<std::string_view, std::string_view> there;
  for (size_t i = 0; i < rows->count(); ++i) there.emplace(rows->at(i, 0).value_or(""), rows->at(i, 1).value_or(""));
  std::vector<Field> fields;
  for (const std::string_view name : names) {
    const auto found = there.find(name);
    fields.push_back({std::string(name), {}});
    if (found != there.end()) fields.back().value = std::string(found->second);
  }
  return fields;
}

Status WriteField(Call& call, const Target& target, const Field& field) {
  const Parameter parameters[] = {{field.name, true}, {*field.value, true}};
  return RunOnItems(call, target,
                    "INSERT INTO {} (key, member, value) VALUES ($1, $2, $3) ON CONFLICT (key, position, member) DO "
                    "UPDATE SET value = excluded.value",
                    parameters)
      .status();
}

Status WriteFields(Call& call, const Target& target, std::span<const Field* const> fields) {
  if (fields.size() == 1) return WriteField(call, target, *fields[0]);
  std::vector<std::string_view> names;
  std::vector<std::string_view> values;
  for (const Field* const field : fields) {
    names.push_back(field->name);
    values.push_back(*field->value);
  }
  const std::string name_array = ArrayOfValues(target, names);
  const std::string value_array = ArrayOfValues(target, values);
  const Parameter parameters[] = {{name_array, true}, {value_array, true}};
  const std::string array = target.table->value_type + "[]";
  return RunOnItems(call, target,
                    "INSERT INTO {} (key, member, value) SELECT $1::text, m, v FROM unnest($2::" + array +
                        ", $3::" + array +
                        ") AS t (m, v) ON CONFLICT (key, position, member) DO UPDATE SET value = excluded.value",
                    parameters)
      .status();
}

}  // namespace

StatusOr<std::vector<Field>> ReadFieldsOf(Call& call, const Target& target) {
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kHashType));
  std::vector<Field> fields;
  if (!entry) return fields;
  ASSIGN_OR_RETURN(
      const Rows* const rows,
      RunOnItems(call, target, "SELECT member, value FROM {} WHERE key = $1 AND position = 0 ORDER BY member"));
  for (size_t i = 0; i < rows->count(); ++i)
    fields.push_back({std::string(rows->at(i, 0).value_or("")), std::string(rows->at(i, 1).value_or(""))});
  return fields;
}

StatusOr<std::vector<Field>> ReadFieldsOf(Call& call, const Target& target, std::span<const std::string_view> names) {
  ASSIGN_OR_RETURN(const auto entry, ReadCollection(call, target, kHashType));
  if (entry) return Look(call, target, names);
  std::vector<Field> fields;
  for (const std::string_view name : names) fields.push_back({std::string(name), {}});
  return fields;
}

Status ChangeFieldsOf(Call& call, const Target& target, std::span<const std::string_view> names, IfNone if_none,
                      const FieldsChange& change) {
  return ChangeCollection(call, target, kHashType, if_none, [&](Entry&) -> StatusOr<Left> {
    ASSIGN_OR_RETURN(const std::vector<Field> before, Look(call, target, names));
    std::vector<Field> fields = before;
    ASSIGN_OR_RETURN(const bool writes, change(fields));
    std::vector<const Field*> written;
    std::vector<std::string_view> removed;
    for (size_t i = 0; writes && i < fields.size(); ++i) {
      if (fields[i].value == before[i].value) continue;
      if (fields[i].value) written.push_back(&fields[i]);
      else removed.push_back(fields[i].name);
    }
    if (!written.empty()) RETURN_IF_ERROR(WriteFields(call, target, written));
    if (removed.empty()) return Left::kSomething;
    RETURN_IF_ERROR(RemoveMembers(call, target, removed).status());
    return WhatIsLeft(call, target);
  });
}

}  // namespace orrery::cache
