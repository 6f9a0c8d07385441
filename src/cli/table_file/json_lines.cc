#include "cli/table_file/json_lines.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <unordered_set>
#include <utility>

#include "cli/table_file/values.h"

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
    return Scalar(keys_.size() > 1 ? Json(text).dump() : "", {text, FieldForm::kString});
  }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(size_t /*size*/) override { return Begin('{'); }
  bool end_object() override { return End('}'); }
  bool start_array(size_t /*size*/) override {
    return keys_.empty() ? Stop("each line has to be an object; `jq -c '.[]'` converts an array to this form")
                         : Begin('[');
  }
  bool end_array() override { return End(']'); }
  bool key(string_t& name) override {
    if (!keys_.back().insert(name).second) return Stop("an object has the key \"" + name + "\" twice");
    if (keys_.size() == 1) members_.emplace_back(name, Field());
    else Append(Json(name).dump() + ":");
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
  return is_structured && Json::accept(text) ? text : Json(text).dump();
}

StatusOr<std::unique_ptr<JsonLinesReader>> JsonLinesReader::Open(const std::string& path, const std::string& encoding,
                                                                 const LineSet& skipped) {
  auto reader = std::make_unique<JsonLinesReader>();
  reader->skipped_ = skipped;
  ASSIGN_OR_RETURN(reader->source_, TextSource::Open(path, encoding));
  RETURN_IF_ERROR(reader->FindNames());
  reader->text_.clear();
  reader->at_ = 0;
  reader->line_ = 0;
  ASSIGN_OR_RETURN(reader->source_, TextSource::Open(path, encoding));
  return reader;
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
    ASSIGN_OR_RETURN(const bool more, NextLine(line));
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
  ASSIGN_OR_RETURN(const bool more, NextLine(line));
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
