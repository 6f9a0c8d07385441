#include "splitter.h"

#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <stdexcept>

namespace sqllogic {
namespace {

constexpr const char* kConnection = "splitter";
constexpr const char* kStorages =
    "SELECT relfilenode FROM pg_class WHERE relkind IN ('r', 'm') AND oid >= 16384 AND relfilenode <> 0";
constexpr int kSplits = 2;   // of each table
constexpr int kIndexes = 3;  // that are split; few tables have more

// Our end of a socket that is the command's standard input and output.
int Start(const std::string& command) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    throw std::runtime_error("no socket for " + command);
  if (fork() == 0) {
    dup2(ends[1], STDIN_FILENO);
    dup2(ends[1], STDOUT_FILENO);
    execl("/bin/sh", "sh", "-c", command.c_str(), nullptr);
    _exit(127);
  }
  close(ends[1]);
  return ends[0];
}

// It ends with us: its input does.
void Split(const std::string& command, const std::string& keys) {
  static int process = Start(command);
  bool answered = send(process, keys.data(), keys.size(), MSG_NOSIGNAL) == ssize_t(keys.size());
  for (char byte = 0; answered && byte != '\n';) answered = read(process, &byte, 1) == 1;
  if (!answered) throw std::runtime_error("cannot split: " + command + " at\n" + keys);
}

}  // namespace

Splitter::Splitter(std::string command, const std::string& name)
    : command_(std::move(command)), random_(std::hash<std::string>()(name)) {}

// As dbctl reads it (docs/formats/rows.md): storage, index, and how a first column of some type may begin. There need
// be no such row.
std::string Splitter::RandomKey(uint64_t storage) {
  const auto below = [&](unsigned n) { return char(random_() % n); };
  std::string number;
  for (; storage != 0; storage >>= 8) number.insert(number.begin(), char(storage));
  std::string key = "\x08" + std::string(1, char(number.size())) + number + "\x01" + char(1 + below(kIndexes)) + "\x10";
  switch (random_() % 4) {
    case 0: key += '\x80'; break;                                     // 0
    case 1: key += std::string("\x81") + char(1 + below(12)); break;  // a small number
    case 2: key += {'\x82', char(1 + below(5)), below(256)}; break;
    default: key += char('0' + below(75)); break;  // a text
  }
  std::string shown;
  for (const char byte : key) {
    constexpr const char* kDigits = "0123456789abcdef";
    shown += {'\\', 'x', kDigits[uint8_t(byte) >> 4], kDigits[uint8_t(byte) & 15]};
  }
  return shown;
}

void Splitter::After(Sessions& sessions, const std::string& tag) {
  if (command_.empty()) return;
  const std::string first = tag.substr(0, tag.find(' '));
  static const std::set<std::string> kMakers = {"CREATE", "ALTER", "TRUNCATE", "REINDEX", "REFRESH", "COMMIT"};
  if (!kMakers.contains(first)) return;
  sessions.Send(kConnection, kStorages, false);
  std::string keys;
  for (const std::string& storage : sessions.Await(kConnection).rows) {
    if (!known_.insert(storage).second) continue;
    for (int i = 0; i < kSplits; ++i) keys += RandomKey(std::stoull(storage)) + "\n";
  }
  if (!keys.empty()) Split(command_, keys + "\n");
}

}  // namespace sqllogic
