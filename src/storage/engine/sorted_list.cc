#include "storage/engine/sorted_list.h"

#include <array>
#include <bit>
#include <new>

namespace orrery::storage {
namespace {

constexpr size_t kSlots = 32;
constexpr size_t kLineBytes = 64;

// Eight bytes of the key from `offset` on, zeros behind its end, as a number that sorts as they do.
uint64_t ExcerptOf(std::string_view user, size_t offset) {
  uint64_t bytes = 0;
  if (offset + sizeof(bytes) <= user.size()) {
    std::memcpy(&bytes, user.data() + offset, sizeof(bytes));
  } else if (offset < user.size()) {
    std::memcpy(&bytes, user.data() + offset, user.size() - offset);
  }
  return __builtin_bswap64(bytes);
}

}  // namespace

// A node is for the keys from its first entry, which it keeps for good, to `end`. They all begin alike for `shared`
// bytes; an excerpt of what follows stands in the node, so that a search seldom has to fetch an entry from memory.
//
// What a reader may rely on beside the writer: slots below `count` are filled; a slot is only ever given a lower entry
// than it had, and its child before that. Excerpts may be of another offset for a moment, and mislead.
struct SortedList::Node {
  explicit Node(uint8_t levels_below) : height(levels_below) {}

  bool is_leaf() const { return height == 0; }
  size_t size() const { return count.load(std::memory_order_acquire); }
  Entry At(size_t slot) const { return entries[slot].load(std::memory_order_acquire); }
  Node* Child(size_t slot) const;
  // As Child, and asks memory for all of it at once.
  Node* FetchChild(size_t slot) const;

  // The last of the first `filled` slots whose excerpt is below `bound`; 0 if there is none. It has no branch to guess.
  size_t SlotBelow(uint64_t bound, size_t filled) const {
    size_t slot = 0;
    for (size_t step = kSlots / 2; step > 0; step /= 2) {
      const size_t next = slot + step;
      slot += step * size_t(next < filled) * size_t(excerpts[next].load(std::memory_order_relaxed) < bound);
    }
    return slot;
  }

  // The last slot whose entry is before `key`, given that the first one's is.
  size_t SlotBefore(const Key& key, Compare compare) const {
    size_t low = 0;
    size_t high = size() - 1;
    if (compare == Compare::kExcerptsFirst) {
      const uint64_t wanted = ExcerptOf(key.user, shared.load(std::memory_order_relaxed));
      if (wanted != UINT64_MAX) high = SlotBelow(wanted + 1, high + 1);
      low = SlotBelow(wanted, high + 1);
    }
    if (low < high) __builtin_prefetch(At(low + 1));
    // Among keys that look alike a log's next entry comes last, and a key's newest version first.
    if (low == high || KeyOf(At(high)) < key) return high;
    if (low == --high || !(KeyOf(At(low + 1)) < key)) return low;
    for (++low; low < high;) {
      const size_t middle = high - (high - low) / 2;
      if (KeyOf(At(middle)) < key) {
        low = middle;
      } else {
        high = middle - 1;
      }
    }
    return low;
  }

  void Set(size_t slot, Entry entry, uint64_t excerpt, Node* child);
  void CopySlot(size_t to, const Node& source, size_t from) {
    Set(to, source.At(from), source.excerpts[from].load(std::memory_order_relaxed), source.Child(from));
  }
  // Precondition: there is room.
  void InsertAt(size_t slot, Entry entry, Node* child) {
    const size_t old_size = size();
    const uint64_t excerpt = ExcerptOf(KeyOf(entry).user, shared.load(std::memory_order_relaxed));
    for (size_t to = old_size; to > slot; --to) CopySlot(to, *this, to - 1);
    Set(slot, entry, excerpt, child);
    count.store(uint8_t(old_size + 1), std::memory_order_release);
  }

  // Its keys may have more in common then.
  void EndAt(Entry new_end) {
    end = new_end;
    if (end == nullptr) return;
    const std::string_view first = KeyOf(At(0)).user;
    const auto alike = size_t(std::ranges::mismatch(first, KeyOf(end).user).in1 - first.begin());
    if (alike == shared.load(std::memory_order_relaxed)) return;
    for (size_t slot = 0; slot < size(); ++slot) __builtin_prefetch(At(slot));
    for (size_t slot = 0; slot < size(); ++slot) {
      excerpts[slot].store(ExcerptOf(KeyOf(At(slot)).user, alike), std::memory_order_relaxed);
    }
    shared.store(uint32_t(alike), std::memory_order_relaxed);
  }

  const uint8_t height;
  std::atomic<uint8_t> count{0};
  std::atomic<uint32_t> shared{0};
  Entry end = nullptr;  // the first entry of the next node, if there is one; the writer's alone
  std::array<std::atomic<uint64_t>, kSlots> excerpts{};
  std::array<std::atomic<Entry>, kSlots> entries{};
};

// A slot's entry is the first one of its child.
struct SortedList::Inner : Node {
  using Node::Node;
  std::array<std::atomic<Node*>, kSlots> children{};
};

SortedList::Node* SortedList::Node::Child(size_t slot) const {
  return is_leaf() ? nullptr : static_cast<const Inner*>(this)->children[slot].load(std::memory_order_acquire);
}

SortedList::Node* SortedList::Node::FetchChild(size_t slot) const {
  Node* const child = Child(slot);
  const size_t bytes = height == 1 ? sizeof(Node) : sizeof(Inner);
  for (size_t at = 0; at < bytes; at += kLineBytes) __builtin_prefetch(reinterpret_cast<const char*>(child) + at);
  __builtin_prefetch(reinterpret_cast<const char*>(child) + bytes - 1);  // a node does not begin a line
  return child;
}

void SortedList::Node::Set(size_t slot, Entry entry, uint64_t excerpt, Node* child) {
  if (!is_leaf()) static_cast<Inner*>(this)->children[slot].store(child, std::memory_order_release);
  entries[slot].store(entry, std::memory_order_release);
  excerpts[slot].store(excerpt, std::memory_order_relaxed);
}

SortedList::Key SortedList::KeyOfInternal(std::string_view internal) {
  static_assert(std::endian::native == std::endian::little, "the trailer is stored so");
  Key key{internal.substr(0, internal.size() - sizeof(uint64_t)), 0};
  std::memcpy(&key.trailer, internal.data() + key.user.size(), sizeof(uint64_t));
  return key;
}

SortedList::Key SortedList::KeyOf(Entry entry) {
  size_t length = uint8_t(*entry++);
  if (length >= 0x80) {
    length &= 0x7f;
    for (int shift = 7;; shift += 7) {
      const uint8_t byte = uint8_t(*entry++);
      length |= size_t(byte & 0x7f) << shift;
      if (byte < 0x80) break;
    }
  }
  return KeyOfInternal({entry, length});
}

SortedList::Node* SortedList::NewNode(uint8_t height) {
  static_assert(alignof(Inner) <= alignof(Link));
  if (height == 0) return new (allocate_(sizeof(Node))) Node(height);
  return new (allocate_(sizeof(Inner))) Inner(height);
}

// A full root gets a parent, which the insertion then splits it in.
SortedList::Node* SortedList::RootWithRoom() {
  Node* const old = root_.load(std::memory_order_relaxed);
  if (old != nullptr && old->size() < kSlots) return old;
  Node* const root = NewNode(old == nullptr ? 0 : old->height + 1);
  root->InsertAt(0, Front(), old);
  root_.store(root, std::memory_order_release);
  return root;
}

// The child keeps its first `kept` slots. It gives the others up when the parent leads to their new node.
void SortedList::Split(Inner& parent, size_t slot, size_t kept) {
  Node& left = *parent.Child(slot);
  Node& right = *NewNode(left.height);
  for (size_t from = kept; from < kSlots; ++from) right.CopySlot(from - kept, left, from);
  right.count.store(uint8_t(kSlots - kept), std::memory_order_relaxed);
  right.shared.store(left.shared.load(std::memory_order_relaxed), std::memory_order_relaxed);
  right.EndAt(left.end);
  parent.InsertAt(slot + 1, right.At(0), &right);
  left.count.store(uint8_t(kept), std::memory_order_release);
  left.EndAt(right.At(0));
}

// Full nodes are split on the way down, so the one above always has room.
bool SortedList::Insert(Entry entry) {
  const Key key = KeyOf(entry);
  Node* node = RootWithRoom();
  size_t slot = node->SlotBefore(key, Compare::kExcerptsFirst);
  while (!node->is_leaf()) {
    Node* const child = node->FetchChild(slot);
    const size_t below = child->SlotBefore(key, Compare::kExcerptsFirst);
    if (child->size() < kSlots) {
      node = child;
      slot = below;
      continue;
    }
    // Keys that come in order leave full nodes behind them.
    const size_t kept = below == kSlots - 1 ? below : kSlots / 2;
    Split(*static_cast<Inner*>(node), slot, kept);
    node = below < kept ? child : node->Child(slot + 1);
    slot = below < kept ? below : below - kept;
  }
  const bool is_last = slot + 1 == node->size();
  const Entry next = is_last ? node->end : node->At(slot + 1);
  const uint64_t excerpt = ExcerptOf(key.user, node->shared.load(std::memory_order_relaxed));
  const bool may_be_same = is_last ? next != nullptr : node->excerpts[slot + 1].load() == excerpt;
  if (may_be_same && !(key < KeyOf(next))) return false;
  new (&LinkOf(entry)) Link(next);
  LinkOf(node->At(slot)).store(entry, std::memory_order_release);
  node->InsertAt(slot + 1, entry, nullptr);
  return true;
}

SortedList::Entry SortedList::Descend(const Key& key, Compare compare) const {
  const Node* node = root_.load(std::memory_order_acquire);
  if (node == nullptr) return Front();
  while (!node->is_leaf()) node = node->FetchChild(node->SlotBefore(key, compare));
  return node->At(node->SlotBefore(key, compare));
}

SortedList::Neighbours SortedList::Around(const Key& key) const {
  Entry before = Descend(key, Compare::kExcerptsFirst);
  if (before != Front() && !(KeyOf(before) < key)) before = Descend(key, Compare::kWholeKeys);
  Entry behind = Next(before);
  for (; behind != nullptr && KeyOf(behind) < key; behind = Next(behind)) before = behind;
  return {before, behind};
}

SortedList::Entry SortedList::Last() const {
  const Node* node = root_.load(std::memory_order_acquire);
  if (node == nullptr) return nullptr;
  while (!node->is_leaf()) node = node->Child(node->size() - 1);
  Entry last = node->At(node->size() - 1);
  while (const Entry next = Next(last)) last = next;
  return ToPublic(last);
}

}  // namespace orrery::storage
