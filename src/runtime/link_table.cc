#include "runtime/link_table.h"

namespace orrery::runtime {
namespace {

// With this limit, relayed gossip arrives before the layers above take the peer for silent.
constexpr Duration kGossipOverdueAfter = 650ms;
// A detour survives the loss of one message.
constexpr Duration kDetourLasts = 1200ms;
constexpr size_t kRelaysTried = 2;

bool IsWithin(const std::optional<MonoTime>& event, MonoTime now, Duration limit) {
  return event && now - *event <= limit;
}

}  // namespace

void LinkTable::OnRelayedGossip(const Relayed& gossip, MonoTime now) {
  Link& link = links_[gossip.origin];
  if (gossip.misses_us) link.missed_us = now;
  // Changing the relay would reorder Raft messages.
  if (link.relay != gossip.relay && IsWithin(link.heard_by_relay, now, kGossipOverdueAfter)) return;
  link.relay = gossip.relay;
  link.heard_by_relay = now;
}

bool LinkTable::Hears(NodeId peer, MonoTime now) const {
  const auto link = links_.find(peer);
  return link != links_.end() && IsWithin(link->second.heard, now, kGossipOverdueAfter);
}

bool LinkTable::IsDirect(NodeId peer, MonoTime now) const {
  return Hears(peer, now) && !IsWithin(links_.at(peer).missed_us, now, kDetourLasts);
}

NodeId LinkTable::RelayTo(NodeId peer, MonoTime now) const {
  const auto link = links_.find(peer);
  if (link == links_.end() || !IsWithin(link->second.heard_by_relay, now, kDetourLasts)) return {};
  return IsDirect(peer, now) ? NodeId() : link->second.relay;
}

std::vector<NodeId> LinkTable::RelayedPeers(MonoTime now) const {
  std::vector<NodeId> peers;
  for (const auto& [peer, link] : links_) {
    if (RelayTo(peer, now)) peers.push_back(peer);
  }
  return peers;
}

std::vector<NodeId> LinkTable::NextRelaysToTry(NodeId peer, MonoTime now) {
  if (IsDirect(peer, now)) return {};
  const NodeId current = RelayTo(peer, now);
  std::vector<NodeId> others;
  for (const auto& [node, link] : links_) {
    if (node != current && IsDirect(node, now)) others.push_back(node);
  }
  std::vector<NodeId> relays;
  if (current) relays.push_back(current);
  for (size_t i = 0; i < others.size() && relays.size() < kRelaysTried; ++i)
    relays.push_back(others[links_[peer].tries++ % others.size()]);
  return relays;
}

}  // namespace orrery::runtime
