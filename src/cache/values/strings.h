// What stands under the keys of a namespace: a table (key text primary key, value bytea, expires_at timestamptz, type
// text), as commands read and write it. A key whose time has come is not there, whoever looks, although its row still
// is. Functions of one request.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cache/connection.h"
#include "cache/values/entry.h"

namespace orrery::cache {

// The key must be of a namespace: WRONGTYPE if it is a row.
StatusOr<Target> FindString(Call& call, std::string_view key);
// Whether the row that was read is there still; `column` has expires_at.
bool IsAlive(const Rows& rows, size_t row, size_t column, int64_t now_us);
// The type of what was read by table->read_all; empty: a string.
std::string_view TypeIn(const Rows& rows, size_t row);

enum class EntryLock : uint8_t { kNone, kForUpdate };
StatusOr<std::optional<Entry>> ReadEntry(Call& call, const Target& target, EntryLock lock);
// WRONGTYPE if there is something else.
StatusOr<std::optional<Entry>> ReadString(Call& call, const Target& target, EntryLock lock);
StatusOr<std::optional<std::string>> ReadStringAt(Call& call, std::string_view key);
// In the place of whatever is there.
Status SetString(Call& call, const Target& target, std::string_view value, std::optional<int64_t> expires_us);
// Whether there was something, of any type.
StatusOr<bool> RemoveEntry(Call& call, const Target& target);
// The same for DEL. Within KeepInHand the elements stay until RemoveStaleItems, so that many keys share a statement.
StatusOr<bool> DropEntry(Call& call, const Target& target);
// Must precede any other command on these keys.
Status RemoveStaleItems(Call& call, std::span<const std::string_view> keys);

// Reads what is there and writes what `change` makes of it, in one transaction; nothing stands for a key that is not
// there. `change` may be called again, when others were quicker.
enum class Changed : uint8_t {
  kNo,        // there is nothing to write
  kYes,       // what elements a list, set or hash had go with it, unless it stays one
  kElements,  // the same, and `change` has written the elements itself
};
using EntryChange = std::function<StatusOr<Changed>(std::optional<Entry>& entry)>;
Status ChangeEntry(Call& call, const Target& target, EntryLock lock, const EntryChange& change);
// WRONGTYPE if there is no string.
Status ChangeString(Call& call, const Target& target, const EntryChange& change);

// Within a transaction of the link: locks `keys`, and runs the commands of `body` with the rows of all keys cached
// (EntriesInHand). A nested call only runs `body`.
Status KeepInHand(Call& call, SqlLink& link, std::span<const std::string_view> keys,
                  const std::function<Status()>& body, Duration lock_timeout = Duration(0));
// Within KeepInHand: reads the small values of these keys with one statement. Keys of other tables than the first's are
// skipped, as are those that are cached.
Status ReadIntoHand(Call& call, std::span<const std::string_view> keys);
// Writes the cached rows, and runs `body` on the tables themselves.
Status WithNothingInHand(Call& call, const std::function<Status()>& body);
// ReadEntry without a copy, if IsInHand. Null: there is none. Valid until another key is used.
StatusOr<const Entry*> ReadInHand(Call& call, const Target& target);
bool IsInHand(const Call& call, const Target& target);

// An array of text as SQL writes it: {"a","b"}.
std::string ArrayOfText(std::span<const std::string> values);
// Where timestamptz begins to count, since 1970. In µs that would be too far from the last of its times.
inline constexpr int64_t kYear2000Ms = 946'684'800'000;
// timestamptz in PostgreSQL's binary format.
std::string BinaryTime(int64_t us);
// When a key ends that lives `amount` from now on, or until then. Refused with the command's name if it makes no sense.
enum class TimeUnit : uint8_t { kSeconds, kMilliseconds };
enum class TimeOrigin : uint8_t { kNow, kEpoch };
StatusOr<int64_t> ExpiryOf(Call& call, std::string_view amount, TimeUnit unit, TimeOrigin origin);

}  // namespace orrery::cache
