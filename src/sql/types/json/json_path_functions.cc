// jsonb_path_exists and its kin, @? and @@.
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/json/json_path_eval.h"
#include "sql/types/text/patterns.h"

namespace orrery::sql {
namespace {

using Run = JsonPathRun;

// target, path, vars, silent; the last two may be left out. `use` gets the run.
template <Run::Zones kZones, class Use>
Status WithRun(EvalContext& context, Args args, const Use& use) {
  ASSIGN_OR_RETURN(const std::shared_ptr<const JsonPath> path, CachedJsonPath(context, args[1].as_bytes()));
  const Jsonb variables =
      args.size() > 2 ? Jsonb::Of(args[2]) : Jsonb(JsonKind::kObject, std::string_view("\0\0\0\0\1\0", 6));
  if (!variables.is_object()) {
    return InvalidParameter("\"vars\" argument is not an object")
        .WithDetail("Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.");
  }
  const bool silent = args.size() > 3 && args[3].as_bool();
  Run run(context, *path, Jsonb::Of(args[0]), variables, silent ? Run::Faults::kSilent : Run::Faults::kRaised, kZones);
  return use(run, silent);
}

template <Run::Zones kZones>
Status PathExists(EvalContext& context, Args args, Datum* out) {
  return WithRun<kZones>(context, args, [&](Run& run, bool) -> Status {
    ASSIGN_OR_RETURN(const Run::Found found, run.Query(nullptr));
    *out = found == Run::Found::kError ? Datum() : Datum::Bool(found == Run::Found::kSome);
    return OkStatus();
  });
}

template <Run::Zones kZones>
Status PathMatch(EvalContext& context, Args args, Datum* out) {
  return WithRun<kZones>(context, args, [&](Run& run, bool silent) -> Status {
    Run::Items items;
    RETURN_IF_ERROR(run.Query(&items).status());
    *out = Datum();
    if (items.size() == 1 && !items[0].time) {
      const JsonKind kind = items[0].json.kind();
      if (kind == JsonKind::kNull) return OkStatus();
      if (kind == JsonKind::kTrue || kind == JsonKind::kFalse) {
        *out = Datum::Bool(kind == JsonKind::kTrue);
        return OkStatus();
      }
    }
    return silent ? OkStatus() : Status(Code::kInvalidArgument, "22038", "single boolean result is expected");
  });
}

template <Run::Zones kZones>
Status PathQueryArray(EvalContext& context, Args args, Datum* out) {
  return WithRun<kZones>(context, args, [&](Run& run, bool) -> Status {
    Run::Items items;
    RETURN_IF_ERROR(run.Query(&items).status());
    JsonbWriter writer;
    writer.BeginArray();
    for (const Run::Item& item : items) run.Write(item, writer);
    writer.End();
    ASSIGN_OR_RETURN(*out, writer.Finish());
    return OkStatus();
  });
}

template <Run::Zones kZones>
Status PathQueryFirst(EvalContext& context, Args args, Datum* out) {
  return WithRun<kZones>(context, args, [&](Run& run, bool) -> Status {
    Run::Items items;
    RETURN_IF_ERROR(run.Query(&items).status());
    *out = items.empty() ? Datum() : run.ToDatum(items[0]);
    return OkStatus();
  });
}

template <Run::Zones kZones>
Status PathQuery(EvalContext& context, Args args, const EmitRow& emit) {
  return WithRun<kZones>(context, args, [&](Run& run, bool) -> Status {
    Run::Items items;
    RETURN_IF_ERROR(run.Query(&items).status());
    for (const Run::Item& item : items) {
      const Datum row[] = {run.ToDatum(item)};
      RETURN_IF_ERROR(emit(row));
    }
    return OkStatus();
  });
}

// The operators are silent.
template <Evaluator kFunction>
Status SilentOperator(EvalContext& context, Args args, Datum* out) {
  JsonbWriter none;
  none.BeginObject();
  none.End();
  ASSIGN_OR_RETURN(const Datum variables, none.Finish());
  const Datum all[] = {args[0], args[1], variables, Datum::Bool(true)};
  return kFunction(context, std::span<const Datum>(all), out);
}

template <Run::Zones kZones>
void RegisterPathFunctions(EvaluatorTable& table, const std::string& suffix) {
  table.Add("jsonb_path_exists" + suffix, &PathExists<kZones>);
  table.Add("jsonb_path_match" + suffix, &PathMatch<kZones>);
  table.Add("jsonb_path_query_array" + suffix, &PathQueryArray<kZones>);
  table.Add("jsonb_path_query_first" + suffix, &PathQueryFirst<kZones>);
  table.AddRows("jsonb_path_query" + suffix, &PathQuery<kZones>);
}

}  // namespace

StatusOr<std::shared_ptr<const JsonPath>> CachedJsonPath(EvalContext& context, std::string_view text) {
  if (context.cache == nullptr) return ParseJsonPath(text);
  auto& known = context.cache->rep().json_paths;
  if (const auto found = known.find(text); found != known.end()) return found->second;
  ASSIGN_OR_RETURN(std::shared_ptr<const JsonPath> path, ParseJsonPath(text));
  if (known.size() >= EvalCache::Rep::kEntriesMax) known.clear();
  known.emplace(text, path);
  return path;
}

void RegisterJsonPathFunctions(EvaluatorTable& table) {
  RegisterPathFunctions<Run::Zones::kRefused>(table, "");
  RegisterPathFunctions<Run::Zones::kUsed>(table, "_tz");
  table.Add("jsonb_path_exists_opr", &SilentOperator<&PathExists<Run::Zones::kRefused>>);
  table.Add("jsonb_path_match_opr", &SilentOperator<&PathMatch<Run::Zones::kRefused>>);
}

}  // namespace orrery::sql
