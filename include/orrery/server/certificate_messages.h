// Messages by which a new machine gets its certificate from a node that has the authority's key. It has nothing to show
// but a token, and knows the authority by the fingerprint in it. docs/formats/admin_messages.md has the fields.
#pragma once

#include <string>
#include <vector>

#include "orrery/runtime/transport.h"

namespace orrery::server {

struct CertificateRequest {
  std::string token;  // its name and its secret
  std::string secret;
  std::string public_key;  // PEM, as all that follows
  std::vector<std::string> hosts;
  template <class V>
  void Visit(V& v) {
    v(1, token);
    v(2, secret);
    v(3, public_key);
    v(4, hosts);
  }
};
struct CertificateResponse {
  std::string certificate;
  template <class V>
  void Visit(V& v) {
    v(1, certificate);
  }
};

// For whom a method is, whatever the peer can show. With TLS all others are for nodes.
inline std::vector<runtime::Method> MethodsForStrangers() {
  return {runtime::Method::kAuthority, runtime::Method::kCertificate};
}

}  // namespace orrery::server
