// The evaluators of special forms (special_form.h). The last argument of each is the encoded form.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/special_form.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

inline SpecialForm FormOfArguments(Args args) { return SpecialForm::Decode(args.back().as_bytes()); }

// json_constructors.cc
Status EvaluateJsonConstructor(EvalContext& context, Args args, Datum* out);
const Aggregate& JsonFormAggregate();
// json_agg_strict, jsonb_object_agg_unique and their relatives.
std::unique_ptr<const Aggregate> NewNamedJsonAggregate(std::string_view name);
// The JSON text of a string or bytea, which is not checked.
StatusOr<std::string_view> JsonTextOfString(const FormArgument& argument, const Datum& value);

// json_queries.cc
Status EvaluateJsonQuery(EvalContext& context, Args args, Datum* out);
// A row has the current item and its ordinal for each path, and then the values of PASSING.
Status EmitJsonTable(EvalContext& context, Args args, const EmitRow& emit);

// xml_constructors.cc
Status EvaluateXmlConstructor(EvalContext& context, Args args, Datum* out);
void RegisterXmlConstructors(EvaluatorTable& table);
const Aggregate& XmlAggregate();

// xpath.cc. Precondition: the text is well-formed, and has no declaration.
StatusOr<std::string> IndentedXml(const EvalContext& context, std::string_view content);
// xml_type.cc
bool IsXmlDocumentText(std::string_view text);

// xpath.cc. A row has its ordinal, and then a value for each path after the first, which finds the rows.
Status EmitXmlTable(EvalContext& context, Args args, const EmitRow& emit);

}  // namespace orrery::sql
