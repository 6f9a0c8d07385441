#include "cli/table_file/load.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/table_file/names.h"
#include "orrery/base/quoting.h"
#include "replication/libpq/late_libpq.h"

namespace orrery::cli {

namespace {

std::string QuotedPart(std::string part) {
  if (part.size() >= 2 && part.front() == '"' && part.back() == '"') {
    std::string name;
    for (size_t i = 1; i + 1 < part.size(); ++i) {
      name += part[i];
      if (part[i] == '"' && part[i + 1] == '"') ++i;
    }
    return QuotedName(name);
  }
  for (char& c : part)
    if (c >= 'A' && c <= 'Z') c = char(c - 'A' + 'a');
  return QuotedName(part);
}

// The server's message, with its detail and hint.
Status Refusal(const PGresult* result, const PGconn* connection) {
  const auto field = [&](int code) {
    const char* text = result == nullptr ? nullptr : PQresultErrorField(result, code);
    return std::string(text == nullptr ? "" : text);
  };
  std::string message = field(PG_DIAG_MESSAGE_PRIMARY);
  if (message.empty()) message = PQerrorMessage(connection);
  while (!message.empty() && message.back() == '\n') message.pop_back();
  if (!field(PG_DIAG_MESSAGE_DETAIL).empty()) message += " (" + field(PG_DIAG_MESSAGE_DETAIL) + ")";
  const Status status = InvalidArgumentError(message);
  return field(PG_DIAG_MESSAGE_HINT).empty() ? status : status.WithHint(field(PG_DIAG_MESSAGE_HINT));
}

StatusOr<PqResult> Run(PGconn* connection, const std::string& sql, const std::vector<std::string>& parameters = {}) {
  std::vector<const char*> values;
  for (const std::string& parameter : parameters) values.push_back(parameter.c_str());
  PqResult result(
      PQexecParams(connection, sql.c_str(), int(values.size()), nullptr, values.data(), nullptr, nullptr, 0));
  const ExecStatusType status = PQresultStatus(result.get());
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK || status == PGRES_COPY_IN) return result;
  return Refusal(result.get(), connection);
}

// How values of a type that the table has are to be written.
ColumnType TypeOf(const std::string& type) {
  static const std::map<std::string, ColumnType, std::less<>> kTypes = {
      {"smallint", ColumnType::kBigint},
      {"integer", ColumnType::kBigint},
      {"bigint", ColumnType::kBigint},
      {"numeric", ColumnType::kNumeric},
      {"money", ColumnType::kMoney},
      {"real", ColumnType::kReal},
      {"double precision", ColumnType::kDouble},
      {"boolean", ColumnType::kBoolean},
      {"date", ColumnType::kDate},
      {"time without time zone", ColumnType::kTime},
      {"timestamp without time zone", ColumnType::kTimestamp},
      {"timestamp with time zone", ColumnType::kTimestampWithZone},
      {"jsonb", ColumnType::kJson},
      {"json", ColumnType::kJson},
      {"interval", ColumnType::kInterval}};
  const auto found = kTypes.find(type);
  return found == kTypes.end() ? ColumnType::kText : found->second;
}

struct TableColumn {
  std::string name;
  std::string type;  // of a domain: its base type
  int modifier = -1;
  std::string key;  // NameKey(name)
};

// None if there is no table of that name.
StatusOr<std::vector<TableColumn>> ColumnsOf(PGconn* connection, const std::string& table) {
  ASSIGN_OR_RETURN(const PqResult found,
                   Run(connection,
                       // The search path finds the table, but must not supply another role's operators.
                       "SELECT a.attname, pg_catalog.format_type(a.atttypid, NULL), a.atttypmod, t.typbasetype, "
                       "t.typtypmod FROM pg_catalog.pg_attribute a "
                       "JOIN pg_catalog.pg_type t ON t.oid OPERATOR(pg_catalog.=) a.atttypid "
                       "WHERE a.attrelid OPERATOR(pg_catalog.=) pg_catalog.to_regclass($1) "
                       "AND a.attnum OPERATOR(pg_catalog.>) 0 AND NOT a.attisdropped ORDER BY a.attnum",
                       {table}));
  std::vector<TableColumn> columns;
  for (int i = 0; i < PQntuples(found.get()); ++i) {
    const auto value = [&](int index) { return PQgetvalue(found.get(), i, index); };
    TableColumn column{value(0), value(1), std::atoi(value(2)), NameKey(value(0))};
    std::string base = value(3);
    for (int modifier = std::atoi(value(4)); base != "0";) {
      ASSIGN_OR_RETURN(const PqResult type, Run(connection,
                                                "SELECT pg_catalog.format_type(oid, NULL), typbasetype, typtypmod "
                                                "FROM pg_catalog.pg_type WHERE oid OPERATOR(pg_catalog.=) $1",
                                                {base}));
      if (PQntuples(type.get()) == 0) break;
      column.type = PQgetvalue(type.get(), 0, 0);
      column.modifier = modifier;
      base = PQgetvalue(type.get(), 0, 1);
      modifier = std::atoi(PQgetvalue(type.get(), 0, 2));
    }
    columns.push_back(std::move(column));
  }
  return columns;
}

std::optional<int> ScaleOf(ColumnType type, int modifier) {
  if (type == ColumnType::kMoney) return 2;
  if (modifier < 0) return std::nullopt;
  if (HoldsMoments(type)) return modifier;
  if (type != ColumnType::kNumeric) return std::nullopt;
  return (((modifier - 4) & 0x7ff) ^ 0x400) - 0x400;  // after a header of 4, the low 11 bits, signed
}

// The index of the table's column for a column of the file, or table.size() if there is none or more than one.
size_t FindByHeading(const std::vector<TableColumn>& table, const std::vector<FileColumn>& file,
                     const FileColumn& column) {
  const auto find = [&](const std::string& name) {
    return size_t(std::ranges::find(table, name, &TableColumn::name) - table.begin());
  };
  const bool is_repeated = &*std::ranges::find(file, column.heading, &FileColumn::heading) != &column;
  const std::string name = NameFor(column.heading);
  // A shortened name does not show which of several long headings it stands for, unless the file has all of them.
  for (size_t number = 2; NumberedName(name, 1) != name && find(NumberedName(name, number)) < table.size(); ++number)
    if (std::ranges::count(file, NumberedName(name, number), &FileColumn::name) == 0) return table.size();
  if (!is_repeated && find(column.heading) < table.size()) return find(column.heading);
  for (const std::string& candidate : {column.name, column.heading, NumberedName(column.heading, 1)}) {
    if (find(candidate) < table.size()) return find(candidate);
    const std::string key = NameKey(candidate);
    const auto matches = std::ranges::count(table, key, &TableColumn::key);
    if (matches == 1) return size_t(std::ranges::find(table, key, &TableColumn::key) - table.begin());
    if (matches > 1) break;
  }
  return table.size();
}

// Gives the columns of the file the names and types of the table's.
Status MatchTable(const std::vector<TableColumn>& table, FileTable& file) {
  // Without names, columns are matched by position; the margin of a sheet counts only if the table has room for it.
  const size_t margin = file.columns.back().field < table.size() ? 0 : file.columns.front().field;
  std::vector<bool> is_used(table.size(), false);
  const std::vector<FileColumn> original = file.columns;
  for (size_t i = 0; i < original.size(); ++i) {
    FileColumn& column = file.columns[i];
    const size_t match = file.has_names ? FindByHeading(table, original, original[i]) : column.field - margin;
    if (match >= table.size() || is_used[match]) {
      std::string all;
      for (const TableColumn& c : table) all += (all.empty() ? "" : ", ") + c.name;
      return InvalidArgumentError("the table has no column for \"" + column.heading + "\" of the file; it has " + all);
    }
    is_used[match] = true;
    column.name = table[match].name;
    column.type = TypeOf(table[match].type);
    column.scale = ScaleOf(column.type, table[match].modifier);
    column.is_declared = true;
  }
  return OkStatus();
}

// In COPY's text format.
void AppendValue(const std::optional<std::string>& value, std::string& out) {
  if (!value) {
    out += "\\N";
    return;
  }
  for (const char c : *value) {
    switch (c) {
      case '\\': out += "\\\\"; break;
      case '\t': out += "\\t"; break;
      case '\n': out += "\\n"; break;
      case '\r': out += "\\r"; break;
      default: out.push_back(c);
    }
  }
}

// The line of the file that the server means by "COPY t, line 17".
StatusOr<uint64_t> LineOfRow(const OpenReader& open, const FileTable& file, const ReadingRules& rules,
                             const std::string& context) {
  constexpr std::string_view kWord = ", line ";
  const size_t at = context.find(kWord);
  if (!context.starts_with("COPY ") || at == std::string::npos) return Status(NotFoundError("no line"));
  uint64_t row = std::strtoull(context.c_str() + at + kWord.size(), nullptr, 10);
  ASSIGN_OR_RETURN(const std::unique_ptr<RecordReader> reader, open());
  Record record;
  while (row > 0) {
    ASSIGN_OR_RETURN(const bool more, reader->Next(record));
    if (!more) return Status(NotFoundError("no line"));
    if (IsRow(file, record, rules)) --row;
  }
  return record.line;
}

Status SendRows(PGconn* connection, RecordReader& reader, const ReadingRules& rules, const FileTable& file,
                const std::function<void(double)>& progress) {
  constexpr size_t kPieceBytes = 1 << 16;
  std::string out;
  Record record;
  const auto send = [&] {
    const bool taken = PQputCopyData(connection, out.data(), int(out.size())) == 1;
    out.clear();
    progress(reader.Progress());
    return taken;
  };
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    if (!more) break;
    if (!IsRow(file, record, rules)) continue;
    for (const FileColumn& column : file.columns) {
      if (&column != &file.columns.front()) out.push_back('\t');
      const StatusOr<SqlValue> value = ValueOf(record.At(column.field), column, rules);
      if (!value.ok()) return value.status().Annotate(rules.Place(record.line, column.heading));
      AppendValue(*value, out);
    }
    out.push_back('\n');
    if (out.size() >= kPieceBytes && !send()) return OkStatus();  // the server's answer says why
  }
  send();  // the server reports a failure
  return OkStatus();
}

StatusOr<uint64_t> CopyRows(PGconn* connection, const std::string& table, const OpenReader& open,
                            const ReadingRules& rules, const FileTable& file,
                            const std::function<void(double)>& progress) {
  std::string names;
  for (const FileColumn& column : file.columns) names += (names.empty() ? "" : ", ") + QuotedName(column.name);
  ASSIGN_OR_RETURN(const std::unique_ptr<RecordReader> reader, open());
  RETURN_IF_ERROR(Run(connection, "COPY " + table + " (" + names + ") FROM STDIN").status());
  const Status sent = SendRows(connection, *reader, rules, file, progress);
  PQputCopyEnd(connection, sent.ok() ? nullptr : "the file cannot be read to its end");
  RETURN_IF_ERROR(sent);
  const PqResult result(PQgetResult(connection));
  if (PQresultStatus(result.get()) == PGRES_COMMAND_OK) return std::strtoull(PQcmdTuples(result.get()), nullptr, 10);
  const Status refusal = Refusal(result.get(), connection);
  const char* const context = PQresultErrorField(result.get(), PG_DIAG_CONTEXT);
  const StatusOr<uint64_t> line = LineOfRow(open, file, rules, context == nullptr ? "" : context);
  return line.ok() ? refusal.Annotate(rules.Place(*line)) : refusal;
}

}  // namespace

std::string QuotedParts(std::string_view table) {
  std::string out;
  std::string part;
  bool is_quoted = false;
  for (const char c : table) {
    if (c == '"') is_quoted = !is_quoted;
    if (c != '.' || is_quoted) {
      part.push_back(c);
      continue;
    }
    out += QuotedPart(part) + ".";
    part.clear();
  }
  return out + QuotedPart(part);
}

std::string CreateTableSql(const std::string& table, const FileTable& file) {
  std::string columns;
  for (const FileColumn& column : file.columns)
    columns += (columns.empty() ? "" : ", ") + QuotedName(column.name) + " " + std::string(SqlName(column.type));
  return "CREATE TABLE " + table + " (" + columns + ")";
}

StatusOr<LoadResult> Load(const LoadTarget& target, const OpenReader& open, const ReadingRules& rules, FileTable& file,
                          const std::function<void(double)>& progress) {
  const PqConnection connection(PQconnectdb(target.url.c_str()));
  if (PQstatus(connection.get()) != CONNECTION_OK) {
    return Refusal(nullptr, connection.get())
        .WithHint("--url takes a connection URI: postgresql://user@host:port/database.");
  }
  PQsetNoticeProcessor(
      connection.get(), [](void*, const char*) {}, nullptr);
  LoadResult result;
  const std::string table = QuotedParts(target.table);
  RETURN_IF_ERROR(Run(connection.get(), "BEGIN").status());
  ASSIGN_OR_RETURN(const std::vector<TableColumn> existing, ColumnsOf(connection.get(), table));
  result.made_table = existing.empty();
  if (!result.made_table) RETURN_IF_ERROR(MatchTable(existing, file));
  RETURN_IF_ERROR(SettleColumns(file, rules));
  if (result.made_table) RETURN_IF_ERROR(Run(connection.get(), CreateTableSql(table, file)).status());
  ASSIGN_OR_RETURN(result.rows, CopyRows(connection.get(), table, open, rules, file, progress));
  RETURN_IF_ERROR(Run(connection.get(), "COMMIT").status());
  return result;
}

}  // namespace orrery::cli
