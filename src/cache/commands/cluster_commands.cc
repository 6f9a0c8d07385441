// CLUSTER: for clients that want to know of all nodes. Nobody is ever sent elsewhere, since every node has every key.
#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/connection.h"
#include "cache/slots.h"

namespace orrery::cache {
namespace {

struct Map {
  std::vector<RespNode> nodes;  // by number
  std::vector<SlotRange> ranges;
};

// As this node knows it.
StatusOr<Map> ReadMap(Call& call) {
  const ServerState& state = call.connection.state();
  if (!state.options.is_cluster) return Refusal("ERR This instance has cluster support disabled");
  Map map{.nodes = state.services.nodes(), .ranges = {}};
  std::sort(map.nodes.begin(), map.nodes.end(), [](const RespNode& a, const RespNode& b) { return a.id < b.id; });
  std::vector<uint64_t> numbers;
  for (const RespNode& node : map.nodes) numbers.push_back(node.id);
  map.ranges = SpreadSlots(numbers);
  return map;
}

bool IsCutOff(const ServerState& state) { return state.services.is_cut_off && state.services.is_cut_off(); }

// For clients that will go by it. A node that is cut off would have all slots for its own: they ask another one.
StatusOr<Map> MapOf(Call& call) {
  ASSIGN_OR_RETURN(Map map, ReadMap(call));
  if (IsCutOff(call.connection.state())) return Refusal("CLUSTERDOWN The cluster is down");
  return map;
}

// A node's name: 40 hexadecimal digits.
std::string NameOf(const RespNode& node) {
  constexpr size_t kDigits = 40;
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string name(kDigits, '0');
  uint64_t rest = node.id;
  for (size_t i = kDigits; rest != 0; rest >>= 4) name[--i] = kHex[rest & 15];
  return name;
}

std::string HostOf(const RespNode& node) {
  std::string_view host = std::string_view(node.address).substr(0, node.address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  return std::string(host);
}

int64_t PortOf(const RespNode& node) {
  return ParseInteger(std::string_view(node.address).substr(node.address.rfind(':') + 1)).value_or(0);
}

void AppendNode(ReplyWriter& reply, const RespNode& node) {
  const auto text = [&](std::string_view name, std::string_view value) {
    reply.Bulk(name);
    reply.Bulk(value);
  };
  reply.Map(7);
  text("id", NameOf(node));
  reply.Bulk("port");
  reply.Integer(PortOf(node));
  text("ip", HostOf(node));
  text("endpoint", HostOf(node));
  text("role", "master");
  reply.Bulk("replication-offset");
  reply.Integer(0);
  text("health", "online");
}

}  // namespace

StatusOr<std::vector<bool>> ListedSlots(Call& call) {
  const auto& options = call.connection.state().options;
  if (!options.is_cluster || !options.lists_own_slots || call.connection.is_in_sql()) return std::vector<bool>();
  ASSIGN_OR_RETURN(const Map map, MapOf(call));
  std::vector<bool> listed(kSlotCount);
  for (const SlotRange& range : map.ranges)
    std::fill(listed.begin() + range.first, listed.begin() + range.last + 1, map.nodes[range.node].is_self);
  return listed;
}

Status ClusterSlots(Call& call) {
  ASSIGN_OR_RETURN(const Map map, MapOf(call));
  call.reply.Array(map.ranges.size());
  for (const SlotRange& range : map.ranges) {
    const RespNode& node = map.nodes[range.node];
    call.reply.Array(3);
    call.reply.Integer(range.first);
    call.reply.Integer(range.last);
    call.reply.Array(4);
    call.reply.Bulk(HostOf(node));
    call.reply.Integer(PortOf(node));
    call.reply.Bulk(NameOf(node));
    call.reply.Map(0);
  }
  return OkStatus();
}

Status ClusterShards(Call& call) {
  ASSIGN_OR_RETURN(const Map map, MapOf(call));
  call.reply.Array(map.nodes.size());
  for (size_t i = 0; i < map.nodes.size(); ++i) {
    call.reply.Map(2);
    call.reply.Bulk("slots");
    const size_t mark = call.reply.mark();
    size_t count = 0;
    for (const SlotRange& range : map.ranges) {
      if (range.node != i) continue;
      call.reply.Integer(range.first);
      call.reply.Integer(range.last);
      count += 2;
    }
    call.reply.WrapArray(mark, count);
    call.reply.Bulk("nodes");
    call.reply.Array(1);
    AppendNode(call.reply, map.nodes[i]);
  }
  return OkStatus();
}

Status ClusterNodes(Call& call) {
  ASSIGN_OR_RETURN(const Map map, MapOf(call));
  std::string lines;
  for (size_t i = 0; i < map.nodes.size(); ++i) {
    const RespNode& node = map.nodes[i];
    // There is no cluster bus: its port is 0.
    lines += NameOf(node) + " " + HostOf(node) + ":" + std::to_string(PortOf(node)) + "@0 ";
    lines += std::string(node.is_self ? "myself," : "") + "master - 0 0 " + std::to_string(node.id) + " connected";
    for (const SlotRange& range : map.ranges) {
      if (range.node == i) lines += " " + std::to_string(range.first) + "-" + std::to_string(range.last);
    }
    lines += "\n";
  }
  call.reply.Verbatim(lines);
  return OkStatus();
}

Status ClusterInfo(Call& call) {
  ASSIGN_OR_RETURN(const Map map, ReadMap(call));
  const std::string slots = std::to_string(map.ranges.empty() ? 0 : kSlotCount);
  const std::string nodes = std::to_string(map.nodes.size());
  const bool is_down = map.nodes.empty() || IsCutOff(call.connection.state());
  call.reply.Verbatim("cluster_state:" + std::string(is_down ? "fail" : "ok") + "\r\ncluster_slots_assigned:" + slots +
                      "\r\ncluster_slots_ok:" + slots +
                      "\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:" + nodes +
                      "\r\ncluster_size:" + nodes + "\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n");
  return OkStatus();
}

Status ClusterMyId(Call& call) {
  ASSIGN_OR_RETURN(const Map map, ReadMap(call));
  const auto self = std::find_if(map.nodes.begin(), map.nodes.end(), [](const RespNode& node) { return node.is_self; });
  if (self == map.nodes.end()) return Refusal("CLUSTERDOWN this node is about to stop");
  call.reply.Bulk(NameOf(*self));
  return OkStatus();
}

Status ClusterHelp(Call& call) {
  RETURN_IF_ERROR(ReadMap(call).status());
  return Help(call);
}

Status ClusterKeySlot(Call& call) {
  RETURN_IF_ERROR(ReadMap(call).status());
  call.reply.Integer(SlotOf(call.word(2)));
  return OkStatus();
}

// READONLY, READWRITE, ASKING: no node is a replica, and no slot on its way.
Status ClusterMode(Call& call) {
  RETURN_IF_ERROR(ReadMap(call).status());
  call.reply.Ok();
  return OkStatus();
}

}  // namespace orrery::cache
