#include "orrery/sql/exec/error_values.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/value_access.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/shown_expression.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_io.h"
#include "sql/exec/dml/values_apart.h"

namespace orrery::sql {
namespace {

struct ErrorValues final : ErrorPayload {
  std::string DebugString() const override { return "values of " + table.name(); }

  Table table;                      // a copy: the error may outlive the transaction
  std::vector<uint32_t> columns;    // ids
  std::optional<RowOrigin> origin;  // of a row; none: they are a key
  std::vector<std::string> texts;   // of a row, by `columns`
  std::string hidden_detail;        // of a key
};

// PostgreSQL shows at most 64 bytes of each value, and only whole characters.
std::string ClippedValue(std::string text) {
  constexpr size_t kValueBytesMax = 64;
  if (text.size() <= kValueBytesMax) return text;
  size_t end = kValueBytesMax;
  while (end > 0 && (uint8_t(text[end]) & 0xC0) == 0x80) --end;
  text.resize(end);
  return text + "...";
}

// An updated row keeps old values in the columns that were not assigned. A statement may update one table in several
// WITH queries, so only the columns that all of them assign count.
bool IsWrittenBy(std::span<const RequiredPrivilege> statement, const ErrorValues& values, uint32_t column) {
  const Privileges writes = privilege::kUpdate | (values.origin == RowOrigin::kInserted ? privilege::kInsert : 0);
  bool is_written = false;
  for (const RequiredPrivilege& need : statement) {
    if (need.object != values.table.id() || (need.needed & writes) == 0 || need.columns.empty()) continue;
    if (std::ranges::count(need.columns, column) > 0) is_written = true;
    else if (values.origin == RowOrigin::kUpdated) return false;
  }
  return is_written;
}

std::string VisibleDetail(const Status& error, const ErrorValues& values, const Access& access, RoleId role,
                          std::span<const RequiredPrivilege> statement) {
  const Table& table = values.table;
  const auto may_read = [&](std::vector<uint32_t> columns) {
    return MaySeeValues(access, role, table, std::move(columns));
  };
  if (IsUnderRowSecurity(access, role, table.descriptor)) return values.hidden_detail;
  if (!values.origin) return may_read(values.columns) ? error.fields().detail : values.hidden_detail;
  if (may_read({})) return error.fields().detail;
  std::string names;
  std::string texts;
  for (size_t i = 0; i < values.columns.size(); ++i) {
    const uint32_t id = values.columns[i];
    if (!may_read({id}) && !IsWrittenBy(statement, values, id)) continue;
    const std::string separator = names.empty() ? "" : ", ";
    names += separator + table.columns()[size_t(table.OrdinalOfId(id))].name;
    texts += separator + values.texts[i];
  }
  return names.empty() ? "" : "Failing row contains (" + names + ") = (" + texts + ").";
}

}  // namespace

Status WithFailingRow(const Status& error, const Table& table, std::span<const Datum> row, RowOrigin origin,
                      const FormatContext& format) {
  auto values = std::make_shared<ErrorValues>();
  values->table = table;
  values->origin = origin;
  std::string all;
  for (size_t i = 0; i < table.columns().size(); ++i) {
    const ColumnDescriptor& column = table.columns()[i];
    if (column.hidden) continue;
    values->columns.push_back(column.id);
    std::string text = row[i].is_null() ? "null" : "...";
    if (!row[i].is_null() && !IsPlaceholder(row[i])) {
      ASSIGN_OR_RETURN(text, FormatBounded(column.type, row[i], format));
    }
    values->texts.push_back(ClippedValue(std::move(text)));
    all += (values->texts.size() > 1 ? ", " : "") + values->texts.back();
  }
  return error.WithDetail("Failing row contains (" + all + ").").WithPayload(std::move(values));
}

Status ShowingKey(const Status& error, const Table& table, std::vector<uint32_t> columns, std::string hidden_detail) {
  auto values = std::make_shared<ErrorValues>();
  values->table = table;
  values->columns = std::move(columns);
  values->hidden_detail = std::move(hidden_detail);
  return error.WithPayload(std::move(values));
}

bool ShowsValues(const Status& error) { return error.payload<ErrorValues>() != nullptr; }

Status WithoutHiddenValues(const Status& error, const Access& access, RoleId role,
                           std::span<const RequiredPrivilege> statement) {
  const auto* const values = error.payload<ErrorValues>();
  if (values == nullptr) return error;
  return error.WithDetail(VisibleDetail(error, *values, access, role, statement)).WithPayload(nullptr);
}

std::string ShowIndexExpression(const std::string& sql) {
  const std::string unmarked = WithObjectNames(sql, {.routine = [](Oid) { return std::string(); }});
  const std::string shown = ShowExpression(unmarked, Parentheses::kPretty);
  return IsBareCall(shown) ? shown : "(" + shown + ")";
}

}  // namespace orrery::sql
