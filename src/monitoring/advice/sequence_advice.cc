#include "monitoring/advice/sequence_advice.h"

#include <cstdint>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "orrery/sql/parser/parser.h"

namespace orrery::monitoring {

std::optional<Advice> AdviseOnSequence(const sql::Table& sequence,
                                       std::span<const sql::StatementRecord* const> statements) {
  constexpr uint64_t kCallsMin = 1000;
  if (sequence.descriptor.sequence.cache > 1 || sequence.descriptor.temporary) return std::nullopt;
  uint64_t calls = 0;
  for (const sql::StatementRecord* const statement : statements) {
    const std::string text = absl::AsciiStrToLower(statement->text);
    if (absl::StrContains(text, "insert") || absl::StrContains(text, "nextval")) calls += statement->calls;
  }
  if (calls < kCallsMin) return std::nullopt;
  const std::string name = sql::QuoteIdentifier(sequence.schema_name) + "." + sql::QuoteIdentifier(sequence.name());
  return Advice{
      "ordered sequence", name,
      absl::StrCat(calls, " statements drew from this sequence, which costs a round trip on all nodes but one. ",
                   "CACHE avoids that. Apply it only if no program takes the highest value for the latest row."),
      "ALTER SEQUENCE " + name + " CACHE 100", "ALTER SEQUENCE " + name + " CACHE 1"};
}

}  // namespace orrery::monitoring
