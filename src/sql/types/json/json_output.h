// SQL values as JSON: to_json, to_jsonb and all that is built of them. Pure functions of their arguments and the
// context.
#pragma once

#include <string>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/jsonb.h"

namespace orrery::sql {

enum class JsonBreaks : uint8_t { kNone, kLines };  // a line for each element or field of the value itself

// A value, or null, as to_json writes it.
Status AppendJson(const EvalContext& context, Oid type, const Datum& value, std::string& out,
                  JsonBreaks breaks = JsonBreaks::kNone);
// As to_jsonb has it.
Status WriteJsonb(const EvalContext& context, Oid type, const Datum& value, JsonbWriter& out);
// The text that makes a value the key of an object. 22023 for what is no scalar.
StatusOr<std::string> JsonKeyText(const EvalContext& context, Oid type, const Datum& value);
// Whether its JSON is an array or object that SQL knew as such: lists of those get a line for each.
bool IsJsonStructure(Oid type);

}  // namespace orrery::sql
