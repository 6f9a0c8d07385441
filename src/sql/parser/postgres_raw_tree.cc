// The library's longjmp stays inside it: no C++ object with a destructor is in a frame that it skips.
#include "sql/parser/postgres_raw_tree.h"

#include <algorithm>
#include <cstdlib>

extern "C" {
#include "pg_query_internal.h"
}
#undef DEBUG

namespace orrery::sql {
namespace {

// The library reports no SQLSTATE.
std::string_view StateOfMessage(std::string_view message) {
  const auto has = [&](std::string_view part) { return message.find(part) != std::string_view::npos; };
  if (has("escape") && has("Unicode")) return "22025";
  if (message.ends_with(" not yet implemented") || message.ends_with(" is not implemented")) return "0A000";
  if (message.starts_with("role name ")) return "42939";
  if (message.starts_with("unrecognized partitioning strategy") || message.starts_with("unrecognized JSON encoding"))
    return "22023";
  return has("encoding") || has("invalid byte") ? "22021" : "42601";
}

}  // namespace

RawTree::RawTree(const std::string& text, Dialect dialect, std::span<const size_t> later_syntax)
    : scan_{.text = text, .dialect = dialect, .later_syntax = later_syntax, .numbers = {}, .error = {}},
      context_(pg_query_enter_memory_context()) {
  const ScanScope scope(scan_);
  const PgQueryInternalParsetreeAndError result = pg_query_raw_parse(text.c_str(), PG_QUERY_PARSE_DEFAULT);
  std::free(result.stderr_buffer);
  statements_ = result.tree;
  error_ = result.error;
}

RawTree::~RawTree() {
  if (error_ != nullptr) pg_query_free_error(error_);
  pg_query_exit_memory_context(context_);
}

Status RawTree::status() const {
  if (error_ == nullptr || !scan_.error.ok()) return scan_.error;
  const std::string message = Text(error_->message);
  if (message.find("memory exhausted") != std::string::npos || message.find("stack depth") != std::string::npos)
    return Status(Code::kResourceExhausted, "54001", "stack depth limit exceeded")
        .WithHint("Nest expressions and subqueries less deeply.");
  if (message.find("out of memory") != std::string::npos) return {Code::kResourceExhausted, "53200", message};
  return Status(Code::kInvalidArgument, StateOfMessage(message), message).WithPosition(std::max(error_->cursorpos, 0));
}

}  // namespace orrery::sql
