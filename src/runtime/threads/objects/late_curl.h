// What we use of libcurl, which is loaded with the first request.
#pragma once

#include <curl/curl.h>

#include "orrery/base/late_function.h"

namespace orrery::runtime {

template <typename Pointer>
struct CurlFunction : LateFunction<Pointer> {
  explicit constexpr CurlFunction(const char* name) : LateFunction<Pointer>("libcurl.so.4", name) {}
};

// NOLINTBEGIN(readability-identifier-naming): the library's names
inline const CurlFunction<decltype(&::curl_easy_cleanup)> curl_easy_cleanup{"curl_easy_cleanup"};
inline const CurlFunction<decltype(&::curl_easy_getinfo)> curl_easy_getinfo{"curl_easy_getinfo"};
inline const CurlFunction<decltype(&::curl_easy_header)> curl_easy_header{"curl_easy_header"};
inline const CurlFunction<decltype(&::curl_easy_init)> curl_easy_init{"curl_easy_init"};
inline const CurlFunction<decltype(&::curl_easy_reset)> curl_easy_reset{"curl_easy_reset"};
inline const CurlFunction<decltype(&::curl_easy_setopt)> curl_easy_setopt{"curl_easy_setopt"};
inline const CurlFunction<decltype(&::curl_easy_strerror)> curl_easy_strerror{"curl_easy_strerror"};
inline const CurlFunction<decltype(&::curl_multi_add_handle)> curl_multi_add_handle{"curl_multi_add_handle"};
inline const CurlFunction<decltype(&::curl_multi_cleanup)> curl_multi_cleanup{"curl_multi_cleanup"};
inline const CurlFunction<decltype(&::curl_multi_info_read)> curl_multi_info_read{"curl_multi_info_read"};
inline const CurlFunction<decltype(&::curl_multi_init)> curl_multi_init{"curl_multi_init"};
inline const CurlFunction<decltype(&::curl_multi_perform)> curl_multi_perform{"curl_multi_perform"};
inline const CurlFunction<decltype(&::curl_multi_poll)> curl_multi_poll{"curl_multi_poll"};
inline const CurlFunction<decltype(&::curl_multi_remove_handle)> curl_multi_remove_handle{"curl_multi_remove_handle"};
inline const CurlFunction<decltype(&::curl_multi_strerror)> curl_multi_strerror{"curl_multi_strerror"};
inline const CurlFunction<decltype(&::curl_multi_wakeup)> curl_multi_wakeup{"curl_multi_wakeup"};
inline const CurlFunction<decltype(&::curl_slist_append)> curl_slist_append{"curl_slist_append"};
inline const CurlFunction<decltype(&::curl_slist_free_all)> curl_slist_free_all{"curl_slist_free_all"};
// NOLINTEND(readability-identifier-naming)

}  // namespace orrery::runtime
