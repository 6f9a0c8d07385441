// Collations: in which order strings come, and what the other case of a letter is. Three kinds: the database's own by
// default, C's (bytes, ASCII's letters) and ICU's. Only a nondeterministic one takes different bytes for equal strings.
//
// How expressions carry them: Type::collation says what is known of a value, as PostgreSQL derives it; only the binder
// looks at it. Where an order or a case depends on one, the value gets a *collated type*: the OID of its type and the
// collation in one. Whoever compares, hashes or encodes by a type does as it says, and a plain type costs nothing more.
//
// Thread-safe. Collations that users make are told to all by RegisterCollation, as types are (user_types.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "orrery/base/status.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

// pg_collation.oid, as PostgreSQL 15 has them.
inline constexpr Oid kDefaultCollation = 100;
inline constexpr Oid kCCollation = 950;
inline constexpr Oid kPosixCollation = 951;
inline constexpr Oid kUcsBasicCollation = 12340;
inline constexpr Oid kCUtf8Collation = 12341;
inline constexpr Oid kFirstIcuCollation = 12342;
// These two are as PostgreSQL 17 has them.
inline constexpr Oid kPgCUtf8Collation = 811;
inline constexpr Oid kUnicodeCollation = 963;

// Type::collation is the OID of a collation that a value has from the columns it is made of, or with this flag one that
// COLLATE has asked for.
inline constexpr uint32_t kExplicitCollation = 0x80000000;
// Of a value made of columns that disagree: an order of such values is an error, 42P22.
inline constexpr uint32_t kUnclearCollation = 1;

struct Collation {
  Oid oid = 0;
  std::string name;    // "de-x-icu"
  std::string locale;  // ICU's; empty: none of ICU's
  bool nondeterministic = false;
  std::string builtin_locale = {};  // "C" or "C.UTF-8" if its provider is `builtin`
  bool is_icu() const { return !locale.empty(); }
};

// Of pg_catalog, by OID.
std::span<const Collation> SystemCollations();
const Collation* FindSystemCollation(std::string_view name);  // null if there is none
// Those that PostgreSQL added after release 15. Under Dialect::k15, their names need the schema.
std::span<const Collation> LaterCollations();
const Collation* FindLaterCollation(std::string_view name);
// Any of them; null for one that nobody has registered. Good for ever.
const Collation* FindCollation(Oid oid);
void RegisterCollation(const Collation& collation);

// Whether strings are ordered by ICU's rules, not by their bytes.
bool SortsByRules(Oid collation);
// "153.120": of the rules that this machine's ICU has for it. Empty: it needs none. Sort keys of another version are in
// another order.
std::string CollationVersion(Oid collation);
// 42P22 for `what`: "string comparison".
Status UnclearCollation(std::string_view what);
// 22023 if ICU cannot read the name of a locale.
Status CheckIcuLocale(std::string_view locale);

inline constexpr Oid kFirstCollatedType = 0x80000000;
constexpr bool IsCollated(Oid type) { return type >= kFirstCollatedType; }
// `type` itself if it has no strings to be ordered.
Oid CollatedType(Oid type, Oid collation);
// Like CollatedType, but also for an array of a domain. Index keys of such arrays are ordered by bytes, and stay so.
Oid ComparedAs(Oid type, Oid collation);
// The type without its collation, below all domains if it has one; any other is its own.
Oid PlainType(Oid type);
// 0: of a plain type.
Oid CollationOfType(Oid type);

// The OID in a Type::collation if that collation is nondeterministic; otherwise 0.
inline Oid NondeterministicCollation(uint32_t collation) {
  collation &= ~kExplicitCollation;
  const Collation* const found = collation < kFirstUserOid ? nullptr : FindCollation(collation);
  return found != nullptr && found->nondeterministic ? collation : 0;
}
inline bool IsNondeterministic(Oid type) {
  return IsCollated(type) && NondeterministicCollation(CollationOfType(type)) != 0;
}
// The type by which equal values are encoded as equal keys.
inline Oid EqualityType(Type type) {
  const Oid collation = NondeterministicCollation(type.collation);
  return collation == 0 || IsCollated(type.oid) ? type.oid : CollatedType(type.oid, collation);
}

// As Collation::builtin_locale, it has the rules of the built-in C.UTF-8, but is shown with the provider libc.
inline constexpr std::string_view kLibcUtf8Locale = "C.utf8";

}  // namespace orrery::sql
