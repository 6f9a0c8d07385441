#include "sql/catalog/ddl/database_locale.h"

#include <algorithm>
#include <array>
#include <string>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/collation.h"
#include "sql/catalog/writers/access_changes.h"

namespace orrery::sql {

namespace {

constexpr std::string_view kUsualLocale = "C.UTF-8";

// Without what libc does not tell apart: C.UTF-8 and C.utf8.
std::string Simple(std::string_view locale) {
  std::string out;
  for (const char c : locale)
    if (c != '-') out += c >= 'A' && c <= 'Z' ? char(c + 32) : c;
  return out;
}
bool IsC(std::string_view locale) { return locale == "C" || locale == "POSIX"; }
bool IsKnown(std::string_view locale) {
  return IsC(locale) || Simple(locale) == Simple(kUsualLocale) || !IcuLocaleOf(locale).empty();
}

Status Undefined(std::string_view message) { return {Code::kInvalidArgument, "42P17", message}; }

Status Incompatible(const std::string& what, const std::string& is, const std::string& was, std::string_view same) {
  return Status(Code::kInvalidArgument, "22023",
                "new " + what + " (" + is + ") is incompatible with the " + what + " of the template database (" + was +
                    ")")
      .WithHint("Use the same " + std::string(same) + " as in the template database, or use template0 as template.");
}

struct Locales {
  std::string provider, collate, ctype, icu, builtin, all;
};

Locales Read(const std::vector<ParsedOption>& options) {
  Locales out;
  for (const ParsedOption& option : options) {
    if (option.name == "locale") out.all = out.collate = out.ctype = option.value;
    if (option.name == "locale_provider") out.provider = option.value;
    if (option.name == "icu_locale") out.icu = option.value;
    if (option.name == "builtin_locale") out.builtin = option.value;
  }
  for (const ParsedOption& option : options) {
    if (option.name == "lc_collate") out.collate = option.value;
    if (option.name == "lc_ctype") out.ctype = option.value;
  }
  return out;
}

// One locale that does what both do.
StatusOr<std::string> Merged(const std::string& collate, const std::string& ctype) {
  if (Simple(collate) == Simple(ctype)) return collate;
  const bool by_bytes = IcuLocaleOf(collate).empty();
  if (by_bytes && !IsC(ctype)) return std::string(kUsualLocale);
  return UnsupportedError("a database with LC_COLLATE " + collate + " and LC_CTYPE " + ctype);
}

// Chooses the locale of ICU or of the provider `builtin`. Since PostgreSQL 16, LOCALE is the default for both.
Status CompleteProviderLocale(const DatabaseDescriptor& from, Dialect dialect, Locales& wanted) {
  if (wanted.provider != "icu" && wanted.provider != "libc" && wanted.provider != "builtin")
    return Undefined("unrecognized locale provider: " + wanted.provider);
  if (wanted.provider != "icu" && !wanted.icu.empty())
    return Undefined("ICU locale cannot be specified unless locale provider is ICU");
  if (wanted.provider != "builtin" && !wanted.builtin.empty())
    return Undefined("BUILTIN_LOCALE cannot be specified unless locale provider is builtin");
  if (wanted.provider == "libc") return OkStatus();
  const bool is_icu = wanted.provider == "icu";
  std::string& locale = is_icu ? wanted.icu : wanted.builtin;
  if (locale.empty() && (!is_icu || dialect == Dialect::k17)) locale = wanted.all;
  if (locale.empty()) locale = is_icu ? from.icu_locale : from.builtin_locale;
  if (locale.empty()) {
    return {Code::kInvalidArgument, "22023",
            is_icu ? "ICU locale must be specified" : "LOCALE or BUILTIN_LOCALE must be specified"};
  }
  if (is_icu) return OkStatus();
  ASSIGN_OR_RETURN(locale, BuiltinLocale(locale));
  return OkStatus();
}

}  // namespace

StatusOr<std::string> BuiltinLocale(std::string_view locale) {
  if (locale == "C") return std::string(locale);
  if (locale == "C.UTF-8" || locale == "C.UTF8") return std::string(kUsualLocale);
  if (locale == "PG_UNICODE_FAST") return UnsupportedError("the locale PG_UNICODE_FAST");
  return Status(Code::kInvalidArgument, "42809",
                "invalid locale name \"" + std::string(locale) + "\" for builtin provider");
}

bool IsAboutLocale(std::string_view option) {
  constexpr std::array<std::string_view, 6> kOptions = {"locale",          "lc_collate", "lc_ctype",
                                                        "locale_provider", "icu_locale", "builtin_locale"};
  return std::find(kOptions.begin(), kOptions.end(), option) != kOptions.end();
}

Status ReadLocale(const std::vector<ParsedOption>& options, const DatabaseDescriptor& from,
                  DatabaseDescriptor& database) {
  const std::string from_locale = from.locale.empty() ? std::string(kUsualLocale) : from.locale;
  const std::string from_provider = !from.builtin_locale.empty() ? "builtin" : from.icu_locale.empty() ? "libc" : "icu";
  Locales wanted = Read(options);
  if (wanted.provider.empty()) wanted.provider = from_provider;
  RETURN_IF_ERROR(CompleteProviderLocale(from, database.dialect, wanted));
  for (std::string* const locale : {&wanted.collate, &wanted.ctype}) {
    if (locale->empty()) *locale = from_locale;
    if (!IsKnown(*locale)) return {Code::kInvalidArgument, "42809", "invalid locale name: \"" + *locale + "\""};
  }
  if (!wanted.icu.empty()) RETURN_IF_ERROR(CheckIcuLocale(wanted.icu));
  ASSIGN_OR_RETURN(const std::string locale, Merged(wanted.collate, wanted.ctype));
  if (from.name != "template0") {
    if (Simple(wanted.collate) != Simple(from_locale))
      return Incompatible("collation", wanted.collate, from_locale, "collation");
    if (Simple(wanted.ctype) != Simple(from_locale))
      return Incompatible("LC_CTYPE", wanted.ctype, from_locale, "LC_CTYPE");
    if (wanted.provider != from_provider) {
      return Status(Code::kInvalidArgument, "22023",
                    "new locale provider (" + wanted.provider +
                        ") does not match locale provider of the template database (" + from_provider + ")")
          .WithHint("Use the same locale provider as in the template database, or use template0 as template.");
    }
    if (wanted.icu != from.icu_locale) return Incompatible("ICU locale", wanted.icu, from.icu_locale, "ICU locale");
    if (wanted.builtin != from.builtin_locale)
      return Incompatible("builtin locale", wanted.builtin, from.builtin_locale, "builtin locale");
  }
  if (Simple(locale) != Simple(kUsualLocale)) database.locale = locale;
  database.icu_locale = wanted.icu;
  database.builtin_locale = wanted.builtin;
  return OkStatus();
}

}  // namespace orrery::sql
