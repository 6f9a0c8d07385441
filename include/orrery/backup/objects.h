// What is in an object's bytes: packed, encrypted where there is a passphrase, and checked when it is read. And the
// names of objects. docs/formats/backup.md. Pure functions, but for the keyring's.
#pragma once

#include <string>
#include <string_view>

#include "orrery/backup/encryption.h"
#include "orrery/backup/manifest.h"
#include "orrery/base/kv_block.h"
#include "orrery/base/status_or.h"
#include "orrery/base/time.h"

namespace orrery::backup {

std::string Pack(Keyring& keyring, std::string_view content);
// Content of more than 1 GiB is accepted only up to `stated_bytes`, its size according to the manifest.
StatusOr<std::string> Unpack(Keyring& keyring, std::string_view bytes, uint64_t stated_bytes = 0);

// The versions of an object, which has to be as the manifest says. The error does not name it yet.
StatusOr<KvBlock> UnpackVersions(Keyring& keyring, const DataObject& object, std::string_view bytes);

// A manifest's bytes end with the SHA-256 of what stands before: its hash.
std::string PackManifest(Keyring& keyring, const Manifest& manifest);
std::string HashOfManifest(std::string_view bytes);
StatusOr<Manifest> UnpackManifest(Keyring& keyring, std::string_view id, std::string_view bytes);

inline constexpr uint64_t kObjectBytes = 16ull << 20;  // of versions; packed, a third to a half of it
// Of what somebody leaves behind who fails. Nobody waits for longer: it costs room, and no manifest names it.
inline constexpr Duration kCleaningTimeout = 30s;

inline constexpr std::string_view kBackupFolder = "backups/";
inline constexpr std::string_view kSegmentFolder = "archive/";
std::string ManifestName(Kind kind, std::string_view id);
// All objects of a manifest; they are here before it is.
std::string DataFolder(std::string_view id);

// "20261220T101500Z": so manifests' names have their order in time.
std::string TimeInName(Timestamp ts);
std::string ManifestId(Timestamp to, uint64_t writer);
// Letters, digits and hyphens: what may be part of a name.
bool IsManifestId(std::string_view id);
// "2026-12-20 10:15:00.123 UTC", for messages. With as many digits as it takes.
std::string ShownTime(Timestamp ts);

}  // namespace orrery::backup
