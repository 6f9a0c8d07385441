// What we use of libldap, which is loaded with the first login that needs it.
#pragma once

#include <ldap.h>

#include "orrery/base/late_function.h"

namespace orrery::runtime::ldap {

// OpenLDAP 2.5 and 2.6 differ in the name of the file.
template <class Pointer>
class Function {
 public:
  explicit constexpr Function(const char* name) : older_("libldap-2.5.so.0", name), newer_("libldap.so.2", name) {}
  bool IsThere() const { return older_.IsThere() || newer_.IsThere(); }
  template <class... Arguments>
  auto operator()(Arguments... arguments) const {
    return older_.IsThere() ? older_(arguments...) : newer_(arguments...);
  }

 private:
  const LateFunction<Pointer> older_, newer_;
};

inline const Function<decltype(&::ldap_initialize)> kInitialize{"ldap_initialize"};
inline const Function<decltype(&::ldap_connect)> kConnect{"ldap_connect"};
inline const Function<decltype(&::ldap_get_option)> kGetOption{"ldap_get_option"};
inline const Function<decltype(&::ldap_install_tls)> kInstallTls{"ldap_install_tls"};
inline const Function<decltype(&::ldap_set_option)> kSetOption{"ldap_set_option"};
inline const Function<decltype(&::ldap_start_tls_s)> kStartTlsS{"ldap_start_tls_s"};
inline const Function<decltype(&::ldap_sasl_bind_s)> kSaslBindS{"ldap_sasl_bind_s"};
inline const Function<decltype(&::ldap_search_ext_s)> kSearchExtS{"ldap_search_ext_s"};
inline const Function<decltype(&::ldap_first_entry)> kFirstEntry{"ldap_first_entry"};
inline const Function<decltype(&::ldap_next_entry)> kNextEntry{"ldap_next_entry"};
inline const Function<decltype(&::ldap_get_dn)> kGetDn{"ldap_get_dn"};
inline const Function<decltype(&::ldap_get_values_len)> kGetValuesLen{"ldap_get_values_len"};
inline const Function<decltype(&::ldap_value_free_len)> kValueFreeLen{"ldap_value_free_len"};
inline const Function<decltype(&::ldap_memfree)> kMemfree{"ldap_memfree"};
inline const Function<decltype(&::ldap_msgfree)> kMsgfree{"ldap_msgfree"};
inline const Function<decltype(&::ldap_unbind_ext_s)> kUnbindExtS{"ldap_unbind_ext_s"};
inline const Function<decltype(&::ldap_err2string)> kErr2String{"ldap_err2string"};

}  // namespace orrery::runtime::ldap
