#include "sql/pgwire/function_call.h"

#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/types/large_objects.h"
#include "orrery/sql/types/text_io.h"
#include "sql/pgwire/codec.h"
#include "sql/pgwire/errors.h"

namespace orrery::sql::pgwire {
namespace {

class FunctionResult final : public NoAnswer {
 public:
  void StartRows(std::span<const ResultColumn> columns, const FormatCodes&, const FormatContext&) override {
    type_ = columns[0].type.oid;
  }
  Status Row(std::span<const Datum> values) override {
    value_ = values[0].Owned();
    return OkStatus();
  }
  void AppendResponse(int16_t format, std::string& out) const {
    std::string bytes;
    if (!value_.is_null()) format == 0 ? AppendText(type_, value_, {}, bytes) : AppendBinary(type_, value_, bytes);
    const size_t message = BeginMessage(out, 'V');
    AppendInt32(out, value_.is_null() ? -1 : int32_t(bytes.size()));
    out += bytes;
    EndMessage(out, message);
  }

 private:
  Oid type_ = 0;
  Datum value_;
};

}  // namespace

Status RunFunctionCall(const runtime::Context& context, ClientSession& session, std::string_view body,
                       std::string& out) {
  constexpr std::string_view kName("\0call", 5);  // which no client can give a statement or portal
  FieldReader in(body);
  const std::string_view function = LargeObjectFunctionName(Oid(in.Int32()));
  if (function.empty()) return UnsupportedError("a function call message other than for large objects");
  if (in.rest_bytes() < sizeof(int16_t)) return ProtocolViolation("invalid message format");
  // The rest is a Bind message without its two names and its count of result formats.
  std::string rest(2, '\0');
  rest += in.Bytes(in.rest_bytes() - sizeof(int16_t));
  AppendInt16(rest, 1);
  rest += in.Bytes(sizeof(int16_t));
  BindMessage bind;
  RETURN_IF_ERROR(DecodeBind(rest, bind));
  std::string text = "SELECT pg_catalog." + std::string(function) + "(";
  for (size_t i = 1; i <= bind.parameters.values.size(); ++i) text += (i > 1 ? ", $" : "$") + std::to_string(i);
  FunctionResult result;
  Status status = session.Parse(context, kName, text + ")", {}, result);
  if (status.ok()) status = session.Bind(context, kName, kName, bind.parameters, {}, result);
  if (status.ok()) status = session.Execute(context, kName, 0, AfterExecute::kSync, result).status();
  for (const Status& step : {session.ClosePortal(kName), session.CloseStatement(kName), session.Sync(context)})
    if (status.ok()) status = step;
  if (status.ok()) result.AppendResponse(FormatOf(bind.result_formats, 0), out);
  return status;
}

}  // namespace orrery::sql::pgwire
