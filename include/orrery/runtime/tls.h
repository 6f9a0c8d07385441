// TLS of byte streams: what is known of the peer once it stands. Keys and certificates are the runtime's (one folder a
// node, read anew when its files change): who serves a stream says only when TLS begins. It ends below ByteStream, so
// what reads and writes a stream is the same with and without it. Plain data.
#pragma once

#include <string>

namespace orrery::runtime {

struct TlsPeer {
  std::string version;  // "TLSv1.3"
  std::string cipher;   // "TLS_AES_256_GCM_SHA384"
  int key_bits = 0;
  // Of the certificate that the peer has shown and that the cluster's authority has signed; all empty: it showed none.
  std::string common_name;
  std::string subject;  // "/CN=ann", as pg_stat_ssl has it
  std::string issuer;
  std::string serial;  // decimal
  // Of this end's own certificate, for SCRAM-SHA-256-PLUS: tls-server-end-point (RFC 5929, section 4).
  std::string end_point_binding;
};

}  // namespace orrery::runtime
