#include "cli/table_printer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/operation/terminal_text.h"
#include "orrery/base/json_dump.h"
#include "orrery/base/quoting.h"

namespace orrery::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string Hexadecimal(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text = "\\x";
  for (const char byte : bytes) {
    text += kDigits[uint8_t(byte) >> 4];
    text += kDigits[uint8_t(byte) & 15];
  }
  return text;
}

// As psql shows them.
std::string TextOf(const v1::Value& value) {
  switch (value.kind_case()) {
    case v1::Value::kBoolean: return value.boolean() ? "t" : "f";
    case v1::Value::kInteger: return std::to_string(value.integer());
    case v1::Value::kNumber: {
      std::array<char, 32> text{};
      return {text.data(), std::to_chars(text.data(), text.data() + text.size(), value.number()).ptr};
    }
    case v1::Value::kText: return value.text();
    case v1::Value::kBytes: return Hexadecimal(value.bytes());
    case v1::Value::KIND_NOT_SET: break;
  }
  return "";
}

Json JsonOf(const v1::Value& value) {
  switch (value.kind_case()) {
    case v1::Value::kBoolean: return value.boolean();
    case v1::Value::kInteger: return value.integer();
    case v1::Value::kNumber: return std::isfinite(value.number()) ? Json(value.number()) : Json(TextOf(value));
    case v1::Value::KIND_NOT_SET: return nullptr;
    default: return TextOf(value);
  }
}

size_t WidthOf(std::string_view text) {
  return size_t(std::ranges::count_if(text, [](char c) { return (uint8_t(c) & 0xC0) != 0x80; }));
}

// RFC 4180. An empty string is quoted, as PostgreSQL does it: NULL is not.
std::string CsvOf(const v1::Value& value) {
  const std::string text = TextOf(value);
  const bool is_null = value.kind_case() == v1::Value::KIND_NOT_SET;
  if (is_null || (!text.empty() && text.find_first_of(",\"\r\n") == std::string::npos)) return text;
  return Enclosed(text, '"');
}

std::string Joined(const std::vector<std::string>& cells) {
  std::string line;
  for (const std::string& cell : cells) line += (&cell == &cells.front() ? "" : ",") + cell;
  return line;
}

}  // namespace

v1::Value TextValue(std::string text) {
  v1::Value value;
  value.set_text(std::move(text));
  return value;
}

void TablePrinter::Begin(std::vector<std::string> names) {
  names_ = std::move(names);
  if (form_ == Form::kJson) std::fputs("[", stdout);
  if (form_ != Form::kCsv) return;
  std::vector<std::string> cells;
  for (const std::string& name : names_) cells.push_back(CsvOf(TextValue(name)));
  std::printf("%s\n", Joined(cells).c_str());
}

void TablePrinter::Add(const v1::Row& row) {
  ++count_;
  if (form_ == Form::kJson) {
    Json object = Json::object();
    for (int i = 0; i < row.values_size(); ++i) object[names_[size_t(i)]] = JsonOf(row.values(i));
    std::printf("%s\n  %s", count_ == 1 ? "" : ",", DumpJson(object).c_str());
    return;
  }
  std::vector<std::string> cells;
  for (const v1::Value& value : row.values())
    cells.push_back(form_ == Form::kCsv ? CsvOf(value) : ForTerminal(TextOf(value)));
  if (form_ == Form::kCsv) std::printf("%s\n", Joined(cells).c_str());
  else if (widths_.empty()) first_.push_back(std::move(cells));
  else PrintLine(cells);
}

void TablePrinter::PrintLine(const std::vector<std::string>& cells) const {
  std::string line;
  for (size_t i = 0; i < cells.size(); ++i) {
    line += cells[i];
    if (i + 1 == cells.size()) break;
    line.append(widths_[i] - std::min(widths_[i], WidthOf(cells[i])) + 2, ' ');
  }
  std::printf("%s\n", line.c_str());
}

void TablePrinter::EndPortion() {
  if (form_ != Form::kTable || !widths_.empty() || names_.empty()) return;
  for (std::string& name : names_) name = ForTerminal(name);
  for (const std::string& name : names_) widths_.push_back(WidthOf(name));
  for (const auto& cells : first_) {
    for (size_t i = 0; i < cells.size(); ++i) widths_[i] = std::max(widths_[i], WidthOf(cells[i]));
  }
  PrintLine(names_);
  for (const auto& cells : first_) PrintLine(cells);
  first_.clear();
}

void TablePrinter::End() {
  EndPortion();
  if (form_ == Form::kJson) std::fputs(count_ == 0 ? "]\n" : "\n]\n", stdout);
}

}  // namespace orrery::cli
