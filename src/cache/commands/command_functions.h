// What the table of commands names, by the file that has it. Each takes its request and writes one reply.
#pragma once

#include <vector>

#include "cache/commands.h"

namespace orrery::cache {

struct Target;

// session_commands.cc
Status Auth(Call& call);
Status Hello(Call& call);
Status Ping(Call& call);
Status Echo(Call& call);
Status Quit(Call& call);
Status ResetAll(Call& call);
Status Select(Call& call);
Status Multi(Call& call);
Status Exec(Call& call);
Status Discard(Call& call);
Status Watch(Call& call);
Status Unwatch(Call& call);
Status AclWhoAmI(Call& call);

// client_commands.cc
Status ClientId(Call& call);
Status ClientGetName(Call& call);
Status ClientSetName(Call& call);
Status ClientSetInfo(Call& call);
Status ClientList(Call& call);
Status ClientInfo(Call& call);
Status ClientKill(Call& call);
Status ClientNoEvict(Call& call);

// tracking_commands.cc
Status ClientTrack(Call& call);
Status ClientTrackingInfo(Call& call);
Status ClientCaching(Call& call);
Status ClientGetRedir(Call& call);

// info_commands.cc
Status Info(Call& call);

// server_commands.cc
Status Help(Call& call);  // of all containers
Status Time(Call& call);
Status ConfigGet(Call& call);
Status CommandAll(Call& call);
Status CommandCount(Call& call);
Status CommandInfo(Call& call);
Status CommandDocs(Call& call);
Status CommandGetKeys(Call& call);
Status SlowLogGet(Call& call);
Status SlowLogLen(Call& call);
Status SlowLogReset(Call& call);

// cluster_commands.cc
Status ClusterSlots(Call& call);
Status ClusterShards(Call& call);
Status ClusterNodes(Call& call);
Status ClusterInfo(Call& call);
Status ClusterMyId(Call& call);
Status ClusterKeySlot(Call& call);
Status ClusterHelp(Call& call);
Status ClusterMode(Call& call);
// For each slot, whether this node lists its keys. Empty if it lists all: by default, and for SQL.
StatusOr<std::vector<bool>> ListedSlots(Call& call);

// key_commands.cc
Status Get(Call& call);
Status MGet(Call& call);
Status Exists(Call& call);
Status Del(Call& call);
Status TypeOf(Call& call);
Status Strlen(Call& call);
Status GetRange(Call& call);

// whole_key_commands.cc
Status Rename(Call& call);
Status RenameNx(Call& call);
Status Copy(Call& call);
Status Move(Call& call);
Status FlushAll(Call& call);
Status FlushDb(Call& call);

// object_commands.cc
Status ObjectEncoding(Call& call);
Status ObjectFreq(Call& call);
Status ObjectRefCount(Call& call);
Status MemoryUsage(Call& call);

// scan_commands.cc
Status Scan(Call& call);
Status Keys(Call& call);
Status DbSize(Call& call);
Status RandomKey(Call& call);
// Of DBSIZE, without reading all of a large table.
struct KeyCounts {
  uint64_t all = 0;
  uint64_t that_end = 0;
};
StatusOr<KeyCounts> EstimateKeys(Call& call);

// hash_commands.cc
Status HGet(Call& call);
Status HMGet(Call& call);
Status HGetAll(Call& call);
Status HKeys(Call& call);
Status HVals(Call& call);
Status HLen(Call& call);
Status HExists(Call& call);
Status HStrlen(Call& call);
Status HScan(Call& call);
Status HRandField(Call& call);
Status HSet(Call& call);
Status HMSet(Call& call);
Status HSetNx(Call& call);
Status HDel(Call& call);
Status HIncrBy(Call& call);
Status HIncrByFloat(Call& call);
// SET of a row: its value is JSON, as GET gives it.
Status SetRow(Call& call, const Target& target);

// string_commands.cc
Status Set(Call& call);
Status SetEx(Call& call);
Status PSetEx(Call& call);
Status SetNx(Call& call);
Status GetSet(Call& call);
Status GetDel(Call& call);
Status GetEx(Call& call);
Status Append(Call& call);
Status Incr(Call& call);
Status Decr(Call& call);
Status IncrBy(Call& call);
Status DecrBy(Call& call);
Status IncrByFloat(Call& call);
Status SetRange(Call& call);
Status MSet(Call& call);
Status MSetNx(Call& call);

// list_commands.cc
Status LPush(Call& call);
Status RPush(Call& call);
Status LPushX(Call& call);
Status RPushX(Call& call);
Status LPop(Call& call);
Status RPop(Call& call);
Status LLen(Call& call);
Status LIndex(Call& call);
Status LRange(Call& call);
Status LSet(Call& call);
Status LTrim(Call& call);

// list_edit_commands.cc
Status LRem(Call& call);
Status LInsert(Call& call);
Status LPos(Call& call);
Status LMove(Call& call);
Status RPopLPush(Call& call);

// set_commands.cc
Status SAdd(Call& call);
Status SRem(Call& call);
Status SPop(Call& call);
Status SRandMember(Call& call);
Status SMembers(Call& call);
Status SIsMember(Call& call);
Status SMIsMember(Call& call);
Status SCard(Call& call);
Status SMove(Call& call);

// set_algebra_commands.cc
Status SInter(Call& call);
Status SUnion(Call& call);
Status SDiff(Call& call);
Status SInterStore(Call& call);
Status SUnionStore(Call& call);
Status SDiffStore(Call& call);
Status SInterCard(Call& call);

// sorted_set_commands.cc
Status ZAdd(Call& call);
Status ZIncrBy(Call& call);
Status ZRem(Call& call);
Status ZCard(Call& call);
Status ZPopMin(Call& call);
Status ZPopMax(Call& call);
Status ZScore(Call& call);
Status ZMScore(Call& call);

// sorted_set_range_commands.cc
Status ZRange(Call& call);
Status ZRevRange(Call& call);
Status ZRangeByScore(Call& call);
Status ZRevRangeByScore(Call& call);
Status ZRangeByLex(Call& call);
Status ZRevRangeByLex(Call& call);
Status ZCount(Call& call);
Status ZLexCount(Call& call);
Status ZRemRangeByRank(Call& call);
Status ZRemRangeByScore(Call& call);
Status ZRemRangeByLex(Call& call);
Status ZRank(Call& call);
Status ZRevRank(Call& call);
Status ZRandMember(Call& call);
Status ZRangeStore(Call& call);

// element_scan.cc
Status SScan(Call& call);
Status ZScan(Call& call);

// waiting_commands.cc
Status BLPop(Call& call);
Status BRPop(Call& call);
Status BZPopMin(Call& call);
Status BZPopMax(Call& call);
Status BRPopLPush(Call& call);
Status BLMove(Call& call);
Status MultiPop(Call& call);  // LMPOP, ZMPOP, BLMPOP and BZMPOP

// expiry_commands.cc
Status Expire(Call& call);
Status PExpire(Call& call);
Status ExpireAt(Call& call);
Status PExpireAt(Call& call);
Status Persist(Call& call);
Status Ttl(Call& call);
Status PTtl(Call& call);
Status ExpireTime(Call& call);
Status PExpireTime(Call& call);

// channel_commands.cc
Status Publish(Call& call);
Status Subscribe(Call& call);
Status PSubscribe(Call& call);
Status Unsubscribe(Call& call);
Status PUnsubscribe(Call& call);
Status PubSubChannels(Call& call);
Status PubSubNumPat(Call& call);
Status PubSubNumSub(Call& call);

// bitmap_commands.cc
Status SetBit(Call& call);
Status GetBit(Call& call);
Status BitCount(Call& call);
Status BitPos(Call& call);
Status BitOp(Call& call);
Status BitField(Call& call);

// hyper_log_log_commands.cc
Status PfAdd(Call& call);
Status PfCount(Call& call);
Status PfMerge(Call& call);

// sorted_set_algebra_commands.cc
Status ZCombine(Call& call);

// sort_commands.cc
Status Sort(Call& call);

// subsequence_commands.cc
Status Lcs(Call& call);

}  // namespace orrery::cache
