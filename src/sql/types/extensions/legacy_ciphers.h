// The ciphers of pgcrypto that OpenSSL 3 has only in its legacy provider: Blowfish, CAST5 and DES. The provider is
// loaded into a separate library context, so that TLS cannot use them. Thread-safe.
#pragma once

#include <openssl/types.h>

#include <string>

#include "orrery/base/status_or.h"

namespace orrery::sql {

// `name` is an algorithm and a mode, such as "bf-cbc". The cipher lives as long as the process. Fails with 0A000 if the
// provider is not installed.
StatusOr<const EVP_CIPHER*> FindLegacyCipher(const std::string& name);

}  // namespace orrery::sql
