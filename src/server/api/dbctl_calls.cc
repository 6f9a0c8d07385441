#include "server/api/dbctl_calls.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/base/wire.h"
#include "orrery/sql/types/password.h"
#include "server/administration.h"

namespace orrery::server {

std::string DbctlCalls::TicketFor(uint64_t job) const {
  const std::string number = std::to_string(job);
  return number + "." + sql::ToBase64(sql::HmacSha256(secret_, "job " + number));
}

std::optional<uint64_t> DbctlCalls::JobOfTicket(const runtime::RpcCall& call) const {
  const std::string ticket = call.Header(kJobTicketHeader).value_or("");
  uint64_t job = 0;
  std::from_chars(ticket.data(), ticket.data() + ticket.size(), job);
  if (!sql::IsSameSecret(ticket, TicketFor(job))) return std::nullopt;
  return job;
}

Status DbctlCalls::Serve(const runtime::Context& context, runtime::RpcCall& call) {
  const std::vector<runtime::Method> methods = AdministrativeMethods();
  const auto method = std::ranges::find(methods, std::string(call.method()), DbctlPathOf);
  if (method == methods.end())
    return {Code::kUnimplemented, "0A000", "there is no method " + std::string(call.method())};
  const std::optional<uint64_t> own_job = *method == runtime::Method::kJob ? JobOfTicket(call) : std::nullopt;
  if (!own_job) RETURN_IF_ERROR(login_.CheckSuperuser(context, CredentialsOf(call)));

  ASSIGN_OR_RETURN(const auto request, call.Read(context));
  if (!request) return {Code::kInvalidArgument, "08P01", "the call has no request"};
  if (own_job) {
    backup_jobs::JobRequest question;
    RETURN_IF_ERROR(wire::Decode(*request, question));
    if (question.job != *own_job) return {Code::kPermissionDenied, "42501", "the ticket belongs to another job"};
  }
  ASSIGN_OR_RETURN(const std::string answer, run_(context, *method, *request));
  RETURN_IF_ERROR(call.Write(context, answer));
  if (*method != runtime::Method::kStartJob) return OkStatus();
  backup_jobs::StartJobResponse started;
  RETURN_IF_ERROR(wire::Decode(answer, started));
  return call.Write(context, TicketFor(started.job));
}

}  // namespace orrery::server
