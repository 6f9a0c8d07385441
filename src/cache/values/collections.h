// Lists, sets, sorted sets and hashes of a namespace: a row in its table that says so, and a row for each element in
// the table beside it (`TableShape::items`). This is what their commands share. Functions of one request.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cache/values/strings.h"

namespace orrery::cache {

// As TYPE has them.
inline constexpr std::string_view kListType = "list";
inline constexpr std::string_view kSetType = "set";
inline constexpr std::string_view kSortedSetType = "zset";
inline constexpr std::string_view kHashType = "hash";
inline constexpr std::string_view kStreamType = "stream";

// Nothing: there is no such key. WRONGTYPE: it is something else.
StatusOr<std::optional<Entry>> ReadCollection(Call& call, const Target& target, std::string_view type,
                                              EntryLock lock = EntryLock::kNone);

enum class IfNone : uint8_t { kCreate, kLeave };
enum class Left : uint8_t { kNothing, kSomething };  // of the elements
// Changes the elements in one transaction, in which `change` runs, perhaps several times. It may change entry.value,
// too, and tells whether elements are left: without any there is no key. kLeave: where there is none, nothing happens.
// Invariant: a transaction that changes elements also writes their key's row, whose lock therefore covers them all.
using CollectionChange = std::function<StatusOr<Left>(Entry& entry)>;
Status ChangeCollection(Call& call, const Target& target, std::string_view type, IfNone if_none,
                        const CollectionChange& change);

// Reads so many members or fields, which are $2: one, or an array.
std::string ReadingSql(const Target& target, std::string_view columns, size_t count);
// A statement about the table of elements: {} stands for its name. The key is $1, the others follow. Values come as
// they are.
StatusOr<const Rows*> RunOnItems(Call& call, const Target& target, std::string_view text,
                                 std::span<const Parameter> more = {});
// `body` reads several times and answers, all of it from one moment.
Status ReadTogether(Call& call, const Target& target, const std::function<Status()>& body);

// The same in a transaction that writes. It is rolled back if there is no memory for the reply.
Status ChangeTogether(Call& call, const Target& target, const std::function<Status()>& body);
StatusOr<Left> WhatIsLeft(Call& call, const Target& target);
// SCARD and the like.
Status AnswerCount(Call& call, std::string_view type);

// Of a set or sorted set the members, of a hash the fields. How many were there.
StatusOr<int64_t> RemoveMembers(Call& call, const Target& target, std::span<const std::string_view> members);
// SREM, ZREM: those that the request names go; the answer is how many there were.
Status AnswerRemoved(Call& call, std::string_view type);

// An array in PostgreSQL's binary format, of the type that the namespace's values have.
std::string ArrayOfValues(const Target& target, std::span<const std::string_view> values);

}  // namespace orrery::cache
