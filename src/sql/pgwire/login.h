// Login: from a start-up packet to a client that is known, by the rule that speaks of it. It appends what the server
// says to a buffer and gets the client's answers one by one. Errors are what the client is told, and the end.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/client_session.h"
#include "sql/pgwire/scram.h"

namespace orrery::sql::pgwire {

class Login {
 public:
  enum class Step : uint8_t { kAsks, kDone };

  // `visit` outlives it.
  Login(Visit& visit, const SessionStart& start) : visit_(visit), start_(start) {}

  StatusOr<Step> Begin(const runtime::Context& context, std::string& out);
  // The body of a message that answers. May wait: a wrong password is not answered at once. Precondition: kAsks.
  StatusOr<Step> Answer(const runtime::Context& context, std::string_view body, std::string& out);
  // What is asked for, in PostgreSQL's errors about another message.
  std::string_view expected() const { return scram_ ? "SASL response" : "password response"; }
  // The role that had the user's name when the login began; 0 if there was none. Precondition: kDone.
  RoleId role() const {
    const RoleDescriptor* const found = access_ ? access_->Find(start_.user) : nullptr;
    return found != nullptr ? found->id : 0;
  }
  // SessionInfo::system_user. Precondition: kDone.
  std::string SystemUser() const;
  // For log and audit; once, when it is over.
  void Tell(const Status& outcome) const;

 private:
  Status FindRule(const runtime::Context& context);
  Status CheckCertificate() const;
  void AskForProof(const runtime::Context& context, std::string& out);
  StatusOr<Step> AnswerScram(const runtime::Context& context, std::string_view body, std::string& out);
  StatusOr<Step> AnswerPassword(const runtime::Context& context, std::string_view body);
  // The client has shown its password, if one was asked for.
  StatusOr<Step> Enter();
  Status Refuse(const runtime::Context& context);
  void FindVerifier(const runtime::Context& context);
  std::string_view tls_binding() const { return start_.tls ? std::string_view(start_.tls->end_point_binding) : ""; }

  Visit& visit_;
  const SessionStart& start_;
  AccessPtr access_;
  Gatekeeper::Rules rules_;
  const AuthenticationRule* rule_ = nullptr;  // of rules_
  ScramVerifier verifier_;
  ScramServer::Access proof_ = ScramServer::Access::kNever;
  std::optional<ScramServer> scram_;
  bool has_begun_ = false;  // SCRAM: the first of two messages is there
  std::string reason_;      // why it failed, for the server's own eyes
};

}  // namespace orrery::sql::pgwire
