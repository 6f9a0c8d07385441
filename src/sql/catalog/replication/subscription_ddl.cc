// The options and publications of a subscription. Contacting the publisher is up to the ReplicationService.
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/catalog/replication/replication_ddl.h"

namespace orrery::sql {
namespace {

Status CheckSubscriptionOptionNames(const ReplicationStatement& statement) {
  using enum ReplicationStatement::Action;
  switch (statement.action) {
    case kCreate:
      return CheckOptionNames(statement, {"connect", "enabled", "create_slot", "slot_name", "copy_data",
                                          "synchronous_commit", "binary", "streaming", "two_phase", "disable_on_error",
                                          "origin", "failover", "run_as_owner", "password_required"});
    case kSetOptions:
      return CheckOptionNames(statement, {"slot_name", "synchronous_commit", "binary", "streaming", "disable_on_error",
                                          "origin", "failover", "run_as_owner", "password_required"});
    case kEnable: return OkStatus();
    case kSkip: return CheckOptionNames(statement, {"lsn"});
    case kRefresh: return CheckOptionNames(statement, {"copy_data"});
    default: return CheckOptionNames(statement, {"refresh", "copy_data"});
  }
}

// These options can have only one value.
Status CheckFixedOptions(const ReplicationStatement& statement) {
  const auto refuse = [](const std::string& option) { return UnsupportedError("the subscription option " + option); };
  if (TextOption(statement, "streaming") == "parallel") return refuse("streaming");
  for (const std::string name : {"binary", "streaming", "two_phase", "failover"}) {
    ASSIGN_OR_RETURN(const bool is_on, FlagOption(statement, name, false));
    if (is_on) return refuse(name);
  }
  for (const std::string name : {"run_as_owner", "password_required"}) {
    ASSIGN_OR_RETURN(const bool is_on, FlagOption(statement, name, true));
    if (!is_on) return refuse(name + " = false");
  }
  const std::string origin = TextOption(statement, "origin").value_or("any");
  return origin == "any" ? OkStatus() : refuse("origin = " + origin);
}

Status SetSubscriptionOptions(const ReplicationStatement& statement, SubscriptionDescriptor& subscription) {
  RETURN_IF_ERROR(CheckFixedOptions(statement));
  ASSIGN_OR_RETURN(subscription.enabled, FlagOption(statement, "enabled", subscription.enabled));
  ASSIGN_OR_RETURN(subscription.disable_on_error,
                   FlagOption(statement, "disable_on_error", subscription.disable_on_error));
  if (const auto level = TextOption(statement, "synchronous_commit")) {
    const bool is_named = *level == "local" || *level == "remote_write" || *level == "remote_apply";
    if (!is_named && !FlagOption(statement, "synchronous_commit", false).ok())
      return {Code::kInvalidArgument, "22023",
              "invalid value for parameter \"synchronous_commit\": \"" + *level + "\""};
    subscription.synchronous_commit = *level;
  }
  if (const auto slot = TextOption(statement, "slot_name")) {
    RETURN_IF_ERROR(CheckSlotName(*slot));
    subscription.slot = *slot == "none" ? "" : *slot;
  }
  if (const auto text = TextOption(statement, "lsn")) {
    ASSIGN_OR_RETURN(const Datum lsn, ParseText({oid::kLsn}, *text == "none" ? "0/0" : *text, {}));
    subscription.skip_lsn = ToUnsigned(lsn.as_int());
  }
  return OkStatus();
}

Status CheckCreationOptions(const ReplicationStatement& statement, const SubscriptionDescriptor& subscription) {
  ASSIGN_OR_RETURN(const bool connects, FlagOption(statement, "connect", true));
  for (const std::string name : {"enabled", "create_slot", "copy_data"}) {
    ASSIGN_OR_RETURN(const bool is_on, FlagOption(statement, name, connects));
    if (is_on && !connects)
      return {Code::kInvalidArgument, "42601",
              "connect = false and " + name + " = true are mutually exclusive options"};
    if (is_on && subscription.slot.empty() && name != "copy_data")
      return {Code::kInvalidArgument, "42601", "subscription with slot_name = NONE must also set " + name + " = false"};
  }
  return OkStatus();
}

Status SetSubscribedPublications(const ReplicationStatement& statement, SubscriptionDescriptor& subscription) {
  using enum ReplicationStatement::Action;
  std::vector<std::string>& names = subscription.publications;
  if (statement.action == kSet) names.clear();
  for (const std::string& name : statement.publications) {
    const bool was_there = std::erase(names, name) > 0;
    const auto message = [&](const char* state) {
      return "publication \"" + name + "\" is " + state + " in subscription \"" + subscription.name + "\"";
    };
    if (statement.action == kRemove && !was_there) return {Code::kInvalidArgument, "42P17", message("not")};
    if (statement.action == kRemove) continue;
    if (was_there) return {Code::kAlreadyExists, "42710", message("already")};
    names.push_back(name);
  }
  if (names.empty()) return {Code::kInvalidArgument, "42P17", "cannot drop all the publications from a subscription"};
  return OkStatus();
}

}  // namespace

Status DefineObject(const DdlContext& ddl, const ReplicationStatement& statement,
                    SubscriptionDescriptor& subscription) {
  using enum ReplicationStatement::Action;
  RETURN_IF_ERROR(CheckSubscriptionOptionNames(statement));
  // A connection string can name any host, and files of the node.
  if (statement.action == kSetConnection) RETURN_IF_ERROR(CheckSuperuserTo(ddl, "change a subscription's connection"));
  if (statement.action == kSkip) RETURN_IF_ERROR(CheckSuperuserTo(ddl, "skip transaction"));
  if (statement.action == kCreate || statement.action == kSetConnection) subscription.connection = statement.value;
  if (statement.action == kCreate) {
    subscription.slot = subscription.name;
    subscription.synchronous_commit = "off";
    ASSIGN_OR_RETURN(subscription.enabled, FlagOption(statement, "connect", true));
  }
  RETURN_IF_ERROR(SetSubscriptionOptions(statement, subscription));
  if (statement.action == kCreate) RETURN_IF_ERROR(CheckCreationOptions(statement, subscription));
  if (subscription.enabled && subscription.slot.empty()) {
    return {Code::kFailedPrecondition, "55000",
            statement.action == kEnable ? "cannot enable subscription that does not have a slot name"
                                        : "cannot set slot_name = NONE for enabled subscription"};
  }
  return SetSubscribedPublications(statement, subscription);
}

}  // namespace orrery::sql
