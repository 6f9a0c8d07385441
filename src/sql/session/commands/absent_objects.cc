#include "sql/session/commands/absent_objects.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_state.h"

namespace orrery::sql {
namespace {

std::string Dotted(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? "" : ".") + name;
  return out;
}

}  // namespace

Status AbsentObjects::Drop(const DropAbsent& statement, ResultSink& sink) {
  for (const DropAbsent::Object& object : statement.objects) {
    const Status missing = Missing(statement, object);
    if (!statement.if_exists || missing.code() != Code::kNotFound) return missing;
    state_.Warn(sink, Severity::kNotice, "00000", std::string(missing.message()) + ", skipping");
  }
  return OkStatus();
}

Status AbsentObjects::Missing(const DropAbsent& statement, const DropAbsent::Object& object) {
  static constexpr std::pair<std::string_view, std::string_view> kBuiltIn[] = {
      {"language", "c"},         {"language", "internal"},   {"language", "plpgsql"},    {"language", "sql"},
      {"access method", "brin"}, {"access method", "btree"}, {"access method", "gin"},   {"access method", "gist"},
      {"access method", "hash"}, {"access method", "heap"},  {"access method", "spgist"}};
  for (const auto& [kind, name] : kBuiltIn)
    if (statement.kind == kind && object.names.back() == name)
      return UnsupportedError("DROP of the built-in " + std::string(kind) + " " + std::string(name));
  return {Code::kNotFound, "42704", std::string(statement.kind) + " \"" + Dotted(object.names) + "\" does not exist"};
}

}  // namespace orrery::sql
