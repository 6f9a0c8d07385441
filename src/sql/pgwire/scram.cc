#include "sql/pgwire/scram.h"

#include <algorithm>

#include "sql/pgwire/errors.h"

namespace orrery::sql::pgwire {
namespace {

constexpr std::string_view kEndPoint = "tls-server-end-point";
constexpr size_t kProofBytes = 32;

Status Malformed(std::string_view detail) { return ProtocolViolation("malformed SCRAM message").WithDetail(detail); }

// What stands first in `text`, as errors show it: PostgreSQL's strings end with a zero byte.
std::string FirstOf(std::string_view text) {
  const uint8_t c = text.empty() ? uint8_t{0} : uint8_t(text[0]);
  if (c >= 0x21 && c <= 0x7E) return {char(c)};
  constexpr std::string_view kDigits = "0123456789abcdef";
  return std::string("0x") + kDigits[c >> 4] + kDigits[c & 15];
}

// The value up to the next comma; `rest` goes on behind it.
std::string_view TakeValue(std::string_view& rest) {
  const size_t comma = rest.find(',');
  const std::string_view value = rest.substr(0, comma);
  rest.remove_prefix(comma == std::string_view::npos ? rest.size() : comma + 1);
  return value;
}

StatusOr<std::string_view> TakeAttribute(std::string_view& rest, char name) {
  if (!rest.starts_with(name)) {
    return Malformed("Expected attribute " + Quoted({&name, 1}) + " but found " + Quoted(FirstOf(rest)) + ".");
  }
  rest.remove_prefix(1);
  if (!rest.starts_with('=')) return Malformed("Expected character \"=\" for attribute " + Quoted({&name, 1}) + ".");
  rest.remove_prefix(1);
  return TakeValue(rest);
}

struct Attribute {
  char name = 0;
  std::string_view value;
};
StatusOr<Attribute> TakeAnyAttribute(std::string_view& rest) {
  if (rest.empty()) return Malformed("Attribute expected, but found end of string.");
  const char name = rest[0];
  const bool is_letter = (name >= 'A' && name <= 'Z') || (name >= 'a' && name <= 'z');
  if (!is_letter) return Malformed("Attribute expected, but found invalid character " + Quoted(FirstOf(rest)) + ".");
  ASSIGN_OR_RETURN(const std::string_view value, TakeAttribute(rest, name));
  return Attribute{name, value};
}

Status TakeComma(std::string_view& rest) {
  if (!rest.starts_with(',')) return Malformed("Comma expected, but found character " + Quoted(FirstOf(rest)) + ".");
  rest.remove_prefix(1);
  return OkStatus();
}

Status CheckWhole(std::string_view message) {
  if (message.empty()) return Malformed("The message is empty.");
  if (message.find('\0') != std::string_view::npos) return Malformed("Message length does not match input length.");
  return OkStatus();
}

std::string Xor(std::string_view a, std::string_view b) {
  std::string out(a);
  for (size_t i = 0; i < out.size(); ++i) out[i] = char(uint8_t(out[i]) ^ uint8_t(b[i]));
  return out;
}

}  // namespace

std::vector<std::string_view> ScramServer::Mechanisms() const {
  if (end_point_.empty()) return {kScramSha256};
  return {kScramSha256Plus, kScramSha256};
}

Status ScramServer::ReadBindingFlag(std::string_view& rest) {
  binding_flag_ = rest[0];
  switch (binding_flag_) {
    case 'n':
    case 'y':
      if (is_bound_) {
        return Malformed(
            "The client selected SCRAM-SHA-256-PLUS, but the SCRAM message does not include channel "
            "binding data.");
      }
      if (binding_flag_ == 'y' && !end_point_.empty()) {  // somebody between the two has taken PLUS off the offer
        return Status(Code::kPermissionDenied, "28000", "SCRAM channel binding negotiation error")
            .WithDetail(
                "The client supports SCRAM channel binding but thinks the server does not.  However, this "
                "server does support channel binding.");
      }
      rest.remove_prefix(1);
      return TakeComma(rest);
    case 'p': {
      if (!is_bound_) {
        return Malformed(
            "The client selected SCRAM-SHA-256 without channel binding, but the SCRAM message includes "
            "channel binding data.");
      }
      ASSIGN_OR_RETURN(const std::string_view type, TakeAttribute(rest, 'p'));
      if (type == kEndPoint) return OkStatus();
      std::string shown(type.substr(0, 30));
      for (char& c : shown) c = c >= 0x21 && c <= 0x7E ? c : '?';
      return ProtocolViolation("unsupported SCRAM channel-binding type " + Quoted(shown));
    }
    default: return Malformed("Unexpected channel-binding flag " + Quoted(FirstOf(rest)) + ".");
  }
}

StatusOr<std::string> ScramServer::Begin(std::string_view mechanism, std::string_view message) {
  is_bound_ = mechanism == kScramSha256Plus && !end_point_.empty();
  if (!is_bound_ && mechanism != kScramSha256) {
    return ProtocolViolation("client selected an invalid SASL authentication mechanism");
  }
  RETURN_IF_ERROR(CheckWhole(message));
  std::string_view rest = message;
  RETURN_IF_ERROR(ReadBindingFlag(rest));
  if (rest.starts_with('a')) {
    return Status(Code::kUnimplemented, "0A000", "client uses authorization identity, but it is not supported");
  }
  if (!rest.starts_with(',')) {
    return Malformed("Unexpected attribute " + Quoted(FirstOf(rest)) + " in client-first-message.");
  }
  rest.remove_prefix(1);
  const std::string_view bare = rest;
  if (rest.starts_with('m')) {
    return Status(Code::kUnimplemented, "0A000", "client requires an unsupported SCRAM extension");
  }
  RETURN_IF_ERROR(TakeAttribute(rest, 'n').status());  // the user's name: that of the start-up packet counts
  ASSIGN_OR_RETURN(const std::string_view client_nonce, TakeAttribute(rest, 'r'));
  if (std::any_of(client_nonce.begin(), client_nonce.end(), [](char c) { return c < 0x21 || c > 0x7E; })) {
    return ProtocolViolation("non-printable characters in SCRAM nonce");
  }
  while (!rest.empty()) RETURN_IF_ERROR(TakeAnyAttribute(rest).status());

  nonce_.insert(0, client_nonce);
  std::string answer = "r=" + nonce_ + ",s=" + ToBase64(verifier_.salt) + ",i=" + std::to_string(verifier_.iterations);
  exchanged_ = std::string(bare) + "," + answer + ",";
  return answer;
}

Status ScramServer::CheckBinding(std::string_view attribute) const {
  if (is_bound_) {
    const std::string expected = ToBase64("p=" + std::string(kEndPoint) + ",," + end_point_);
    if (attribute == expected) return OkStatus();
    return {Code::kPermissionDenied, "28000", "SCRAM channel binding check failed"};
  }
  if (attribute == ToBase64(std::string{binding_flag_} + ",,")) return OkStatus();
  return ProtocolViolation("unexpected SCRAM channel-binding attribute in client-final-message");
}

// The client shows that it knows the key whose hash is stored: it hides the key under a signature of this exchange.
bool ScramServer::IsRightProof(std::string_view proof, std::string_view auth_message) const {
  const std::string client_key = Xor(proof, HmacSha256(verifier_.stored_key, auth_message));
  return IsSameSecret(Sha256(client_key), verifier_.stored_key);
}

StatusOr<std::optional<std::string>> ScramServer::Finish(std::string_view message) {
  RETURN_IF_ERROR(CheckWhole(message));
  std::string_view rest = message;
  ASSIGN_OR_RETURN(const std::string_view binding, TakeAttribute(rest, 'c'));
  RETURN_IF_ERROR(CheckBinding(binding));
  ASSIGN_OR_RETURN(const std::string_view nonce, TakeAttribute(rest, 'r'));
  Attribute attribute;
  size_t proof_at = 0;
  do {
    proof_at = message.size() - rest.size();
    ASSIGN_OR_RETURN(attribute, TakeAnyAttribute(rest));
  } while (attribute.name != 'p');
  const std::optional<std::string> proof = FromBase64(attribute.value);
  if (!proof || proof->size() != kProofBytes) return Malformed("Malformed proof in client-final-message.");
  if (!rest.empty()) return Malformed("Garbage found at the end of client-final-message.");
  if (nonce != nonce_) return ProtocolViolation("invalid SCRAM response").WithDetail("Nonce does not match.");

  const std::string auth_message = exchanged_ + std::string(message.substr(0, proof_at - 1));
  const bool is_right = IsRightProof(*proof, auth_message);  // computed for everybody: it takes time
  if (!is_right || access_ == Access::kNever) return std::optional<std::string>();
  return std::optional("v=" + ToBase64(HmacSha256(verifier_.server_key, auth_message)));
}

}  // namespace orrery::sql::pgwire
