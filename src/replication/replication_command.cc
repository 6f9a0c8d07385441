#include "orrery/replication/replication_command.h"

#include "absl/strings/ascii.h"

namespace orrery::replication {
namespace {

// Remembers its first syntax error.
class CommandTokens {
 public:
  explicit CommandTokens(std::string_view text) : rest_(text) { Advance(); }

  // A keyword in lower case, or punctuation.
  bool Accept(std::string_view word) {
    if (kind_ == Kind::kQuoted || token_ != word) return false;
    Advance();
    return true;
  }
  void Expect(std::string_view word) { is_valid_ = Accept(word) && is_valid_; }
  bool HasValue() const { return kind_ == Kind::kWord || kind_ == Kind::kQuoted; }
  std::string Value() {
    is_valid_ &= HasValue();
    std::string value = token_;
    Advance();
    return value;
  }
  Status Finish() const {
    return is_valid_ && kind_ == Kind::kEnd
               ? OkStatus()
               : Status(Code::kInvalidArgument, "42601", "syntax error in replication command");
  }

 private:
  enum class Kind : uint8_t { kEnd, kWord, kQuoted, kPunctuation };

  std::string_view Take(size_t bytes) {
    const std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void Advance() {
    Take(rest_.find_first_not_of(" \t\r\n"));
    token_.clear();
    if (rest_.starts_with('\'') || rest_.starts_with('"')) return TakeQuoted(Take(1));
    const size_t end = rest_.find_first_of(" \t\r\n(),;'\"");
    kind_ = rest_.empty() ? Kind::kEnd : end == 0 ? Kind::kPunctuation : Kind::kWord;
    token_ = absl::AsciiStrToLower(std::string(Take(std::max<size_t>(end, 1))));
  }
  void TakeQuoted(std::string_view quote) {
    for (kind_ = Kind::kQuoted;; token_ += Take(1)) {
      token_ += Take(rest_.find(quote));
      is_valid_ &= Take(1) == quote;
      if (!rest_.starts_with(quote)) return;
    }
  }

  std::string_view rest_;
  std::string token_;
  Kind kind_ = Kind::kEnd;
  bool is_valid_ = true;
};

void ReadCommandOptions(CommandTokens& tokens, ReplicationCommand& command) {
  constexpr size_t kOptionsMax = 32;
  if (!tokens.Accept("(")) return;
  do {
    std::string& value = command.options[tokens.Value()];
    value = tokens.HasValue() ? tokens.Value() : "true";
  } while (command.options.size() < kOptionsMax && tokens.Accept(","));
  tokens.Expect(")");
}

}  // namespace

StatusOr<ReplicationCommand> ParseReplicationCommand(std::string_view text) {
  using Kind = ReplicationCommand::Kind;
  CommandTokens tokens(text);
  ReplicationCommand command;
  if (tokens.Accept("identify_system")) {
    command.kind = Kind::kIdentifySystem;
  } else if (tokens.Accept("drop_replication_slot")) {
    command = {.kind = Kind::kDropSlot, .slot = tokens.Value(), .waits = tokens.Accept("wait")};
  } else if (tokens.Accept("create_replication_slot")) {
    command = {.kind = Kind::kCreateSlot, .slot = tokens.Value(), .is_temporary = tokens.Accept("temporary")};
    if (tokens.Accept("physical")) return UnsupportedError("physical replication");
    tokens.Expect("logical");
    command.plugin = tokens.Value();
    command.options["snapshot"] = tokens.Accept("use_snapshot")        ? "use"
                                  : tokens.Accept("noexport_snapshot") ? "nothing"
                                                                       : "export";
    tokens.Accept("export_snapshot");
    if (tokens.Accept("two_phase")) command.options["two_phase"] = "true";
    ReadCommandOptions(tokens, command);
  } else if (tokens.Accept("start_replication")) {
    command = {.kind = Kind::kStart, .slot = tokens.Accept("slot") ? tokens.Value() : ""};
    if (!tokens.Accept("logical")) return UnsupportedError("physical replication");
    ASSIGN_OR_RETURN(command.start, pgoutput::ParseLsn(tokens.Value()));
    ReadCommandOptions(tokens, command);
  } else if (tokens.Accept("base_backup") || tokens.Accept("timeline_history") ||
             tokens.Accept("read_replication_slot")) {
    return UnsupportedError("physical replication");
  } else {
    return command;
  }
  tokens.Accept(";");
  RETURN_IF_ERROR(tokens.Finish());
  return command;
}

StatusOr<std::vector<std::string>> ParseNameList(std::string_view text) {
  constexpr size_t kNamesMax = 10'000;
  CommandTokens tokens(text);
  std::vector<std::string> names;
  do {
    names.push_back(tokens.Value());
  } while (names.size() < kNamesMax && tokens.Accept(","));
  RETURN_IF_ERROR(tokens.Finish());
  return names;
}

}  // namespace orrery::replication
