// CLIENT TRACKING and what belongs to it.
#include <algorithm>
#include <utility>

#include "cache/commands/command_functions.h"
#include "cache/connection.h"

namespace orrery::cache {
namespace {

using Choice = ClientTracking::Choice;
using Mode = ClientTracking::Mode;

Status ReadOption(const Call& call, size_t& i, Mode& mode) {
  if (call.Is(i, "bcast")) {
    mode.is_broadcast = true;
  } else if (call.Is(i, "noloop")) {
    mode.has_no_loop = true;
  } else if (call.Is(i, "optin") || call.Is(i, "optout")) {
    const Choice choice = call.Is(i, "optin") ? Choice::kOptIn : Choice::kOptOut;
    if (mode.choice != Choice::kAll && mode.choice != choice)
      return Refusal("ERR You can't specify both OPTIN mode and OPTOUT mode");
    mode.choice = choice;
  } else if (call.Is(i, "prefix") && i + 1 < call.words.size()) {
    mode.prefixes.emplace_back(call.word(++i));
  } else if (call.Is(i, "redirect") && i + 1 < call.words.size()) {
    return Refusal("ERR REDIRECT is not supported: invalidations are pushed to the client that reads (HELLO 3)");
  } else {
    return SyntaxError();
  }
  return OkStatus();
}

Status CheckPrefixes(const std::vector<std::string>& prefixes) {
  for (size_t i = 0; i < prefixes.size(); ++i) {
    for (size_t k = i + 1; k < prefixes.size(); ++k) {
      if (!prefixes[i].starts_with(prefixes[k]) && !prefixes[k].starts_with(prefixes[i])) continue;
      return Refusal("ERR Prefix '" + prefixes[i] + "' overlaps with another provided prefix '" + prefixes[k] +
                     "'. Prefixes for a single client must not overlap.");
    }
  }
  return OkStatus();
}

// With what the client has asked for before.
Status Merge(const std::optional<Mode>& before, Mode& mode) {
  if (!mode.is_broadcast && !mode.prefixes.empty())
    return Refusal("ERR PREFIX option requires BCAST mode to be enabled");
  if (before && before->is_broadcast != mode.is_broadcast) {
    return Refusal(
        "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it "
        "with a different mode.");
  }
  if (mode.is_broadcast && mode.choice != Choice::kAll)
    return Refusal("ERR OPTIN and OPTOUT are not compatible with BCAST");
  if (before && mode.choice != Choice::kAll && before->choice != Choice::kAll && before->choice != mode.choice) {
    return Refusal(
        "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it "
        "with a different mode.");
  }
  if (before) mode.prefixes.insert(mode.prefixes.begin(), before->prefixes.begin(), before->prefixes.end());
  return CheckPrefixes(mode.prefixes);
}

}  // namespace

Status ClientTrack(Call& call) {
  ClientTracking& tracking = call.connection.tracking();
  Mode mode;
  for (size_t i = 3; i < call.words.size(); ++i) RETURN_IF_ERROR(ReadOption(call, i, mode));
  if (call.Is(2, "off")) {
    tracking.Stop();
  } else if (call.Is(2, "on")) {
    RETURN_IF_ERROR(Merge(tracking.mode(), mode));
    if (call.reply.protocol() != Protocol::kResp3)
      return Refusal("ERR CLIENT TRACKING needs RESP3, in which invalidations are pushed: send HELLO 3 first");
    tracking.Start(std::move(mode));
  } else {
    return SyntaxError();
  }
  call.reply.Ok();
  return OkStatus();
}

Status ClientTrackingInfo(Call& call) {
  const ClientTracking& tracking = call.connection.tracking();
  const std::optional<Mode>& mode = tracking.mode();
  std::vector<std::string_view> flags = {mode ? "on" : "off"};
  if (mode && mode->is_broadcast) flags.push_back("bcast");
  if (mode && mode->choice == Choice::kOptIn) flags.push_back("optin");
  if (mode && mode->choice == Choice::kOptOut) flags.push_back("optout");
  if (tracking.next_choice()) flags.push_back(*tracking.next_choice() ? "caching-yes" : "caching-no");
  if (mode && mode->has_no_loop) flags.push_back("noloop");
  call.reply.Map(3);
  call.reply.Bulk("flags");
  call.reply.Set(flags.size());
  for (const std::string_view flag : flags) call.reply.Bulk(flag);
  call.reply.Bulk("redirect");
  call.reply.Integer(mode ? 0 : -1);
  call.reply.Bulk("prefixes");
  call.reply.Array(mode ? mode->prefixes.size() : 0);
  for (size_t i = 0; mode && i < mode->prefixes.size(); ++i) call.reply.Bulk(mode->prefixes[i]);
  return OkStatus();
}

Status ClientCaching(Call& call) {
  ClientTracking& tracking = call.connection.tracking();
  const Choice choice = tracking.mode() ? tracking.mode()->choice : Choice::kAll;
  if (choice == Choice::kAll) {
    return Refusal(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
  }
  const bool is_yes = call.Is(2, "yes");
  if (!is_yes && !call.Is(2, "no")) return SyntaxError();
  if (is_yes && choice != Choice::kOptIn)
    return Refusal("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.");
  if (!is_yes && choice != Choice::kOptOut)
    return Refusal("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  tracking.Choose(is_yes);
  call.reply.Ok();
  return OkStatus();
}

Status ClientGetRedir(Call& call) {
  call.reply.Integer(call.connection.tracking().mode() ? 0 : -1);
  return OkStatus();
}

}  // namespace orrery::cache
