// Reads the protocols that a TLS client offers, before the handshake. They distinguish gRPC's connections from those of
// nodes, and PostgreSQL's clients from others. Pure functions.
#pragma once

#include <cstddef>
#include <string_view>

namespace orrery::runtime {

inline constexpr size_t kTlsHeaderBytes = 5;  // of a record
// How many bytes must have been received before a ClientHello that begins with these can be complete. It may span
// several records, so the result can grow as more arrives; it is bounded. 0 if the bytes begin no TLS handshake.
size_t HelloBytes(std::string_view received);
// Whether a ClientHello (RFC 8446, section 4.1.2), with the headers of its records, offers that protocol (RFC 7301).
bool OffersProtocol(std::string_view hello, std::string_view protocol);

}  // namespace orrery::runtime
