// dbctl import: a file of rows, as people have it, becomes a table or goes into one.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/table_file/delimited.h"
#include "cli/table_file/json_lines.h"
#include "cli/table_file/load.h"
#include "cli/table_file/workbook.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {
namespace {

struct ImportSettings {
  std::string file;
  std::string table;
  std::string url = "postgresql://postgres@127.0.0.1:15432/postgres";
  std::string encoding;
  std::string delimiter;
  std::string sheet;
  std::string names = "auto";
  std::string decimal = "auto";
  std::string dates = "auto";
  int last_year = 0;
  std::string blanks = "auto";
  std::string quotes = "auto";
  std::string null_text;
  std::vector<std::string> skip;
  std::vector<std::string> keep;
  std::vector<std::string> text;
  bool round = false;
  std::string format = "table";
  bool dry_run = false;
};

// Standard input is read twice, so it goes to a file first, which is gone when the program ends.
class InputFile {
 public:
  explicit InputFile(std::string path) : path_(std::move(path)) {
    if (path_ != "-") return;
    copy_ = std::tmpfile();
    if (copy_ == nullptr) return;
    std::array<char, size_t(1) << 16> piece{};
    while (const size_t size = std::fread(piece.data(), 1, piece.size(), stdin))
      if (std::fwrite(piece.data(), 1, size, copy_) != size) break;
    is_whole_ = std::fflush(copy_) == 0 && std::ferror(copy_) == 0;
    path_ = "/dev/fd/" + std::to_string(fileno(copy_));
  }
  ~InputFile() {
    if (copy_ != nullptr) std::fclose(copy_);
  }
  InputFile(const InputFile&) = delete;
  InputFile& operator=(const InputFile&) = delete;
  const std::string& path() const { return path_; }
  bool is_whole() const { return is_whole_; }

 private:
  std::string path_;
  std::FILE* copy_ = nullptr;
  bool is_whole_ = true;
};

// Formats that would otherwise load as one column of text, or fail with an error about their encoding.
Status CheckSignature(std::string_view start) {
  constexpr std::array<std::pair<std::string_view, const char*>, 8> kSignatures = {{
      {"%PDF-", "a PDF document: export the table as CSV"},
      {"{\\rtf", "an RTF document: export the table as CSV"},
      {"ID;PWXL", "a SYLK sheet: save it as .xlsx or CSV"},
      {"SQLite format 3", "an SQLite database: export the table as CSV"},
      {"PAR1\x15", "in Parquet format: export it as CSV"},
      {"\x1F\x8B", "compressed with gzip: decompress it first"},
      {"\xFD\x37zXZ", "compressed with xz: decompress it first"},
      {"\x28\xB5\x2F\xFD", "compressed with zstd: decompress it first"},
  }};
  for (const auto& [signature, what] : kSignatures)
    if (start.starts_with(signature)) return InvalidArgumentError(std::string("the file is ") + what);
  return OkStatus();
}

// Web applications often export HTML or XML under the name of a workbook.
Status CheckNotMarkup(std::string start) {
  std::erase_if(start, [](char c) { return c == ' ' || c == '\t' || c == '\r'; });
  start.erase(0, start.find_first_not_of('\n'));
  for (char& c : start) c = char(std::tolower(uint8_t(c)));
  const auto has = [&](const char* text) { return start.find(text) != start.npos; };
  const bool is_declared = std::ranges::any_of(std::array{"<?xml", "<!doctype", "<!--", "<html", "mime-version:"},
                                               [&](const char* prefix) { return start.starts_with(prefix); });
  const bool has_tags = has("<tr") || ((has("</") || has("/>")) && start.substr(0, start.find('\n')).ends_with('>'));
  if (!is_declared && !(start.starts_with('<') && has_tags)) return OkStatus();
  const bool is_html = has("<html") || has("<!doctypehtml") || has("<td") || has("<body");
  return InvalidArgumentError(std::string("the file is ") + (is_html ? "HTML" : "XML") +
                              ": open it in a spreadsheet program and save it as .xlsx or CSV")
      .WithHint("To load it as delimited text anyway, specify --delimiter.");
}

// By the content: names of files are often wrong.
StatusOr<FileKind> KindOf(const std::string& path, const ImportSettings& settings) {
  std::ifstream file(path, std::ios::binary);
  std::string text(size_t(1) << 16, '\0');
  file.read(text.data(), std::streamsize(text.size()));
  text.resize(size_t(file.gcount()));
  if (text.starts_with("PK\3\4")) return FileKind::kWorkbook;
  if (text.starts_with("\xD0\xCF\x11\xE0"))
    return Status(InvalidArgumentError("the file is a workbook in the pre-2007 format (.xls): save it as .xlsx"));
  RETURN_IF_ERROR(CheckSignature(text));
  std::erase_if(text, [](char c) { return c == '\0' || uint8_t(c) >= 0x80; });  // a byte-order mark, UTF-16's zeros
  if (settings.delimiter.empty()) RETURN_IF_ERROR(CheckNotMarkup(text));
  if (settings.delimiter.empty() && HasJsonLine(text)) return FileKind::kJsonLines;
  std::erase_if(text, [](char c) { return std::isspace(uint8_t(c)) != 0; });
  return text.starts_with("{\"") || text.starts_with("[{") ? FileKind::kJsonLines : FileKind::kDelimited;
}

StatusOr<char> DelimiterOf(const std::string& text) {
  if (text.empty()) return '\0';
  if (text == "tab" || text == "\\t") return '\t';
  if (text == "none") return kNoDelimiter;
  if (text.size() == 1 && text != "\"" && text != "\n") return text[0];
  return Status(InvalidArgumentError("--delimiter must be one character, tab or none"));
}

// Each word is "7" or "1-3".
StatusOr<LineSet> LinesOf(const std::vector<std::string>& words, const std::string& option) {
  LineSet lines;
  for (const std::string& word : words) {
    const char* const end = word.data() + word.size();
    uint64_t first = 0;
    const char* at = std::from_chars(word.data(), end, first).ptr;
    uint64_t last = at == end ? first : 0;
    if (at != end && *at == '-') at = std::from_chars(at + 1, end, last).ptr;
    if (at != end || first == 0 || last < first)
      return Status(InvalidArgumentError(option + " takes line numbers, such as 1-3,7; not \"" + word + "\""));
    lines.ranges.emplace_back(first, last);
  }
  return lines;
}

StatusOr<std::unique_ptr<RecordReader>> OpenFile(const std::string& path, const ImportSettings& settings,
                                                 ReadingRules& rules) {
  if (rules.kind == FileKind::kWorkbook) return OpenWorkbook(path, settings.sheet);
  std::unique_ptr<RecordReader> reader;
  if (rules.kind == FileKind::kJsonLines) {
    ASSIGN_OR_RETURN(reader, JsonLinesReader::Open(path, settings.encoding, rules.skipped));
  } else {
    ASSIGN_OR_RETURN(reader, DelimitedReader::Open(path, settings.encoding, rules));
  }
  return reader;
}

int CurrentYear() {
  const std::chrono::sys_seconds now{std::chrono::seconds(std::time(nullptr))};
  return int(std::chrono::year_month_day(std::chrono::floor<std::chrono::days>(now)).year());
}

StatusOr<ReadingRules> RulesOf(const std::string& path, const ImportSettings& settings) {
  ReadingRules rules;
  ASSIGN_OR_RETURN(rules.kind, KindOf(path, settings));
  ASSIGN_OR_RETURN(const char delimiter, DelimiterOf(settings.delimiter));
  if (rules.kind == FileKind::kDelimited) rules.delimiter = delimiter;
  rules.is_delimiter_given = delimiter != 0;
  if (settings.blanks != "auto") rules.trims_blanks = settings.blanks == "trim";
  if (settings.quotes != "auto") rules.has_quotes = settings.quotes == "yes";
  if (settings.names != "auto") rules.has_names = settings.names == "yes";
  if (settings.decimal != "auto") rules.mark = settings.decimal == "comma" ? DecimalMark::kComma : DecimalMark::kPoint;
  rules.years.come_first = settings.dates == "year-first";
  if (settings.last_year != 0) rules.years.last = settings.last_year;
  else rules.last_likely_year = CurrentYear() + 1;
  if (settings.dates != "auto" && !rules.years.come_first)
    rules.order = settings.dates == "day-first" ? DateOrder::kDayFirst : DateOrder::kMonthFirst;
  rules.null_text = settings.null_text;
  ASSIGN_OR_RETURN(rules.skipped, LinesOf(settings.skip, "--skip"));
  ASSIGN_OR_RETURN(rules.kept, LinesOf(settings.keep, "--keep"));
  rules.text_columns = settings.text;
  rules.may_round = settings.round;
  return rules;
}

// One line that is written over with each percent, on a terminal alone.
class ProgressLine {
 public:
  void Show(double done) {
    const int percent = int(done * 100);
    if (percent == shown_ || isatty(STDERR_FILENO) == 0) return;
    shown_ = percent;
    std::fprintf(stderr, "\rloading %3d %%%s", percent, percent < 100 ? "" : "\r\033[K");
  }

 private:
  int shown_ = -1;
};

void Tell(const ImportSettings& settings, const std::string& description, const FileTable& file,
          const LoadResult& result) {
  if (settings.format == "json") {
    nlohmann::ordered_json out = {{"table", settings.table},
                                  {"rows", settings.dry_run ? file.row_count : result.rows},
                                  {"made_table", result.made_table},
                                  {"loaded", !settings.dry_run},
                                  {"file", description},
                                  {"first_line", file.first_line},
                                  {"has_names", file.has_names},
                                  {"columns", nlohmann::ordered_json::array()}};
    for (const FileColumn& column : file.columns) {
      out["columns"].push_back({{"name", column.name}, {"type", SqlName(column.type)}, {"heading", column.heading}});
      if (!column.guess.empty()) out["columns"].back()["guess"] = column.guess;
    }
    out["title"] = nlohmann::ordered_json::array();
    for (const TitleLine& title : file.title) out["title"].push_back({{"line", title.line}, {"text", title.text}});
    std::printf("%s\n", DumpJson(out).c_str());
    return;
  }
  std::printf("%s: %s%s%s\n", settings.file.c_str(), description.c_str(),
              file.first_line > 1 ? (", the table begins in line " + std::to_string(file.first_line)).c_str() : "",
              file.has_names ? "" : ", no line with names");
  for (const TitleLine& title : file.title)
    std::printf("Line %s is left out as a title: %s\n", std::to_string(title.line).c_str(), title.text.c_str());
  for (const FileColumn& column : file.columns) {
    const bool is_comma = column.mark == DecimalMark::kComma && HoldsNumbers(column.type);
    const bool is_month =
        column.order == DateOrder::kMonthFirst && HoldsMoments(column.type) && column.type != ColumnType::kTime;
    std::string how;
    if (column.heading != column.name) how += "  from \"" + column.heading + "\"";
    if (is_comma) how += "  decimal comma";
    if (is_month) how += "  month first";
    if (!column.guess.empty()) how += "  " + column.guess;
    const std::string type(SqlName(column.type));
    std::printf("  %-24s %s%s%s\n", column.name.c_str(), type.c_str(),
                how.empty() ? "" : std::string(type.size() < 24 ? 24 - type.size() : 0, ' ').c_str(), how.c_str());
  }
  const std::string rows = CountText(settings.dry_run ? file.row_count : result.rows, "row");
  if (settings.dry_run) std::printf("%s; nothing was loaded.\n", rows.c_str());
  else std::printf("%s %s.\n", result.made_table ? "Created the table and loaded" : "Loaded", rows.c_str());
}

Status Import(const ImportSettings& settings) {
  const InputFile input(settings.file);
  if (!input.is_whole())
    return ResourceExhaustedError("not enough disk space for a copy of the input: specify a file name instead");
  ASSIGN_OR_RETURN(ReadingRules rules, RulesOf(input.path(), settings));
  const OpenReader open = [&] { return OpenFile(input.path(), settings, rules); };
  ASSIGN_OR_RETURN(const std::unique_ptr<RecordReader> reader, open());
  ASSIGN_OR_RETURN(FileTable file, Survey(*reader, rules));
  LoadResult result;
  if (settings.dry_run) {
    RETURN_IF_ERROR(SettleColumns(file, rules));
  } else {
    ProgressLine line;
    const auto progress = [&line](double done) { line.Show(done); };
    ASSIGN_OR_RETURN(result, Load({settings.url, settings.table}, open, rules, file, progress));
  }
  Tell(settings, reader->Description(), file, result);
  return OkStatus();
}

}  // namespace

void AddImportCommand(CLI::App& app) {
  auto settings = std::make_shared<ImportSettings>();
  auto* command = app.add_subcommand(
      "import", "Load a file (CSV, TSV, JSON, xlsx) into a table, which is created if it does not exist");
  command->add_option("file", settings->file, "The file; - for standard input")->required();
  command->add_option("table", settings->table, "Table name in SQL syntax")->required();
  command->add_option("--url", settings->url, "PostgreSQL connection URI")
      ->envname("DATABASE_URL")
      ->capture_default_str();
  command->add_option("--encoding", settings->encoding,
                      "Character encoding, such as windows-1252, if the file does not declare one");
  command->add_option("--delimiter", settings->delimiter, "Column delimiter: a character, tab, or none");
  command->add_option("--blanks", settings->blanks, "Whether to trim spaces around the values of a text file")
      ->check(CLI::IsMember({"auto", "trim", "keep"}))
      ->capture_default_str();
  command->add_option("--quotes", settings->quotes, "Whether double quotes enclose the values of a text file")
      ->check(CLI::IsMember({"auto", "yes", "no"}))
      ->capture_default_str();
  command->add_option("--sheet", settings->sheet, "Sheet of a workbook (default: the first)");
  command->add_option("--names", settings->names, "Whether the first row contains the column names")
      ->check(CLI::IsMember({"auto", "yes", "no"}))
      ->capture_default_str();
  command->add_option("--decimal", settings->decimal, "The decimal mark of numbers")
      ->check(CLI::IsMember({"auto", "point", "comma"}))
      ->capture_default_str();
  command->add_option("--dates", settings->dates, "Order in dates such as 3/4/24")
      ->check(CLI::IsMember({"auto", "day-first", "month-first", "year-first"}))
      ->capture_default_str();
  command->add_option("--last-year", settings->last_year, "Latest year that a year of two digits can stand for")
      ->check(CLI::Range(1000, 9999));
  command->add_option("--null", settings->null_text,
                      "String that represents NULL in addition to an empty field, such as NA");
  command->add_option("--skip", settings->skip, "Lines that are not part of the table: 1-3,7")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--keep", settings->keep, "Lines to load even though they look like a title or totals")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->add_option("--text", settings->text, "Column to load unchanged as text; may be repeated")
      ->allow_extra_args(false);
  command->add_flag("--round", settings->round, "Let the server round or truncate values to fit their columns");
  command->add_option("--format", settings->format, "Output format")
      ->check(CLI::IsMember({"table", "json"}))
      ->capture_default_str();
  command->add_flag("--dry-run", settings->dry_run, "Describe the file without loading it");
  command->callback([settings] {
    const Status status = Import(*settings);
    SetExitCode(status.ok() ? 0 : Fail(status));
  });
}

}  // namespace orrery::cli
