#include "sql/session/routines/redis_calls.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/redis_call.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {

namespace {

class SessionRedisCall final : public RedisCall {
 public:
  SessionRedisCall(RoutineSql& sql, RedisCalls::Statements& statements, std::span<const std::string_view> words)
      : sql_(sql), format_(sql.parts().state.eval.format), statements_(statements), words_(words) {}

  std::span<const std::string_view> words() const override { return words_; }
  std::string user() const override { return std::string(format_.session->current_user()); }
  uint32_t role() const override { return sql_.parts().roles.acting(); }
  std::string database() const override { return std::string(format_.session->current_database()); }

  void WatchRemovals(const bool& is_removing) override { is_removing_ = &is_removing; }

  StatusOr<CatalogTxn*> Tables() override {
    RETURN_IF_ERROR(sql_.parts().names.Refresh());
    return &sql_.parts().catalog.Get();
  }

  StatusOr<uint64_t> Run(std::string_view text, const BindParameters& parameters, ResultSink& sink) override {
    ASSIGN_OR_RETURN(const auto parsed, FindParsed(text));
    RoutinePlan plan;
    plan.has_built_in_names = true;
    const bool* const outer = std::exchange(sql_.parts().state.is_removing, is_removing_);
    const Status prepared = sql_.Prepare(parsed, nullptr, {}, plan);
    sql_.parts().state.is_removing = outer;
    RETURN_IF_ERROR(prepared);
    RoutineQuery query{plan.compiled};
    const std::vector<Type>& types = plan.compiled->parameter_types;
    if (types.size() != parameters.values.size()) return InternalError("a Redis command has the wrong parameters");
    for (size_t i = 0; i < types.size(); ++i) {
      Datum& value = query.parameters.emplace_back();
      const std::optional<std::string_view>& bytes = parameters.values[i];
      if (!bytes) continue;
      const bool is_text = FormatOf(parameters.formats, i) == 0;
      if (is_text) RETURN_IF_ERROR(CheckText(*bytes));
      ASSIGN_OR_RETURN(value, is_text ? ParseBounded(types[i], *bytes, format_) : ReceiveBinary(types[i], *bytes));
    }
    const FormatCodes as_text;
    sink.StartRows(plan.compiled->result, as_text, format_);
    return sql_.Run(query, [&](std::span<const Datum> row) { return sink.Row(row); });
  }

 private:
  StatusOr<std::shared_ptr<const ParsedStatement>> FindParsed(std::string_view text) {
    constexpr size_t kStatementsMax = 64;
    if (const auto found = statements_.find(text); found != statements_.end()) return found->second;
    if (statements_.size() == kStatementsMax) statements_.clear();
    ASSIGN_OR_RETURN(std::vector<ParsedStatement> parsed, Parse(text));
    return statements_[std::string(text)] = std::make_shared<const ParsedStatement>(std::move(parsed.at(0)));
  }

  RoutineSql& sql_;
  const FormatContext& format_;
  RedisCalls::Statements& statements_;
  const std::span<const std::string_view> words_;
  const bool* is_removing_ = nullptr;
};

}  // namespace

StatusOr<std::string> RedisCalls::Call(std::string_view words) {
  SessionState& state = sql_.parts().state;
  if (!state.shared.services.redis) return UnsupportedError("orrery.redis() on this node");
  const Datum packed = Datum::Bytes(words);
  const Array array = Array::Unpack(packed);
  std::vector<std::string_view> views;
  views.reserve(array.elements.size());
  for (const Datum& word : array.elements) views.push_back(word.as_bytes());
  SessionRedisCall call(sql_, statements_, views);
  return state.shared.services.redis(state.context, call);
}

}  // namespace orrery::sql
