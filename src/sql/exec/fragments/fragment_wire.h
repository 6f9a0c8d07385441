// The messages of Method::kFragment (docs/formats/fragments.md). Pure.
#pragma once

#include <string>
#include <string_view>

#include "sql/exec/fragments/fragment.h"

namespace orrery::sql::columnar {

// What another node can do of a fragment: its steps up to the first that needs a user-defined object, or a join table
// that is too large to send. A filter of that table's keys is sent instead.
struct Program {
  std::string bytes;  // empty if not even the scan can be sent
  size_t steps = 0;   // without that filter
};
Program EncodeFragment(const Fragment& fragment, const QueryEngineOptions& node);

std::string EncodeRequest(const Program& program, const Assignment& assignment);
StatusOr<Fragment> DecodeRequest(std::string_view bytes, const QueryEngineOptions& node, Assignment& assignment);
std::string EncodeOutcome(const StatusOr<Outcome>& outcome);
StatusOr<Outcome> DecodeOutcome(std::string_view bytes, const Program& program);

}  // namespace orrery::sql::columnar
