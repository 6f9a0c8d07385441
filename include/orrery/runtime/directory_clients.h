// Requests to the services that know a company's users. They occupy a thread until the context's deadline at most, and
// are not simulated. Thread-safe.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::runtime {

struct LdapLogin {
  std::string url;  // ldap://host:port or ldaps://host:port
  bool starts_tls = false;
  std::string user;
  std::string password;
  std::string prefix, suffix;  // around the user, they form its DN
  // Unless the base is empty, the DN is searched for instead. "$username" in the filter stands for the user.
  std::string search_base, search_filter, search_dn, search_password;
  std::string group_base;  // empty: groups are not read
};

// Returns the common names of the user's groups. PermissionDenied if the user or the password is wrong.
StatusOr<std::vector<std::string>> LogInToLdap(const Context& context, const LdapLogin& login);

// The body of a successful GET, of at most a megabyte.
StatusOr<std::string> FetchDocument(const Context& context, const std::string& url);

}  // namespace orrery::runtime
