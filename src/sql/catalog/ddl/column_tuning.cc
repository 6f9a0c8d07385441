#include "orrery/sql/catalog/column_tuning.h"

#include <cstdlib>

#include "orrery/sql/types/text_search.h"

namespace orrery::sql {
namespace {

std::string LowerCase(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  return out;
}

}  // namespace

char StorageOfType(const TypeInfo& type) {
  if (type.oid == oid::kNumeric || type.oid == oid::kInet || type.oid == oid::kCidr) return 'm';
  return type.length == -1 && type.oid != kTsQuery ? 'x' : 'p';
}

StatusOr<char> StorageNamed(std::string_view word) {
  const std::string name = LowerCase(word);
  if (name == "plain") return 'p';
  if (name == "external") return 'e';
  if (name == "extended") return 'x';
  if (name == "main") return 'm';
  return Status(Code::kInvalidArgument, "22023", "invalid storage type \"" + std::string(word) + "\"");
}

StatusOr<char> TunedStorage(std::string_view word, Oid type) {
  if (word.empty() || word == "default") return '\0';
  ASSIGN_OR_RETURN(const char storage, StorageNamed(word));
  const char own = FindType(type) == nullptr ? 'p' : StorageOfType(*FindType(type));
  if (own == 'p' && storage != 'p')
    return Status(Code::kUnimplemented, "0A000",
                  "column data type " + FormatType({type}) + " can only have storage PLAIN");
  return storage == own ? '\0' : storage;
}

StatusOr<char> CompressionNamed(std::string_view word, Oid type) {
  if (word.empty() || word == "default") return '\0';
  const TypeInfo* const info = FindType(type);
  if (info == nullptr || StorageOfType(*info) == 'p') {
    return Status(Code::kUnimplemented, "0A000",
                  "column data type " + FormatType({type, -1}) + " does not support compression");
  }
  if (word == "pglz") return 'p';
  if (word == "lz4") return 'l';
  return Status(Code::kInvalidArgument, "22023", "invalid compression method \"" + std::string(word) + "\"");
}

AnalyzedAs HowToAnalyze(const ColumnDescriptor& column, size_t default_target) {
  AnalyzedAs out{.target = default_target};
  if (!column.tuning) return out;
  if (column.tuning->statistics) out.target = *column.tuning->statistics;
  constexpr std::string_view kDistinct = "n_distinct=";
  for (const std::string& option : column.tuning->options) {
    if (option.starts_with(kDistinct)) out.distinct = std::strtod(option.c_str() + kDistinct.size(), nullptr);
  }
  return out;
}

}  // namespace orrery::sql
