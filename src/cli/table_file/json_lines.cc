#include "cli/table_file/json_lines.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <unordered_set>
#include <utility>

#include "cli/table_file/values.h"
#include "orrery/base/json_dump.h"

namespace orrery::cli {

namespace {

using Json = nlohmann::json;
using Members = std::vector<std::pair<std::string, Field>>;

constexpr size_t kJsonDepthMax = 1000;  // as the server's jsonb

// Collects the members of an object as the parser meets them. No tree is built: numbers keep their digits, and
// nesting needs no stack.
class MemberCollector final : public nlohmann::json_sax<Json> {
 public:
  bool null() override { return Scalar("null", {}); }
  bool boolean(bool value) override { return Exact(value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override { return Exact(std::to_string(value)); }
  bool number_unsigned(number_unsigned_t value) override { return Exact(std::to_string(value)); }
  bool number_float(number_float_t /*value*/, const string_t& text) override { return Exact(text); }
  bool string(string_t& text) override {
    return Scalar(keys_.size() > 1 ? DumpJson(Json(text)) : "", {text, FieldForm::kString});
  }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(size_t /*size*/) override { return Begin('{'); }
  bool end_object() override { return End('}'); }
  bool start_array(size_t /*size*/) override {
    return keys_.empty() ? Stop("each row has to be an object") : Begin('[');
  }
  bool end_array() override { return End(']'); }
  bool key(string_t& name) override {
    if (!keys_.back().insert(name).second) return Stop("an object has the key \"" + name + "\" twice");
    if (keys_.size() == 1) members_.emplace_back(name, Field());
    else Append(DumpJson(Json(name)) + ":");
    return true;
  }
  bool parse_error(size_t /*position*/, const std::string& /*token*/, const Json::exception& /*error*/) override {
    return Stop("invalid JSON");
  }

  Members& members() { return members_; }
  const std::string& fault() const { return fault_; }

 private:
  bool Stop(std::string fault) {
    fault_ = std::move(fault);
    return false;
  }
  bool Exact(const std::string& text) { return Scalar(text, {text, FieldForm::kExact}); }
  bool Scalar(const std::string& json, Field field) {
    if (keys_.empty()) return Stop("no JSON object");
    if (keys_.size() == 1) members_.back().second = std::move(field);
    else Append(json);
    return true;
  }
  bool Begin(char bracket) {
    if (keys_.size() > kJsonDepthMax)
      return Stop("JSON is nested more than " + std::to_string(kJsonDepthMax) + " levels deep");
    if (!keys_.empty()) Append(std::string(1, bracket));
    keys_.emplace_back();
    return true;
  }
  bool End(char bracket) {
    keys_.pop_back();
    if (!keys_.empty()) members_.back().second.text.push_back(bracket);
    return true;
  }
  // To the object or array that is the value of the last member.
  void Append(const std::string& json) {
    Field& field = members_.back().second;
    field.form = FieldForm::kJson;
    if (!field.empty() && std::string_view("{[:").find(field.text.back()) == std::string_view::npos) field.text += ',';
    field.text += json;
  }

  Members members_;
  std::vector<std::unordered_set<std::string>> keys_;  // of each object or array that is open
  std::string fault_;
};

// Follows the brackets and strings of JSON text, without validating it.
class Nesting {
 public:
  void Add(char c) {
    if (std::exchange(is_escaped_, false)) return;
    if (c == '"') in_string_ = !in_string_;
    else if (in_string_) is_escaped_ = c == '\\';
    else if (c == '{' || c == '[') ++depth_;
    else if (c == '}' || c == ']') --depth_;
  }
  bool IsOutside() const { return depth_ <= 0 && !in_string_; }

 private:
  int64_t depth_ = 0;
  bool in_string_ = false;
  bool is_escaped_ = false;
};

StatusOr<Members> ParseObject(const std::string& line, uint64_t number) {
  MemberCollector collector;
  if (Json::sax_parse(line, &collector)) return std::move(collector.members());
  const Status fault = InvalidArgumentError("line " + std::to_string(number) + ": " + collector.fault());
  if (Trimmed(line).starts_with('{') || Trimmed(line).starts_with('[')) return fault;
  return fault.WithHint("--skip " + std::to_string(number) + " leaves the line out.");
}

}  // namespace

bool HasJsonLine(std::string_view start) {
  constexpr int kLinesMax = 50;
  for (int i = 0; i < kLinesMax && !start.empty(); ++i) {
    const size_t end = std::min(start.find('\n'), start.size());
    const std::string line(Trimmed(start.substr(0, end)));
    start.remove_prefix(std::min(end + 1, start.size()));
    const bool is_object = line.starts_with('{') && (i == 0 || line != "{}");
    const bool is_array = i == 0 && line.starts_with('[') && line.find(',') != std::string::npos;
    if ((is_object || is_array) && Json::accept(line)) return true;
  }
  return false;
}

std::string JsonOfString(const std::string& text) {
  const bool is_structured = Trimmed(text).starts_with('{') || Trimmed(text).starts_with('[');
  return is_structured && Json::accept(text) ? text : DumpJson(Json(text));
}

StatusOr<std::unique_ptr<JsonLinesReader>> JsonLinesReader::Open(const std::string& path, const std::string& encoding,
                                                                 const LineSet& skipped) {
  auto reader = std::make_unique<JsonLinesReader>();
  reader->skipped_ = skipped;
  RETURN_IF_ERROR(reader->Start(path, encoding));
  RETURN_IF_ERROR(reader->FindNames());
  RETURN_IF_ERROR(reader->Start(path, encoding));
  return reader;
}

Status JsonLinesReader::Start(const std::string& path, const std::string& encoding) {
  ASSIGN_OR_RETURN(source_, TextSource::Open(path, encoding));
  text_.clear();
  RETURN_IF_ERROR(source_->Read(text_).status());
  const std::string_view start = Trimmed(text_);
  is_array_ = start.starts_with('[') && Trimmed(start.substr(1)).starts_with('{');
  is_array_closed_ = false;
  at_ = is_array_ ? text_.find('[') + 1 : 0;
  array_line_ = 1 + uint64_t(std::count(text_.begin(), text_.begin() + ptrdiff_t(at_), '\n'));
  line_ = 0;
  return OkStatus();
}

// Makes text_[at_] the next character; false at the end of the file.
StatusOr<bool> JsonLinesReader::HasText() {
  while (at_ == text_.size()) {
    text_.clear();
    at_ = 0;
    ASSIGN_OR_RETURN(const bool more, source_->Read(text_));
    if (!more) return false;
  }
  return true;
}

// Finds only where the element ends, so that memory use does not depend on the length of the array.
StatusOr<bool> JsonLinesReader::NextElement(std::string& element) {
  const auto fault = [this](const char* what) { return InvalidArgumentError("line " + std::to_string(line_) + what); };
  element.clear();
  for (Nesting nesting;;) {
    ASSIGN_OR_RETURN(const bool more, HasText());
    if (!more && is_array_closed_) return false;
    if (!more) return fault(": the JSON array is never closed");
    const char c = text_[at_++];
    if (c == '\n') ++array_line_;
    if (element.empty()) {
      if (Trimmed({&c, 1}).empty()) continue;
      line_ = array_line_;
      if (is_array_closed_) return fault(": text follows the JSON array");
    }
    if (nesting.IsOutside() && (c == ',' || c == ']')) {
      is_array_closed_ = c == ']';
      return true;
    }
    nesting.Add(c);
    element.push_back(c);
  }
}

StatusOr<bool> JsonLinesReader::NextObject(std::string& object) {
  if (!is_array_) return NextLine(object);
  while (true) {
    ASSIGN_OR_RETURN(const bool more, NextElement(object));
    if (!more || !skipped_.Has(line_)) return more;
  }
}

// Leaves out blank and skipped lines.
StatusOr<bool> JsonLinesReader::NextLine(std::string& line) {
  while (true) {
    size_t end = text_.find('\n', at_);
    while (end == std::string::npos) {
      text_.erase(0, at_);
      at_ = 0;
      const size_t known = text_.size();
      ASSIGN_OR_RETURN(const bool more, source_->Read(text_));
      end = text_.find('\n', known);
      if (!more) break;
    }
    if (end == std::string::npos && at_ >= text_.size()) return false;
    end = std::min(end, text_.size());
    line.assign(text_, at_, end - at_);
    at_ = std::min(end + 1, text_.size());
    ++line_;
    if (line.find_first_not_of(" \t\r") != std::string::npos && !skipped_.Has(line_)) return true;
  }
}

Status JsonLinesReader::FindNames() {
  for (std::string line;;) {
    ASSIGN_OR_RETURN(const bool more, NextObject(line));
    if (!more) return OkStatus();
    ASSIGN_OR_RETURN(const Members members, ParseObject(line, line_));
    for (const auto& [name, value] : members)
      if (indexes_.emplace(name, names_.size()).second) names_.push_back(name);
  }
}

StatusOr<bool> JsonLinesReader::Next(Record& record) {
  record.fields.assign(names_.size(), Field());
  record.line = line_;
  if (!has_given_names_) {
    has_given_names_ = true;
    for (size_t i = 0; i < names_.size(); ++i) record.fields[i] = {names_[i], FieldForm::kString};
    return !names_.empty();
  }
  std::string line;
  ASSIGN_OR_RETURN(const bool more, NextObject(line));
  if (!more) return false;
  record.line = line_;
  ASSIGN_OR_RETURN(Members members, ParseObject(line, line_));
  for (auto& [name, value] : members) {
    const auto found = indexes_.find(name);
    if (found == indexes_.end()) return Status(InvalidArgumentError("the file changed while it was read"));
    record.fields[found->second] = std::move(value);
  }
  return true;
}

}  // namespace orrery::cli
