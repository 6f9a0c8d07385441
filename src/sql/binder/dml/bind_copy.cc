// COPY: its options, as PostgreSQL checks them, and the INSERT or query it runs.
#include <algorithm>

#include "absl/strings/ascii.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/encoding.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

namespace {

Status Invalid(std::string_view message) { return {Code::kInvalidArgument, "22023", message}; }
Status Unavailable(std::string_view message) { return {Code::kInvalidArgument, "0A000", message}; }
Status Syntax(std::string_view message) { return {Code::kInvalidArgument, "42601", message}; }

// The options as they were written: which were is half of what has to be checked.
class CopyOptionReader {
 public:
  CopyOptionReader(const ParsedCopy& copy, const Table* table, std::span<const std::string> columns)
      : copy_(copy), table_(table), columns_(columns) {}

  StatusOr<CopyOptions> Read() {
    for (const ParsedOption& option : copy_.options) {
      position_ = option.position;
      RETURN_IF_ERROR(Take(option));
    }
    position_ = -1;
    RETURN_IF_ERROR(CheckFormat());
    RETURN_IF_ERROR(CheckDelimiter());
    RETURN_IF_ERROR(CheckQuotes());
    RETURN_IF_ERROR(CheckForced());
    RETURN_IF_ERROR(CheckNull());
    RETURN_IF_ERROR(CheckDefault());
    out_.force_quote_all = force_quote_ == "*";
    RETURN_IF_ERROR(PositionsOf("FORCE_QUOTE", force_quote_, out_.force_quote));
    RETURN_IF_ERROR(PositionsOf("FORCE_NOT_NULL", force_not_null_, out_.force_not_null));
    RETURN_IF_ERROR(PositionsOf("FORCE_NULL", force_null_, out_.force_null));
    return std::move(out_);
  }

  // Of the option that Read found wrong by itself; else -1.
  int position() const { return position_; }

 private:
  using Text = std::optional<std::string>;

  Status Take(const ParsedOption& option) {
    const std::string& name = option.name;
    if (std::find(seen_.begin(), seen_.end(), name) != seen_.end()) return Syntax("conflicting or redundant options");
    seen_.push_back(name);
    if (name == "on_error" || name == "log_verbosity") return TakeErrorHandling(option);
    Text* const texts[] = {&delimiter_,   &null_,           &quote_,      &escape_,
                           &force_quote_, &force_not_null_, &force_null_, &out_.default_text};
    constexpr std::string_view kTexts[] = {"delimiter",   "null",           "quote",      "escape",
                                           "force_quote", "force_not_null", "force_null", "default"};
    const auto text = std::find(std::begin(kTexts), std::end(kTexts), name);
    const bool flag = name == "header" || name == "freeze";
    const bool known = text != std::end(kTexts) || flag || name == "format" || name == "encoding";
    if (!known) return Syntax("option \"" + name + "\" not recognized");
    if (name.starts_with("force_") && option.value.empty())
      return Invalid("argument to option \"" + name + "\" must be a list of column names");
    if (!flag && !option.has_value) return Unplaced(Syntax(name + " requires a parameter"));
    if (name == "format") return TakeFormat(option.value);
    if (name == "header") return TakeHeader(option);
    if (name == "freeze") return OkStatus();  // asks for what every row here is
    if (name == "encoding") {
      out_.encoding = FindEncoding(option.value);
      if (!out_.encoding) return Invalid("argument to option \"encoding\" must be a valid encoding name");
      return IsConvertible(*out_.encoding) ? OkStatus() : UnsupportedError("COPY … ENCODING " + option.value);
    }
    *texts[text - std::begin(kTexts)] = option.value;
    return OkStatus();
  }

  Status Unplaced(Status status) {
    position_ = -1;
    return status;
  }

  Status TakeFormat(std::string_view format) {
    if (format == "text") return OkStatus();
    if (format != "csv" && format != "binary")
      return Invalid("COPY format \"" + std::string(format) + "\" not recognized");
    out_.format = format == "csv" ? CopyFormat::kCsv : CopyFormat::kBinary;
    return OkStatus();
  }

  Status TakeErrorHandling(const ParsedOption& option) {
    if (!option.has_value) return Unplaced(Syntax(option.name + " requires a parameter"));
    const bool is_on_error = option.name == "on_error";
    if (is_on_error && !copy_.from) return Invalid("COPY ON_ERROR cannot be used with COPY TO");
    const std::string word = absl::AsciiStrToLower(option.value);
    const bool is_on = word == (is_on_error ? "ignore" : "verbose");
    (is_on_error ? out_.skips_bad_rows : out_.is_verbose) = is_on;
    if (is_on || word == (is_on_error ? "stop" : "default")) return OkStatus();
    return Invalid("COPY " + absl::AsciiStrToUpper(option.name) + " \"" + option.value + "\" not recognized");
  }

  Status CheckDefault() const {
    if (!out_.default_text) return OkStatus();
    const std::string& text = *out_.default_text;
    if (text.find_first_of("\r\n") != std::string::npos)
      return Invalid("COPY default representation cannot use newline or carriage return");
    if (!copy_.from) return Unavailable("COPY DEFAULT cannot be used with COPY TO");
    if (text.find(out_.delimiter) != std::string::npos)
      return Unavailable("COPY delimiter character must not appear in the DEFAULT specification");
    if (csv() && text.find(out_.quote) != std::string::npos)
      return Unavailable("CSV quote character must not appear in the DEFAULT specification");
    if (text == out_.null_text) return Unavailable("NULL specification and DEFAULT specification cannot be the same");
    return OkStatus();
  }

  Status TakeHeader(const ParsedOption& option) {
    std::string word = option.value;
    for (char& c : word) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
    const bool on = !option.has_value || word == "true" || word == "on" || word == "1";
    if (!on && word != "match" && word != "false" && word != "off" && word != "0")
      return Unplaced(Syntax("header requires a Boolean value or \"match\""));
    out_.header_match = word == "match";
    out_.header = on || out_.header_match;
    if (out_.header_match && !copy_.from) return Unplaced(Unavailable("cannot use \"match\" with HEADER in COPY TO"));
    return OkStatus();
  }

  Status CheckFormat() {
    const bool binary = out_.format == CopyFormat::kBinary;
    if (binary && delimiter_) return Syntax("cannot specify DELIMITER in BINARY mode");
    if (binary && null_) return Syntax("cannot specify NULL in BINARY mode");
    if (binary && out_.default_text) return Syntax("cannot specify DEFAULT in BINARY mode");
    if (binary && out_.skips_bad_rows) return Syntax("only ON_ERROR STOP is allowed in BINARY mode");
    if (binary && out_.header) return Unavailable("cannot specify HEADER in BINARY mode");
    return OkStatus();
  }

  Status CheckDelimiter() {
    const std::string delimiter = delimiter_.value_or(csv() ? "," : "\t");
    out_.null_text = null_.value_or(csv() ? "" : "\\N");
    if (delimiter.size() != 1) return Unavailable("COPY delimiter must be a single one-byte character");
    out_.delimiter = delimiter[0];
    if (delimiter == "\n" || delimiter == "\r") return Invalid("COPY delimiter cannot be newline or carriage return");
    if (out_.null_text.find_first_of("\r\n") != std::string::npos)
      return Invalid("COPY null representation cannot use newline or carriage return");
    constexpr std::string_view kInText = "\\.abcdefghijklmnopqrstuvwxyz0123456789";
    if (!csv() && kInText.find(out_.delimiter) != std::string_view::npos)
      return Invalid("COPY delimiter cannot be \"" + delimiter + "\"");
    return OkStatus();
  }

  Status CheckQuotes() {
    if (!csv() && quote_) return Unavailable("COPY quote available only in CSV mode");
    const std::string quote = quote_.value_or("\"");
    if (quote.size() != 1) return Unavailable("COPY quote must be a single one-byte character");
    out_.quote = quote[0];
    if (csv() && out_.delimiter == out_.quote) return Invalid("COPY delimiter and quote must be different");
    if (!csv() && escape_) return Unavailable("COPY escape available only in CSV mode");
    const std::string escape = escape_.value_or(quote);
    if (escape.size() != 1) return Unavailable("COPY escape must be a single one-byte character");
    out_.escape = escape[0];
    return OkStatus();
  }

  Status CheckForced() {
    struct Option {
      const Text& columns;
      std::string_view name;
      bool from;  // where it has a meaning
    };
    const Option options[] = {{force_quote_, "force quote", false},
                              {force_not_null_, "force not null", true},
                              {force_null_, "force null", true}};
    for (const Option& option : options) {
      if (!option.columns) continue;
      const std::string name = "COPY " + std::string(option.name);
      if (!csv()) return Unavailable(name + " available only in CSV mode");
      if (option.from != copy_.from)
        return Unavailable(name + " only available using COPY " + (option.from ? "FROM" : "TO"));
    }
    return OkStatus();
  }

  Status CheckNull() const {
    if (out_.format == CopyFormat::kBinary) return OkStatus();
    if (out_.null_text.find(out_.delimiter) != std::string::npos)
      return Unavailable("COPY delimiter must not appear in the NULL specification");
    if (csv() && out_.null_text.find(out_.quote) != std::string::npos)
      return Unavailable("CSV quote character must not appear in the NULL specification");
    return OkStatus();
  }

  // `list` is *, or names that each end with a zero byte.
  Status PositionsOf(std::string_view option, const Text& list, std::vector<uint32_t>& out) {
    if (!list) return OkStatus();
    if (*list == "*") {
      for (uint32_t i = 0; i < columns_.size(); ++i) out.push_back(i);
      return OkStatus();
    }
    for (size_t begin = 0; begin < list->size();) {
      const size_t end = list->find('\0', begin);
      const std::string name = list->substr(begin, end - begin);
      begin = end + 1;
      const auto found = std::find(columns_.begin(), columns_.end(), name);
      if (found != columns_.end()) {
        out.push_back(uint32_t(found - columns_.begin()));
        continue;
      }
      if (table_ != nullptr && table_->FindColumn(name) >= 0)
        return {Code::kInvalidArgument, "42P10",
                std::string(option) + " column \"" + name + "\" not referenced by COPY"};
      const std::string of = table_ ? " of relation \"" + table_->name() + "\"" : "";
      return {Code::kNotFound, "42703", "column \"" + name + "\"" + of + " does not exist"};
    }
    return OkStatus();
  }

  bool csv() const { return out_.format == CopyFormat::kCsv; }

  const ParsedCopy& copy_;
  const Table* const table_;  // null: a query is copied
  const std::span<const std::string> columns_;
  std::vector<std::string> seen_;
  Text delimiter_, null_, quote_, escape_, force_quote_, force_not_null_, force_null_;
  int position_ = -1;
  CopyOptions out_;
};

StatusOr<bool> HasOwnOrDomainDefault(BindContext& context, const ColumnDescriptor& column) {
  if (column.default_sql || column.is_identity()) return true;
  if (column.type < kFirstUserOid) return false;
  ASSIGN_OR_RETURN(const AccessPtr access, context.options().catalog.FindAccess(context.runtime_context()));
  const TypeDescriptor* const type = access->FindType(DescriptorId(column.type));
  return type != nullptr && type->default_sql.has_value();
}

// The value of a copied column, or its default where the input has the marker of the option DEFAULT.
ExprPtr ValueOrDefault(const RelationColumn& marker, ExprPtr value, ExprPtr fallback) {
  const auto choice = New(Expr::Kind::kCase, value->type, -1);
  choice->args = {MakeColumn(marker.id, marker.type, marker.name), std::move(fallback), std::move(value)};
  return choice;
}

}  // namespace

// FROM: an INSERT of the client's rows, filled up with defaults and filtered.
StatusOr<BoundInsert> DmlBinder::CopyInsert(const ParsedCopy& copy, const TablePtr& table, RelationPtr rows,
                                            std::span<const uint32_t> columns) {
  std::vector<ExprPtr> exprs(table->columns().size());
  for (uint32_t i = 0; i < exprs.size(); ++i) {
    ASSIGN_OR_RETURN(exprs[i], rows_.Default(*table, i));
  }
  const bool has_markers = std::ranges::count(copy.options, "default", &ParsedOption::name) > 0;
  for (size_t i = 0; i < columns.size(); ++i) {
    const RelationColumn& column = rows->columns[i];
    ASSIGN_OR_RETURN(ExprPtr value, coercer_.Ruled(MakeColumn(column.id, column.type, column.name)));
    if (has_markers) {
      rows->columns.push_back({context_.NewColumn(), "default", {oid::kBool}});
      ASSIGN_OR_RETURN(const bool has_default, HasOwnOrDomainDefault(context_, table->columns()[columns[i]]));
      if (has_default) value = ValueOrDefault(rows->columns.back(), value, exprs[columns[i]]);
    }
    exprs[columns[i]] = std::move(value);
  }
  BoundInsert insert;
  insert.table = table;
  insert.input = rows_.FullRow(*table, std::move(rows), std::move(exprs));
  if (copy.where) {
    std::vector<ColumnId> ids;
    for (const RelationColumn& column : insert.input->columns) ids.push_back(column.id);
    Scope scope = tables_.RowScope(table, table->name(), ids);
    scope.clause = "COPY FROM WHERE conditions";
    ASSIGN_OR_RETURN(const ExprPtr where, expressions_.Bind(*copy.where, scope));
    auto filter = std::make_shared<Relation>();
    filter->kind = Relation::Kind::kFilter;
    filter->columns = insert.input->columns;
    ASSIGN_OR_RETURN(filter->condition, coercer_.CoerceBool(where, "WHERE"));
    filter->inputs = {std::move(insert.input)};
    insert.input = std::move(filter);
  }
  for (size_t i = 0; i < table->columns().size(); ++i) insert.new_row.push_back(context_.NewColumn());
  ASSIGN_OR_RETURN(insert.rules, rows_.RowRules(table, insert.new_row, RowBinder::RowChange::kWrite));
  return insert;
}

Status DmlBinder::CopyTable(const ParsedCopy& copy, const TablePtr& table, BoundCopy& out, BoundStatement& inner) {
  ParsedInsert names;
  for (const std::string& column : copy.columns) names.columns.push_back({column, -1});
  ASSIGN_OR_RETURN(std::vector<uint32_t> columns, target_.InsertColumns(names.columns, *table));
  const auto is_generated = [&](uint32_t i) { return table->columns()[i].generated == Generated::kStored; };
  const auto generated = std::find_if(columns.begin(), columns.end(), is_generated);
  if (generated != columns.end() && !copy.columns.empty()) {
    return context_.Error("42P10", "column \"" + table->columns()[*generated].name + "\" is a generated column")
        .WithDetail("Generated columns cannot be used in COPY.");
  }
  std::erase_if(columns, is_generated);
  auto leaf = std::make_shared<Relation>();
  for (const uint32_t ordinal : columns) {
    const ColumnDescriptor& column = table->columns()[ordinal];
    out.column_names.push_back(column.name);
    out.column_types.push_back(column.full_type());
    leaf->columns.push_back({context_.NewColumn(), column.name, column.full_type()});
  }
  if (!copy.from) context_.required().MentionTarget(*table, privilege::kSelect);
  const Privileges needed = copy.from ? privilege::kInsert : privilege::kSelect;
  for (const uint32_t ordinal : columns)
    context_.required().Need(context_.required().target(), needed, table->columns()[ordinal].id);
  ASSIGN_OR_RETURN(const bool hides_rows, policies_.Apply(*table));
  if (copy.from) {
    if (hides_rows)
      return context_.Error("0A000", "COPY FROM not supported with row-level security")
          .WithHint("Use INSERT statements instead.");
    for (const uint32_t ordinal : columns) {
      const ColumnDescriptor& column = table->columns()[ordinal];
      ASSIGN_OR_RETURN(const ExprPtr checked, coercer_.Ruled(MakeConstant(column.full_type(), Datum())));
      out.column_checks.push_back(checked->cast);
      ASSIGN_OR_RETURN(const bool has_default, HasOwnOrDomainDefault(context_, column));
      out.has_default.push_back(has_default);
    }
    leaf->kind = Relation::Kind::kExternal;
    ASSIGN_OR_RETURN(inner.node, CopyInsert(copy, table, std::move(leaf), columns));
    inner.command = "INSERT";
    return OkStatus();
  }
  leaf->kind = Relation::Kind::kScan;
  leaf->table = table;
  leaf->alias = table->name();
  leaf->ordinals = columns;
  BoundQuery query;
  for (size_t i = 0; i < columns.size(); ++i) query.result.push_back({out.column_names[i], out.column_types[i], 0, 0});
  query.root = std::move(leaf);
  if (hides_rows) {
    ASSIGN_OR_RETURN(query.root, policies_.Columns(table, columns));
  }
  inner.node = std::move(query);
  inner.command = "SELECT";
  return OkStatus();
}

StatusOr<BoundNode> DmlBinder::Copy(const ParsedCopy& copy) {
  BoundCopy out;
  out.from = copy.from;
  auto inner = std::make_shared<BoundStatement>();
  TablePtr table;
  if (copy.query) {
    ASSIGN_OR_RETURN(Output output, queries_.Select(*copy.query, nullptr, Unknowns::kToText));
    for (const ResultColumn& column : output.result) {
      out.column_names.push_back(column.name);
      out.column_types.push_back(column.type);
    }
    inner->node = BoundQuery{std::move(output.root), std::move(output.result)};
    inner->command = "SELECT";
  } else if (copy.change) {
    inner->command = CommandName(copy.change->node);
    queries_.set_top_ctes(TopCtes(copy.change->node));
    ASSIGN_OR_RETURN(inner->node, Node(copy.change->node, ChangePlace::kInCopy));
    if (inner->result().empty()) return context_.Error("0A000", "COPY query must have a RETURNING clause");
    for (const ResultColumn& column : inner->result()) {
      out.column_names.push_back(column.name);
      out.column_types.push_back(column.type);
    }
  } else {
    ASSIGN_OR_RETURN(
        table, catalog_.FindTable(copy.table, copy.from ? TableLockMode::kRowExclusive : TableLockMode::kAccessShare));
    if (copy.from && table->descriptor.kind == RelationKind::kMaterializedView)
      return context_.Error("42809", "cannot copy to materialized view \"" + table->name() + "\"");
    if (copy.from) {
      ASSIGN_OR_RETURN(table, target_.FindTarget(copy.table, privilege::kInsert));
    }
    const std::string kind(KindName(target_.through() ? *target_.through()->view() : *table));
    const std::string name = target_.TargetName(*table);
    if (copy.from && target_.through())
      return context_.Error("42809", "cannot copy to view \"" + name + "\"")
          .WithHint("To enable copying to a view, provide an INSTEAD OF INSERT trigger.");
    if (!copy.from && (table->is_view() || table->descriptor.kind == RelationKind::kMaterializedView))
      return context_.Error("42809", "cannot copy from " + kind + " \"" + name + "\"")
          .WithHint("Try the COPY (SELECT ...) TO variant.");
    if (!copy.from && table->descriptor.is_partitioned())
      return context_.Error("42809", "cannot copy from partitioned table \"" + name + "\"")
          .WithHint("Try the COPY (SELECT ...) TO variant.");
    RETURN_IF_ERROR(CopyTable(copy, table, out, *inner));
  }
  CopyOptionReader options(copy, table.get(), out.column_names);
  auto read = options.Read();
  if (!read.ok()) return context_.At(read.status(), options.position());
  const auto freezes = [](const ParsedOption& option) {
    const std::string value = absl::AsciiStrToLower(option.value);
    return option.name == "freeze" && value != "false" && value != "off" && value != "0";
  };
  if (!copy.from && context_.options().format.dialect == Dialect::k17 && std::ranges::any_of(copy.options, freezes))
    return Invalid("COPY FREEZE cannot be used with COPY TO");
  out.options = std::move(*read);
  inner->uses = context_.uses();
  out.statement = std::move(inner);
  return BoundNode(std::move(out));
}

}  // namespace orrery::sql
