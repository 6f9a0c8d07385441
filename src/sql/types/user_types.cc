#include "orrery/sql/types/user_types.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "orrery/base/task_state.h"
#include "orrery/sql/types/collation.h"

namespace orrery::sql {

void UserType::SetLabels(std::vector<Label> in_order) {
  labels = std::move(in_order);
  by_name.resize(labels.size());
  for (size_t i = 0; i < by_name.size(); ++i) by_name[i] = uint32_t(i);
  std::ranges::sort(by_name, {}, [&](uint32_t position) -> const std::string& { return labels[position].name; });
}

const UserType::Label* UserType::FindLabel(std::string_view label) const {
  const auto name_of = [&](uint32_t position) { return std::string_view(labels[position].name); };
  const auto it = std::ranges::lower_bound(by_name, label, {}, name_of);
  return it == by_name.end() || name_of(*it) != label ? nullptr : &labels[*it];
}

const UserType::Label* UserType::FindLabel(int64_t order) const {
  const auto it = std::ranges::lower_bound(labels, order, {}, &Label::order);
  return it == labels.end() || it->order != order ? nullptr : &*it;
}

namespace {

// What several threads have put in, oldest first to come out again: a place is taken anew after `kSize` others.
template <class T, size_t kSize>
class Ring {
 public:
  // Returns what had the place.
  std::unique_ptr<T> Exchange(std::unique_ptr<T> value) {
    const size_t place = next_.fetch_add(1, std::memory_order_relaxed) % kSize;
    return std::unique_ptr<T>(places_[place].exchange(value.release(), std::memory_order_acq_rel));
  }

 private:
  std::atomic<size_t> next_{0};
  std::array<std::atomic<T*>, kSize> places_{};
};

// A hash table whose buckets are replaced whole, and freed after so many more replacements that no reader is left in
// one: readers stay for nanoseconds, a replacement takes a transaction.
class Registry {
 public:
  struct Entry {
    Oid oid = oid::kInvalid;
    UserTypePtr type;
  };

  const UserType* Find(Oid oid) const {
    const Bucket* const bucket = buckets_[oid % kBuckets].load(std::memory_order_acquire);
    if (bucket == nullptr) return nullptr;
    for (const Entry& entry : *bucket)
      if (entry.oid == oid) return entry.type.get();
    return nullptr;
  }

  void Put(const UserTypePtr& type) {
    for (const Oid oid : {type->info.oid, type->array.oid}) {
      Change(oid, [&](Bucket& bucket) {
        const auto it = std::ranges::find(bucket, oid, &Entry::oid);
        if (it == bucket.end()) {
          bucket.push_back({oid, type});
          return true;
        }
        const UserType& known = *it->type;
        const bool is_newer = type->is_own || known.is_own || known.version <= type->version;
        if (is_newer) it->type = type;
        return is_newer;
      });
    }
    if (type->is_own) Leave(type);  // unless it is committed, it is to go
  }

  void Forget(Oid oid) {
    UserTypePtr known;
    Change(oid, [&](Bucket& bucket) {
      const auto it = std::ranges::find(bucket, oid, &Entry::oid);
      if (it != bucket.end()) known = it->type;
      return false;
    });
    if (known) Leave(std::move(known));
  }

 private:
  using Bucket = std::vector<Entry>;
  static constexpr size_t kBuckets = 1024;
  static constexpr size_t kReplacedKept = 8192;  // more than reading a whole catalog replaces
  static constexpr size_t kLeavingKept = 1024;

  // `change` returns whether it has changed anything.
  template <class F>
  void Change(Oid oid, const F& change) {
    std::atomic<const Bucket*>& head = buckets_[oid % kBuckets];
    const Bucket* before = head.load(std::memory_order_acquire);
    while (true) {
      auto after = before != nullptr ? std::make_unique<Bucket>(*before) : std::make_unique<Bucket>();
      if (!change(*after)) return;
      if (!head.compare_exchange_strong(before, after.get(), std::memory_order_acq_rel)) continue;
      std::ignore = after.release();  // `head` owns it
      replaced_.Exchange(std::unique_ptr<const Bucket>(before));
      return;
    }
  }

  // Takes out the type that has been leaving for longest, unless its OID means another version or type by now.
  void Leave(UserTypePtr type) {
    const auto gone = leaving_.Exchange(std::make_unique<UserTypePtr>(std::move(type)));
    if (!gone) return;
    for (const Oid oid : {(*gone)->info.oid, (*gone)->array.oid})
      Change(oid, [&](Bucket& bucket) {
        return std::erase_if(bucket, [&](const Entry& entry) { return entry.type == *gone; }) > 0;
      });
  }

  std::array<std::atomic<const Bucket*>, kBuckets> buckets_{};
  Ring<const Bucket, kReplacedKept> replaced_;
  Ring<UserTypePtr, kLeavingKept> leaving_;
};

Registry& Types() {
  static Registry& registry = *new Registry;  // for ever: threads may outlive main's objects
  return registry;
}

}  // namespace

const UserType* FindUserType(Oid oid) {
  const UserType* const known = oid < kFirstUserOid ? nullptr : Types().Find(oid);
  if (known == nullptr || known->info.kind != 'c' || !known->is_changing.load(std::memory_order_relaxed)) return known;
  OwnTypes* const types = CurrentTask().own_types;
  const UserType* const own = types != nullptr ? types->FindOwn(known->info.oid) : nullptr;
  return own != nullptr ? own : known;
}

const UserType* FindEnum(Oid oid) {
  const UserType* type = FindUserType(oid);
  if (type != nullptr && type->info.kind == 'd' && type->info.oid == oid) {
    oid = type->base.oid;
    type = FindUserType(oid);
  }
  return type != nullptr && type->info.oid == oid && type->info.kind == 'e' ? type : nullptr;
}

void RegisterUserType(UserTypePtr type) { Types().Put(type); }
void ForgetUserType(Oid oid) { Types().Forget(oid); }

Oid BaseOfUserType(Oid oid) {
  if (IsCollated(oid)) return PlainType(oid);
  const UserType* const type = FindUserType(oid);
  return type != nullptr && type->info.oid == oid ? type->base.oid : oid;
}

Oid FormOfUserType(Oid oid) {
  const UserType* const type = FindUserType(oid);
  return type != nullptr && type->info.oid == oid ? type->form : oid;
}

}  // namespace orrery::sql
