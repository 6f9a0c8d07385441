// What the commands of dbctl share that use the gRPC API (proto/): who calls, a call, its errors.
#pragma once

#include <google/protobuf/message.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cli/dbctl.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

struct ApiSettings : Settings {
  std::string database = "postgres";
};

// With the options that these commands have.
CLI::App* AddApiCommand(CLI::App& parent, const char* name, const char* help,
                        std::function<int(const ApiSettings&)> run,
                        const std::vector<std::string>& formats = {"table", "json"});

using TakeAnswer = std::function<Status(std::string_view bytes)>;
// `method`: "Sql/Query". Errors have the server's fields.
Status CallApi(const ApiSettings& settings, std::string_view method, const google::protobuf::Message& request,
               const TakeAnswer& take);
// An administrative method (server/administration.h) with a login. Nothing: the node takes no login for it.
std::optional<StatusOr<std::string>> AskWithLogin(const Settings& settings, runtime::Method method,
                                                  std::string_view request);
template <class Response>
StatusOr<Response> AskApi(const ApiSettings& settings, std::string_view method,
                          const google::protobuf::Message& request) {
  Response response;
  RETURN_IF_ERROR(CallApi(settings, method, request, [&](std::string_view bytes) {
    return response.ParseFromArray(bytes.data(), int(bytes.size())) ? OkStatus() : DataLossError("malformed response");
  }));
  return response;
}

}  // namespace orrery::cli
