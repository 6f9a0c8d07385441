// Reads the protocols that a TLS client offers, before the handshake. They distinguish gRPC's connections from those of
// nodes, and PostgreSQL's clients from others. Pure functions.
#pragma once

#include <cstddef>
#include <string_view>

namespace orrery::runtime {

inline constexpr size_t kTlsHeaderBytes = 5;  // of a record
// How long the record is that begins with these bytes, with its header; 0: they are no handshake of TLS.
size_t HelloBytes(std::string_view header);
// Whether a ClientHello (RFC 8446, section 4.1.2), its record's header in front, offers that protocol (RFC 7301). One
// in several records, or a broken one, offers nothing.
bool OffersProtocol(std::string_view hello, std::string_view protocol);

}  // namespace orrery::runtime
