// The collations there are, and the types that carry them.
#include "orrery/sql/types/collation.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <iterator>
#include <vector>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/citext.h"
#include "orrery/sql/types/type.h"
#include "sql/types/text/collation_locales.h"
#include "sql/types/text/collator_cache.h"

namespace orrery::sql {

namespace {

constexpr std::string_view kIcuSuffix = "-x-icu";

const std::vector<Collation>& SystemList() {
  static const auto* const kList = [] {
    auto* list = new std::vector<Collation>{{kDefaultCollation, "default", ""},
                                            {kCCollation, "C", ""},
                                            {kPosixCollation, "POSIX", ""},
                                            {kUcsBasicCollation, "ucs_basic", ""},
                                            {kCUtf8Collation, "C.utf8", ""}};
    Oid next = kFirstIcuCollation;
    for (const std::string_view locale : IcuLocales())
      list->push_back({next++, std::string(locale) + std::string(kIcuSuffix), std::string(locale)});
    return list;
  }();
  return *kList;
}

// Those that have been registered, for ever: there are few, and readers hold them without a mutex. The newest of an OID
// stands first: another cluster of the same process may have had it before.
class CollationRegistry {
 public:
  const CollationRules* Find(Oid oid) const {
    for (const Entry* entry = heads_[oid % kHeads].load(std::memory_order_acquire); entry; entry = entry->next)
      if (entry->rules.collation.oid == oid) return &entry->rules;
    return nullptr;
  }
  void Add(const Collation& collation) {
    const CollationRules* const known = Find(collation.oid);
    if (known && known->collation.locale == collation.locale && known->collation.name == collation.name &&
        known->collation.nondeterministic == collation.nondeterministic &&
        known->collation.builtin_locale == collation.builtin_locale)
      return;
    std::atomic<const Entry*>& head = heads_[collation.oid % kHeads];
    auto* const entry = new Entry(collation);
    entry->next = head.load(std::memory_order_acquire);
    while (!head.compare_exchange_weak(entry->next, entry, std::memory_order_acq_rel)) {
    }
  }

 private:
  struct Entry {
    explicit Entry(const Collation& collation) : rules(collation) {}
    CollationRules rules;
    const Entry* next = nullptr;
  };
  static constexpr size_t kHeads = 1024;
  std::array<std::atomic<const Entry*>, kHeads> heads_{};
};

CollationRegistry& Rules() {
  static CollationRegistry& registry = []() -> CollationRegistry& {
    auto* const made = new CollationRegistry;
    for (const Collation& collation : SystemList()) made->Add(collation);
    for (const Collation& collation : LaterCollations()) made->Add(collation);
    return *made;
  }();
  return registry;
}

// Whose strings have an order. Their places are in the OIDs of collated types, which live as long as a process.
constexpr Oid kTextArray = 1009, kBpcharArray = 1014, kVarcharArray = 1015;
constexpr Oid kTexts[] = {oid::kText, oid::kVarchar, oid::kBpchar, kCitext,
                          kTextArray, kVarcharArray, kBpcharArray, kCitextArray};
constexpr int kCollationBits = 28;
constexpr Oid kCollationMask = (Oid{1} << kCollationBits) - 1;

}  // namespace

const CollationRules* FindRules(Oid collation) { return Rules().Find(collation); }

std::span<const Collation> SystemCollations() { return SystemList(); }

const Collation* FindSystemCollation(std::string_view name) {
  const auto& list = SystemList();
  const auto it = std::ranges::find(list, name, &Collation::name);
  return it == list.end() ? nullptr : &*it;
}

std::span<const Collation> LaterCollations() {
  static const auto* const kList = new std::vector<Collation>{{kPgCUtf8Collation, "pg_c_utf8", "", false, "C.UTF-8"},
                                                              {kUnicodeCollation, "unicode", "und"}};
  return *kList;
}

const Collation* FindLaterCollation(std::string_view name) {
  const auto found = std::ranges::find(LaterCollations(), name, &Collation::name);
  return found == LaterCollations().end() ? nullptr : &*found;
}

const Collation* FindCollation(Oid oid) {
  const CollationRules* const rules = FindRules(oid);
  return rules == nullptr ? nullptr : &rules->collation;
}

void RegisterCollation(const Collation& collation) { Rules().Add(collation); }

bool SortsByRules(Oid collation) {
  if (collation < kFirstIcuCollation) return collation == kUnicodeCollation;
  const CollationRules* const rules = FindRules(collation);
  return rules != nullptr && rules->collation.is_icu();
}

Oid CollatedType(Oid type, Oid collation) {
  const auto* const place = std::ranges::find(kTexts, BaseTypeOf(type));
  if (collation == 0 || place == std::end(kTexts) || collation > kCollationMask) return type;
  return kFirstCollatedType | Oid(place - std::begin(kTexts)) << kCollationBits | collation;
}

Oid ComparedAs(Oid type, Oid collation) {
  const Oid element = IsCollated(type) ? oid::kInvalid : ElementTypeOf(BaseTypeOf(type));
  const Oid collated = CollatedType(element == oid::kInvalid ? type : ArrayTypeOf(BaseTypeOf(element)), collation);
  return IsCollated(collated) ? collated : type;
}

Oid PlainType(Oid type) { return IsCollated(type) ? kTexts[(type & ~kFirstCollatedType) >> kCollationBits] : type; }

Oid CollationOfType(Oid type) { return IsCollated(type) ? type & kCollationMask : 0; }

}  // namespace orrery::sql
