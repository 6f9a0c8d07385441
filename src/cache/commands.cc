#include "cache/commands.h"

#include <algorithm>
#include <cctype>
#include <iterator>

#include "cache/commands/command_functions.h"
#include "cache/commands/script_commands.h"
#include "cache/protocol/request_reader.h"
#include "cache/streams/stream_commands.h"

namespace orrery::cache {
namespace {

using C = Command;
constexpr uint8_t kLogin = C::kForAnybody | C::kNotInMulti;

// Arity and keys as COMMAND INFO of Redis 7 has them.
constexpr Command kCommands[] = {
    {"acl", -2, nullptr, C::kHasParts, 0, 0, 0, "server", "A container for ACL commands"},
    {"acl|help", 2, Help, 0, 0, 0, 0, "server", "Print this help"},
    {"acl|whoami", 2, AclWhoAmI, 0, 0, 0, 0, "server", "Return the name of the connection's user"},
    {"append", 3, Append, C::kWrites, 1, 1, 1, "string", "Append a value to a key"},
    {"asking", 1, ClusterMode, 0, 0, 0, 0, "cluster", "Signal that a cluster client follows a redirection"},
    {"auth", -2, Auth, kLogin, 0, 0, 0, "connection", "Authenticate to the server"},
    {"bitcount", -2, BitCount, C::kReads, 1, 1, 1, "bitmap", "Count the bits that are 1"},
    {"bitfield", -2, BitField, C::kWrites, 1, 1, 1, "bitmap", "Read and write integers at bit offsets"},
    {"bitfield_ro", -2, BitField, C::kReads, 1, 1, 1, "bitmap", "Read integers at bit offsets"},
    {"bitop", -4, BitOp, C::kWrites, 2, -1, 1, "bitmap", "Combine strings bit by bit"},
    {"bitpos", -3, BitPos, C::kReads, 1, 1, 1, "bitmap", "Find the first bit with a value"},
    {"blmove", 6, BLMove, C::kWrites, 1, 2, 1, "list", "Move an element between lists, or wait for one"},
    {"blmpop", -5, MultiPop, C::kWrites | C::kCountAt2, 0, 0, 0, "list", "LMPOP, or wait for an element"},
    {"blpop", -3, BLPop, C::kWrites, 1, -2, 1, "list", "Take the first element of a list, or wait for one"},
    {"brpop", -3, BRPop, C::kWrites, 1, -2, 1, "list", "Take the last element of a list, or wait for one"},
    {"brpoplpush", 4, BRPopLPush, C::kWrites, 1, 2, 1, "list",
     "Move the last element to another list, or wait for one"},
    {"bzmpop", -5, MultiPop, C::kWrites | C::kCountAt2, 0, 0, 0, "sorted-set", "ZMPOP, or wait for a member"},
    {"bzpopmax", -3, BZPopMax, C::kWrites, 1, -2, 1, "sorted-set",
     "Take the member with the highest score, or wait for one"},
    {"bzpopmin", -3, BZPopMin, C::kWrites, 1, -2, 1, "sorted-set",
     "Take the member with the lowest score, or wait for one"},
    {"client", -2, nullptr, C::kHasParts, 0, 0, 0, "connection", "A container for client connection commands"},
    {"client|caching", 3, ClientCaching, 0, 0, 0, 0, "connection", "Whether the next request's keys are tracked"},
    {"client|getname", 2, ClientGetName, 0, 0, 0, 0, "connection", "Get the current connection name"},
    {"client|getredir", 2, ClientGetRedir, 0, 0, 0, 0, "connection", "Get the client that receives invalidations"},
    {"client|help", 2, Help, 0, 0, 0, 0, "connection", "Print this help"},
    {"client|id", 2, ClientId, 0, 0, 0, 0, "connection", "Returns the client ID for the current connection"},
    {"client|info", 2, ClientInfo, 0, 0, 0, 0, "connection", "Returns information about the current client connection"},
    {"client|kill", -3, ClientKill, 0, 0, 0, 0, "connection", "Kill the connection of a client"},
    {"client|list", -2, ClientList, 0, 0, 0, 0, "connection", "Get the list of client connections"},
    {"client|no-evict", 3, ClientNoEvict, 0, 0, 0, 0, "connection", "Set client eviction mode for the connection"},
    {"client|setinfo", 4, ClientSetInfo, 0, 0, 0, 0, "connection", "Set the name or version of the client's library"},
    {"client|setname", 3, ClientSetName, 0, 0, 0, 0, "connection", "Set the current connection name"},
    {"client|tracking", -3, ClientTrack, 0, 0, 0, 0, "connection", "Control invalidations for client-side caching"},
    {"client|trackinginfo", 2, ClientTrackingInfo, 0, 0, 0, 0, "connection", "Get the connection's tracking settings"},
    {"cluster", -2, nullptr, C::kHasParts, 0, 0, 0, "cluster", "A container for cluster commands"},
    {"cluster|help", 2, ClusterHelp, 0, 0, 0, 0, "cluster", "Print this help"},
    {"cluster|info", 2, ClusterInfo, 0, 0, 0, 0, "cluster", "Return information about the state of a node"},
    {"cluster|keyslot", 3, ClusterKeySlot, 0, 0, 0, 0, "cluster", "Return the hash slot for a key"},
    {"cluster|myid", 2, ClusterMyId, 0, 0, 0, 0, "cluster", "Return the ID of a node"},
    {"cluster|nodes", 2, ClusterNodes, 0, 0, 0, 0, "cluster", "Return the cluster configuration for a node"},
    {"cluster|shards", 2, ClusterShards, 0, 0, 0, 0, "cluster", "Return the mapping of cluster slots to shards"},
    {"cluster|slots", 2, ClusterSlots, 0, 0, 0, 0, "cluster", "Return the mapping of cluster slots to nodes"},
    {"command", -1, CommandAll, C::kHasParts, 0, 0, 0, "server", "Get array of Redis command details"},
    {"command|count", 2, CommandCount, 0, 0, 0, 0, "server", "Get total number of Redis commands"},
    {"command|docs", -2, CommandDocs, 0, 0, 0, 0, "server", "Get array of specific Redis command documentation"},
    {"command|getkeys", -4, CommandGetKeys, 0, 0, 0, 0, "server", "List the keys of a request"},
    {"command|help", 2, Help, 0, 0, 0, 0, "server", "Print this help"},
    {"command|info", -2, CommandInfo, 0, 0, 0, 0, "server", "Get array of specific Redis command details"},
    {"config", -2, nullptr, C::kHasParts, 0, 0, 0, "server", "A container for server configuration commands"},
    {"config|get", -3, ConfigGet, 0, 0, 0, 0, "server", "Get the values of configuration parameters"},
    {"config|help", 2, Help, 0, 0, 0, 0, "server", "Print this help"},
    {"copy", -3, Copy, C::kWrites, 1, 2, 1, "generic", "Copy a key"},
    {"dbsize", 1, DbSize, C::kReads, 0, 0, 0, "server", "Return the number of keys in the selected database"},
    {"decr", 2, Decr, C::kWrites, 1, 1, 1, "string", "Decrement the integer value of a key by one"},
    {"decrby", 3, DecrBy, C::kWrites, 1, 1, 1, "string", "Decrement the integer value of a key by a number"},
    {"del", -2, Del, C::kWrites, 1, -1, 1, "generic", "Delete a key"},
    {"discard", 1, Discard, C::kNeverQueued, 0, 0, 0, "transactions", "Discard all commands issued after MULTI"},
    {"echo", 2, Echo, 0, 0, 0, 0, "connection", "Echo the given string"},
    {"eval", -3, Eval, C::kWrites | C::kCountAt2, 0, 0, 0, "scripting", "Run a Lua script as one transaction"},
    {"eval_ro", -3, Eval, C::kReads | C::kCountAt2, 0, 0, 0, "scripting", "Run a Lua script that only reads"},
    {"evalsha", -3, EvalSha, C::kWrites | C::kCountAt2, 0, 0, 0, "scripting", "Run a cached script"},
    {"evalsha_ro", -3, EvalSha, C::kReads | C::kCountAt2, 0, 0, 0, "scripting", "Run a cached script that only reads"},
    {"exec", 1, Exec, C::kNeverQueued, 0, 0, 0, "transactions", "Execute all commands issued after MULTI"},
    {"exists", -2, Exists, C::kReads, 1, -1, 1, "generic", "Determine if a key exists"},
    {"expire", -3, Expire, C::kWrites, 1, 1, 1, "generic", "Set a key's time to live in seconds"},
    {"expireat", -3, ExpireAt, C::kWrites, 1, 1, 1, "generic", "Set a key's expiration as a UNIX timestamp"},
    {"expiretime", 2, ExpireTime, C::kReads, 1, 1, 1, "generic", "Get the expiration Unix timestamp for a key"},
    {"flushall", -1, FlushAll, C::kWrites, 0, 0, 0, "server", "Remove all keys from all databases"},
    {"flushdb", -1, FlushDb, C::kWrites, 0, 0, 0, "server", "Remove all keys from the current database"},
    {"get", 2, Get, C::kReads, 1, 1, 1, "string", "Get the value of a key"},
    {"getbit", 3, GetBit, C::kReads, 1, 1, 1, "bitmap", "Read one bit"},
    {"getdel", 2, GetDel, C::kWrites, 1, 1, 1, "string", "Get the value of a key and delete the key"},
    {"getex", -2, GetEx, C::kWrites, 1, 1, 1, "string", "Get the value of a key and set its expiration"},
    {"getrange", 4, GetRange, C::kReads, 1, 1, 1, "string", "Get a substring of the string stored at a key"},
    {"getset", 3, GetSet, C::kWrites, 1, 1, 1, "string", "Set the string value of a key and return its old value"},
    {"hdel", -3, HDel, C::kWrites, 1, 1, 1, "hash", "Delete one or more hash fields"},
    {"hello", -1, Hello, kLogin, 0, 0, 0, "connection", "Handshake with Redis"},
    {"hexists", 3, HExists, C::kReads, 1, 1, 1, "hash", "Determine if a hash field exists"},
    {"hget", 3, HGet, C::kReads, 1, 1, 1, "hash", "Get the value of a hash field"},
    {"hgetall", 2, HGetAll, C::kReads, 1, 1, 1, "hash", "Get all the fields and values in a hash"},
    {"hincrby", 4, HIncrBy, C::kWrites, 1, 1, 1, "hash", "Increment the integer value of a hash field"},
    {"hincrbyfloat", 4, HIncrByFloat, C::kWrites, 1, 1, 1, "hash", "Increment the float value of a hash field"},
    {"hkeys", 2, HKeys, C::kReads, 1, 1, 1, "hash", "Get all the fields in a hash"},
    {"hlen", 2, HLen, C::kReads, 1, 1, 1, "hash", "Get the number of fields in a hash"},
    {"hmget", -3, HMGet, C::kReads, 1, 1, 1, "hash", "Get the values of all the given hash fields"},
    {"hmset", -4, HMSet, C::kWrites, 1, 1, 1, "hash", "Set multiple hash fields to multiple values"},
    {"hrandfield", -2, HRandField, C::kReads, 1, 1, 1, "hash", "Choose fields at random"},
    {"hscan", -3, HScan, C::kReads, 1, 1, 1, "hash", "Incrementally iterate hash fields and values"},
    {"hset", -4, HSet, C::kWrites, 1, 1, 1, "hash", "Set the string value of a hash field"},
    {"hsetnx", 4, HSetNx, C::kWrites, 1, 1, 1, "hash", "Set the value of a hash field, if it does not exist"},
    {"hstrlen", 3, HStrlen, C::kReads, 1, 1, 1, "hash", "Get the length of the value of a hash field"},
    {"hvals", 2, HVals, C::kReads, 1, 1, 1, "hash", "Get all the values in a hash"},
    {"incr", 2, Incr, C::kWrites, 1, 1, 1, "string", "Increment the integer value of a key by one"},
    {"incrby", 3, IncrBy, C::kWrites, 1, 1, 1, "string", "Increment the integer value of a key by a number"},
    {"incrbyfloat", 3, IncrByFloat, C::kWrites, 1, 1, 1, "string", "Increment the float value of a key by a number"},
    {"info", -1, Info, 0, 0, 0, 0, "server", "Get information and statistics about the server"},
    {"keys", 2, Keys, C::kReads, 0, 0, 0, "generic", "Find all keys matching the given pattern"},
    {"lcs", -3, Lcs, C::kReads, 1, 2, 1, "string", "Compute the longest common subsequence"},
    {"lindex", 3, LIndex, C::kReads, 1, 1, 1, "list", "Get an element from a list by its index"},
    {"linsert", 5, LInsert, C::kWrites, 1, 1, 1, "list", "Insert an element before or after another one in a list"},
    {"llen", 2, LLen, C::kReads, 1, 1, 1, "list", "Get the length of a list"},
    {"lmove", 5, LMove, C::kWrites, 1, 2, 1, "list", "Pop an element from a list and push it to another one"},
    {"lmpop", -4, MultiPop, C::kWrites | C::kCountAt1, 0, 0, 0, "list", "Pop from the first list that exists"},
    {"lpop", -2, LPop, C::kWrites, 1, 1, 1, "list", "Remove and get the first elements of a list"},
    {"lpos", -3, LPos, C::kReads, 1, 1, 1, "list", "Return the index of matching elements of a list"},
    {"lpush", -3, LPush, C::kWrites, 1, 1, 1, "list", "Prepend elements to a list"},
    {"lpushx", -3, LPushX, C::kWrites, 1, 1, 1, "list", "Prepend elements to a list, only if it exists"},
    {"lrange", 4, LRange, C::kReads, 1, 1, 1, "list", "Get a range of elements from a list"},
    {"lrem", 4, LRem, C::kWrites, 1, 1, 1, "list", "Remove elements from a list"},
    {"lset", 4, LSet, C::kWrites, 1, 1, 1, "list", "Set the value of an element in a list by its index"},
    {"ltrim", 4, LTrim, C::kWrites, 1, 1, 1, "list", "Trim a list to the specified range"},
    {"memory", -2, nullptr, C::kHasParts, 0, 0, 0, "server", "A container for memory diagnostics commands"},
    {"memory|help", 2, Help, 0, 0, 0, 0, "server", "Print this help"},
    {"memory|usage", -3, MemoryUsage, C::kReads, 2, 2, 1, "server", "Estimate the memory usage of a key"},
    {"mget", -2, MGet, C::kReads, 1, -1, 1, "string", "Get the values of all the given keys"},
    {"move", 3, Move, C::kWrites, 1, 1, 1, "generic", "Move a key to another database"},
    {"mset", -3, MSet, C::kWrites, 1, -1, 2, "string", "Set multiple keys to multiple values"},
    {"msetnx", -3, MSetNx, C::kWrites, 1, -1, 2, "string", "Set multiple keys, only if none of them exist"},
    {"multi", 1, Multi, C::kNeverQueued, 0, 0, 0, "transactions", "Mark the start of a transaction block"},
    {"object", -2, nullptr, C::kHasParts, 0, 0, 0, "generic", "A container for object introspection commands"},
    {"object|encoding", 3, ObjectEncoding, C::kReads, 2, 2, 1, "generic", "Get the Redis encoding of a key's value"},
    {"object|freq", 3, ObjectFreq, C::kReads, 2, 2, 1, "generic", "Access frequency of a key"},
    {"object|help", 2, Help, 0, 0, 0, 0, "generic", "Print this help"},
    {"object|refcount", 3, ObjectRefCount, C::kReads, 2, 2, 1, "generic", "Number of references to the value of a key"},
    {"persist", 2, Persist, C::kWrites, 1, 1, 1, "generic", "Remove the expiration from a key"},
    {"pexpire", -3, PExpire, C::kWrites, 1, 1, 1, "generic", "Set a key's time to live in milliseconds"},
    {"pexpireat", -3, PExpireAt, C::kWrites, 1, 1, 1, "generic", "Set a key's expiration as a UNIX timestamp in ms"},
    {"pexpiretime", 2, PExpireTime, C::kReads, 1, 1, 1, "generic", "Get the expiration Unix timestamp in milliseconds"},
    {"pfadd", -2, PfAdd, C::kWrites, 1, 1, 1, "hyperloglog", "Record elements in a sketch"},
    {"pfcount", -2, PfCount, C::kReads, 1, -1, 1, "hyperloglog", "Estimate the number of distinct elements"},
    {"pfmerge", -2, PfMerge, C::kWrites, 1, -1, 1, "hyperloglog", "Store the union of sketches"},
    {"ping", -1, Ping, 0, 0, 0, 0, "connection", "Ping the server"},
    {"psetex", 4, PSetEx, C::kWrites, 1, 1, 1, "string", "Set the value and expiration in milliseconds of a key"},
    {"psubscribe", -2, PSubscribe, C::kNotInMulti, 0, 0, 0, "pubsub", "Subscribe to the channels that match patterns"},
    {"pttl", 2, PTtl, C::kReads, 1, 1, 1, "generic", "Get the time to live for a key in milliseconds"},
    {"publish", 3, Publish, 0, 0, 0, 0, "pubsub", "Send a message to a channel's subscribers on all nodes"},
    {"pubsub", -2, nullptr, C::kHasParts, 0, 0, 0, "pubsub", "Inspect the subscriptions of all nodes"},
    {"pubsub|channels", -2, PubSubChannels, 0, 0, 0, 0, "pubsub", "List the channels that have subscribers"},
    {"pubsub|help", 2, Help, 0, 0, 0, 0, "pubsub", "Print this help"},
    {"pubsub|numpat", 2, PubSubNumPat, 0, 0, 0, 0, "pubsub", "Count the patterns that have subscribers"},
    {"pubsub|numsub", -2, PubSubNumSub, 0, 0, 0, 0, "pubsub", "Count the subscribers of channels"},
    {"punsubscribe", -1, PUnsubscribe, C::kNotInMulti, 0, 0, 0, "pubsub", "End subscriptions to patterns"},
    {"quit", -1, Quit, C::kForAnybody | C::kNeverQueued, 0, 0, 0, "connection", "Close the connection"},
    {"randomkey", 1, RandomKey, C::kReads, 0, 0, 0, "generic", "Return a random key from the keyspace"},
    {"readonly", 1, ClusterMode, 0, 0, 0, 0, "cluster", "Enable read-only queries to a replica"},
    {"readwrite", 1, ClusterMode, 0, 0, 0, 0, "cluster", "Enable read-write queries to a replica"},
    {"rename", 3, Rename, C::kWrites, 1, 2, 1, "generic", "Rename a key and overwrite the destination"},
    {"renamenx", 3, RenameNx, C::kWrites, 1, 2, 1, "generic", "Rename a key only when the target key does not exist"},
    {"reset", 1, ResetAll, C::kForAnybody | C::kNeverQueued, 0, 0, 0, "connection", "Reset the connection"},
    {"rpop", -2, RPop, C::kWrites, 1, 1, 1, "list", "Remove and get the last elements of a list"},
    {"rpoplpush", 3, RPopLPush, C::kWrites, 1, 2, 1, "list",
     "Remove the last element of a list and prepend it to another one"},
    {"rpush", -3, RPush, C::kWrites, 1, 1, 1, "list", "Append elements to a list"},
    {"rpushx", -3, RPushX, C::kWrites, 1, 1, 1, "list", "Append elements to a list, only if it exists"},
    {"sadd", -3, SAdd, C::kWrites, 1, 1, 1, "set", "Add members to a set"},
    {"scan", -2, Scan, C::kReads, 0, 0, 0, "generic", "Incrementally iterate the keys space"},
    {"scard", 2, SCard, C::kReads, 1, 1, 1, "set", "Get the number of members in a set"},
    {"script", -2, nullptr, C::kHasParts, 0, 0, 0, "scripting", "Manage the cached scripts"},
    {"script|exists", -3, ScriptExists, 0, 0, 0, 0, "scripting", "Check whether scripts are cached"},
    {"script|flush", -2, ScriptFlush, 0, 0, 0, 0, "scripting", "Remove the cached scripts of all nodes"},
    {"script|help", 2, Help, 0, 0, 0, 0, "scripting", "Print this help"},
    {"script|kill", 2, ScriptKill, 0, 0, 0, 0, "scripting", "Roll back the role's running scripts on this node"},
    {"script|load", 3, ScriptLoad, 0, 0, 0, 0, "scripting", "Cache a script on all nodes"},
    {"sdiff", -2, SDiff, C::kReads, 1, -1, 1, "set", "Subtract sets"},
    {"sdiffstore", -3, SDiffStore, C::kWrites, 1, -1, 1, "set", "Subtract sets and store the result"},
    {"select", 2, Select, 0, 0, 0, 0, "connection", "Change the selected database for the current connection"},
    {"set", -3, Set, C::kWrites, 1, 1, 1, "string", "Set the string value of a key"},
    {"setbit", 4, SetBit, C::kWrites, 1, 1, 1, "bitmap", "Write one bit"},
    {"setex", 4, SetEx, C::kWrites, 1, 1, 1, "string", "Set the value and expiration of a key"},
    {"setnx", 3, SetNx, C::kWrites, 1, 1, 1, "string", "Set the value of a key, only if the key does not exist"},
    {"setrange", 4, SetRange, C::kWrites, 1, 1, 1, "string", "Overwrite a part of a string value"},
    {"sinter", -2, SInter, C::kReads, 1, -1, 1, "set", "Intersect sets"},
    {"sintercard", -3, SInterCard, C::kReads | C::kCountAt1, 0, 0, 0, "set", "Count the common members"},
    {"sinterstore", -3, SInterStore, C::kWrites, 1, -1, 1, "set", "Intersect sets and store the result"},
    {"sismember", 3, SIsMember, C::kReads, 1, 1, 1, "set", "Determine if a value is a member of a set"},
    {"slowlog", -2, nullptr, C::kHasParts, 0, 0, 0, "server", "A container for slow log commands"},
    {"slowlog|get", -2, SlowLogGet, 0, 0, 0, 0, "server", "Get the slow log's entries"},
    {"slowlog|help", 2, Help, 0, 0, 0, 0, "server", "Print this help"},
    {"slowlog|len", 2, SlowLogLen, 0, 0, 0, 0, "server", "Get the slow log's length"},
    {"slowlog|reset", 2, SlowLogReset, 0, 0, 0, 0, "server", "Clear all entries from the slow log"},
    {"smembers", 2, SMembers, C::kReads, 1, 1, 1, "set", "Get all the members in a set"},
    {"smismember", -3, SMIsMember, C::kReads, 1, 1, 1, "set", "Determine which values are members of a set"},
    {"smove", 4, SMove, C::kWrites, 1, 2, 1, "set", "Move a member from one set to another"},
    {"sort", -2, Sort, C::kWrites, 1, 1, 1, "generic", "Return or store a collection's elements in order"},
    {"sort_ro", -2, Sort, C::kReads, 1, 1, 1, "generic", "Return a collection's elements in order"},
    {"spop", -2, SPop, C::kWrites, 1, 1, 1, "set", "Remove and return random members of a set"},
    {"srandmember", -2, SRandMember, C::kReads, 1, 1, 1, "set", "Get random members of a set"},
    {"srem", -3, SRem, C::kWrites, 1, 1, 1, "set", "Remove members from a set"},
    {"sscan", -3, SScan, C::kReads, 1, 1, 1, "set", "Incrementally iterate the members of a set"},
    {"strlen", 2, Strlen, C::kReads, 1, 1, 1, "string", "Get the length of the value stored in a key"},
    {"subscribe", -2, Subscribe, C::kNotInMulti, 0, 0, 0, "pubsub", "Subscribe to channels"},
    {"substr", 4, GetRange, C::kReads, 1, 1, 1, "string", "Get a substring of the string stored at a key"},
    {"sunion", -2, SUnion, C::kReads, 1, -1, 1, "set", "Add sets"},
    {"sunionstore", -3, SUnionStore, C::kWrites, 1, -1, 1, "set", "Add sets and store the result"},
    {"time", 1, Time, 0, 0, 0, 0, "server", "Return the current server time"},
    {"touch", -2, Exists, C::kReads, 1, -1, 1, "generic", "Alter the last access time of a key"},
    {"ttl", 2, Ttl, C::kReads, 1, 1, 1, "generic", "Get the time to live for a key in seconds"},
    {"type", 2, TypeOf, C::kReads, 1, 1, 1, "generic", "Determine the type stored at key"},
    {"unlink", -2, Del, C::kWrites, 1, -1, 1, "generic", "Delete a key"},
    {"unsubscribe", -1, Unsubscribe, C::kNotInMulti, 0, 0, 0, "pubsub", "End subscriptions to channels"},
    {"unwatch", 1, Unwatch, 0, 0, 0, 0, "transactions", "Forget about all watched keys"},
    {"watch", -2, Watch, C::kNeverQueued | C::kReads, 1, -1, 1, "transactions",
     "Watch keys to determine execution of MULTI/EXEC"},
    {"xack", -4, XAck, C::kWrites, 1, 1, 1, "stream", "Acknowledge pending entries"},
    {"xadd", -5, XAdd, C::kWrites, 1, 1, 1, "stream", "Append an entry"},
    {"xautoclaim", -6, XAutoClaim, C::kWrites, 1, 1, 1, "stream", "Find idle pending entries and take them over"},
    {"xclaim", -6, XClaim, C::kWrites, 1, 1, 1, "stream", "Take over pending entries"},
    {"xdel", -3, XDel, C::kWrites, 1, 1, 1, "stream", "Remove entries by ID"},
    {"xgroup", -2, nullptr, C::kHasParts, 0, 0, 0, "stream", "Manage consumer groups"},
    {"xgroup|create", -5, XGroupCreate, C::kWrites, 2, 2, 1, "stream", "Add a group"},
    {"xgroup|createconsumer", 5, XGroupCreateConsumer, C::kWrites, 2, 2, 1, "stream", "Add a consumer"},
    {"xgroup|delconsumer", 5, XGroupDelConsumer, C::kWrites, 2, 2, 1, "stream", "Remove a consumer"},
    {"xgroup|destroy", 4, XGroupDestroy, C::kWrites, 2, 2, 1, "stream", "Remove a group"},
    {"xgroup|help", 2, Help, 0, 0, 0, 0, "stream", "Print this help"},
    {"xgroup|setid", -5, XGroupSetId, C::kWrites, 2, 2, 1, "stream", "Set where a group continues"},
    {"xinfo", -2, nullptr, C::kHasParts, 0, 0, 0, "stream", "Inspect a stream"},
    {"xinfo|consumers", 4, XInfoConsumers, C::kReads, 2, 2, 1, "stream", "Describe a group's consumers"},
    {"xinfo|groups", 3, XInfoGroups, C::kReads, 2, 2, 1, "stream", "Describe a stream's groups"},
    {"xinfo|help", 2, Help, 0, 0, 0, 0, "stream", "Print this help"},
    {"xinfo|stream", -3, XInfoStream, C::kReads, 2, 2, 1, "stream", "Describe a stream"},
    {"xlen", 2, XLen, C::kReads, 1, 1, 1, "stream", "Count the entries"},
    {"xpending", -3, XPending, C::kReads, 1, 1, 1, "stream", "List the entries that are not acknowledged"},
    {"xrange", -4, XRange, C::kReads, 1, 1, 1, "stream", "Read the entries between two IDs"},
    {"xread", -4, XRead, C::kReads, 0, 0, 0, "stream", "Read the entries after an ID, or wait for some"},
    {"xreadgroup", -7, XRead, C::kWrites, 0, 0, 0, "stream", "Deliver entries to a consumer, or wait for some"},
    {"xrevrange", -4, XRange, C::kReads, 1, 1, 1, "stream", "Read the entries between two IDs, the last first"},
    {"xsetid", -3, XSetId, C::kWrites, 1, 1, 1, "stream", "Set a stream's last ID"},
    {"xtrim", -4, XTrim, C::kWrites, 1, 1, 1, "stream", "Remove the oldest entries"},
    {"zadd", -4, ZAdd, C::kWrites, 1, 1, 1, "sorted-set", "Add members to a sorted set, or update their scores"},
    {"zcard", 2, ZCard, C::kReads, 1, 1, 1, "sorted-set", "Get the number of members in a sorted set"},
    {"zcount", 4, ZCount, C::kReads, 1, 1, 1, "sorted-set", "Count the members with scores within a range"},
    {"zdiff", -3, ZCombine, C::kReads | C::kCountAt1, 0, 0, 0, "sorted-set", "Compute a difference"},
    {"zdiffstore", -4, ZCombine, C::kWrites | C::kCountAt2, 1, 1, 1, "sorted-set", "Store a difference"},
    {"zincrby", 4, ZIncrBy, C::kWrites, 1, 1, 1, "sorted-set", "Increment the score of a member in a sorted set"},
    {"zinter", -3, ZCombine, C::kReads | C::kCountAt1, 0, 0, 0, "sorted-set", "Compute an intersection"},
    {"zintercard", -3, ZCombine, C::kReads | C::kCountAt1, 0, 0, 0, "sorted-set", "Count the common members"},
    {"zinterstore", -4, ZCombine, C::kWrites | C::kCountAt2, 1, 1, 1, "sorted-set", "Store an intersection"},
    {"zlexcount", 4, ZLexCount, C::kReads, 1, 1, 1, "sorted-set", "Count the members within a lexicographical range"},
    {"zmpop", -4, MultiPop, C::kWrites | C::kCountAt1, 0, 0, 0, "sorted-set",
     "Pop from the first sorted set that exists"},
    {"zmscore", -3, ZMScore, C::kReads, 1, 1, 1, "sorted-set", "Get the scores of members in a sorted set"},
    {"zpopmax", -2, ZPopMax, C::kWrites, 1, 1, 1, "sorted-set",
     "Remove and return the members with the highest scores"},
    {"zpopmin", -2, ZPopMin, C::kWrites, 1, 1, 1, "sorted-set", "Remove and return the members with the lowest scores"},
    {"zrandmember", -2, ZRandMember, C::kReads, 1, 1, 1, "sorted-set", "Choose members at random"},
    {"zrange", -4, ZRange, C::kReads, 1, 1, 1, "sorted-set", "Return a range of members in a sorted set"},
    {"zrangebylex", -4, ZRangeByLex, C::kReads, 1, 1, 1, "sorted-set", "Return a range of members by name"},
    {"zrangebyscore", -4, ZRangeByScore, C::kReads, 1, 1, 1, "sorted-set", "Return a range of members by score"},
    {"zrangestore", -5, ZRangeStore, C::kWrites, 1, 2, 1, "sorted-set", "Store a range of members"},
    {"zrank", -3, ZRank, C::kReads, 1, 1, 1, "sorted-set", "Determine the index of a member in a sorted set"},
    {"zrem", -3, ZRem, C::kWrites, 1, 1, 1, "sorted-set", "Remove members from a sorted set"},
    {"zremrangebylex", 4, ZRemRangeByLex, C::kWrites, 1, 1, 1, "sorted-set", "Remove the members of a range by name"},
    {"zremrangebyrank", 4, ZRemRangeByRank, C::kWrites, 1, 1, 1, "sorted-set",
     "Remove the members of a range of indexes"},
    {"zremrangebyscore", 4, ZRemRangeByScore, C::kWrites, 1, 1, 1, "sorted-set",
     "Remove the members of a range by score"},
    {"zrevrange", -4, ZRevRange, C::kReads, 1, 1, 1, "sorted-set",
     "Return a range of members, from high to low scores"},
    {"zrevrangebylex", -4, ZRevRangeByLex, C::kReads, 1, 1, 1, "sorted-set",
     "Return a range of members by name, the last first"},
    {"zrevrangebyscore", -4, ZRevRangeByScore, C::kReads, 1, 1, 1, "sorted-set",
     "Return a range by score, from high to low"},
    {"zrevrank", -3, ZRevRank, C::kReads, 1, 1, 1, "sorted-set",
     "Determine the index of a member from the high scores on"},
    {"zscan", -3, ZScan, C::kReads, 1, 1, 1, "sorted-set", "Incrementally iterate members and scores of a sorted set"},
    {"zscore", 3, ZScore, C::kReads, 1, 1, 1, "sorted-set", "Get the score of a member in a sorted set"},
    {"zunion", -3, ZCombine, C::kReads | C::kCountAt1, 0, 0, 0, "sorted-set", "Compute a union"},
    {"zunionstore", -4, ZCombine, C::kWrites | C::kCountAt2, 1, 1, 1, "sorted-set", "Store a union"},
};

static_assert(std::is_sorted(std::begin(kCommands), std::end(kCommands),
                             [](const Command& a, const Command& b) { return a.name < b.name; }));

const Command* Known(std::string_view name) {
  const auto found = std::lower_bound(std::begin(kCommands), std::end(kCommands), name,
                                      [](const Command& command, std::string_view n) { return command.name < n; });
  return found != std::end(kCommands) && found->name == name ? found : nullptr;
}

// Redis shows the first 128 bytes of the rest.
Status UnknownCommand(std::span<const std::string_view> words) {
  constexpr size_t kShownMax = 128;
  std::string rest;
  for (const std::string_view word : words.subspan(1)) {
    if (rest.size() >= kShownMax) break;
    rest.append("'").append(word.substr(0, kShownMax - rest.size())).append("' ");
  }
  return Refusal("ERR unknown command '" + std::string(words[0].substr(0, kShownMax)) +
                 "', with args beginning with: " + rest);
}

}  // namespace

bool Call::Is(size_t i, std::string_view option) const {
  return i < words.size() && words[i].size() == option.size() && Lowercase(words[i]) == Lowercase(option);
}

std::optional<int> Call::Choice(size_t i, std::initializer_list<std::string_view> options) const {
  const auto* const found = std::ranges::find_if(options, [&](std::string_view option) { return Is(i, option); });
  return found == options.end() ? std::nullopt : std::optional(int(found - options.begin()));
}

std::span<const Command> AllCommands() { return kCommands; }

StatusOr<const Command*> FindCommand(std::span<const std::string_view> words) {
  constexpr size_t kNameMax = 32;
  std::string name = Lowercase(words[0].substr(0, kNameMax));
  const Command* command = words[0].size() > kNameMax || name.find('|') != std::string::npos ? nullptr : Known(name);
  if (command == nullptr) return UnknownCommand(words);
  if (command->Has(Command::kHasParts) && words.size() > 1) {
    const Command* const part = Known(name + "|" + Lowercase(words[1].substr(0, kNameMax)));
    if (part == nullptr) {
      for (char& c : name) c = char(std::toupper(static_cast<unsigned char>(c)));
      return Refusal("ERR unknown subcommand '" + std::string(words[1].substr(0, 128)) + "'. Try " + name + " HELP.");
    }
    command = part;
  }
  if (command->TakesWords(words.size())) return command;
  const std::string wrong = "wrong number of arguments for '" + std::string(command->name) + "' command";
  return Refusal((command->name == "exec" ? "EXECABORT Transaction discarded because of: " : "ERR ") + wrong);
}

std::string Lowercase(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') c = char(c - 'A' + 'a');
  }
  return out;
}

// No SQLSTATE has such a name.
constexpr std::string_view kOwnWords = "REDIS";

Status Refusal(std::string_view code_and_text) { return {Code::kInvalidArgument, kOwnWords, code_and_text}; }
bool IsRefusal(const Status& status) { return status.sqlstate() == kOwnWords; }

Status SubcommandSyntaxError(const Call& call) {
  std::string name(call.word(0));
  for (char& c : name) c = char(std::toupper(static_cast<unsigned char>(c)));
  return Refusal("ERR unknown subcommand or wrong number of arguments for '" + std::string(call.word(1)) + "'. Try " +
                 name + " HELP.");
}

StatusOr<int64_t> IntegerIn(std::string_view word, int64_t least, std::string_view refusal) {
  const auto number = ParseInteger(word);
  if (number && *number >= least) return *number;
  return refusal.empty() ? NotAnInteger() : Refusal(refusal);
}

StatusOr<int64_t> CountIn(std::string_view word) {
  const auto count = ParseInteger(word);
  if (!count || *count < 0) return Refusal("ERR value is out of range, must be positive");
  return *count;
}

StatusOr<int> DatabaseIndexIn(std::string_view word) {
  const auto index = ParseInteger(word);
  if (!index) return NotAnInteger();
  if (*index != int64_t(int32_t(*index)))
    return Refusal("ERR value is out of range, value must between -2147483648 and 2147483647");
  if (*index < 0 || *index >= kNumberedDatabases) return Refusal("ERR DB index is out of range");
  return int(*index);
}

bool HasLostColumn(const Status& status) { return status.sqlstate() == "42703"; }

std::string ErrorText(const Status& status) {
  const std::string_view state = status.sqlstate();
  std::string message(status.message());
  if (state == kOwnWords) return message;
  if (state == "42501" || state == "28000") return "NOPERM " + message;
  if (state == "28P01") return "WRONGPASS invalid username-password pair or user is disabled.";
  if (state == "25006") return std::string(ReadOnly().message());
  if (state == "53300") return "ERR max number of clients reached";
  if (state == "53200" || state == "53100") return "OOM " + message;
  // Clients of a cluster try another node.
  const std::string_view code = state == "57P03" ? "CLUSTERDOWN " : "ERR ";
  if (!status.fields().detail.empty()) message += ": " + status.fields().detail;
  return std::string(code) + message + " (SQLSTATE " + std::string(state) + ")";
}

}  // namespace orrery::cache
