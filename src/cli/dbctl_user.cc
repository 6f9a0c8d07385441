// dbctl user: who may log in, and what groups he is in.
#include <termios.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdio>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "cli/api_client.h"
#include "cli/table_printer.h"
#include "orrery/v1/admin.pb.h"

namespace orrery::cli {
namespace {

// From a terminal it is not shown, and asked for twice; from elsewhere it is a line.
StatusOr<std::string> ReadNewPassword() {
  const bool asks = ::isatty(STDIN_FILENO) != 0;
  std::string first;
  for (const char* const question : {"New password: ", "Enter it again: "}) {
    termios before{};
    if (asks) {
      std::fputs(question, stderr);
      ::tcgetattr(STDIN_FILENO, &before);
      termios silent = before;
      silent.c_lflag &= ~tcflag_t(ECHO);
      ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    }
    std::string line;
    std::getline(std::cin, line);
    if (line.ends_with('\r')) line.pop_back();  // a file that was saved on Windows
    if (!asks)
      return line.empty() ? StatusOr<std::string>(InvalidArgumentError("no password on standard input")) : line;
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    std::fputs("\n", stderr);
    if (line.empty()) return InvalidArgumentError("a password is needed");
    if (first.empty()) first = line;
    else if (first != line) return InvalidArgumentError("the passwords do not match");
  }
  return first;
}

int ListUsers(const ApiSettings& settings) {
  const auto answer = AskApi<v1::ListUsersResponse>(settings, "Admin/ListUsers", v1::ListUsersRequest());
  if (!answer.ok()) return Fail(answer.status());
  TablePrinter printer(settings.format);
  printer.Begin({"user", "login", "superuser", "create_role", "create_database", "member_of"});
  for (const v1::User& user : answer->users()) {
    std::string groups;
    for (const std::string& group : user.member_of()) groups += (groups.empty() ? "" : ",") + group;
    v1::Row row;
    row.add_values()->set_text(user.name());
    for (const bool may : {user.login(), user.superuser(), user.create_role(), user.create_database()})
      row.add_values()->set_boolean(may);
    row.add_values()->set_text(groups);
    printer.Add(row);
  }
  printer.End();
  return 0;
}

// What has been done, for people and programs.
template <class Response>
int Do(const ApiSettings& settings, const char* method, const google::protobuf::Message& request,
       const std::string& done) {
  const auto answer = AskApi<Response>(settings, method, request);
  if (!answer.ok()) return Fail(answer.status());
  if (settings.format == "json") std::puts("{}");
  else std::printf("%s\n", done.c_str());
  return 0;
}

struct NewUser {
  v1::User user;
  std::string name;
  std::vector<std::string> groups;
  bool superuser = false, create_role = false, create_database = false, no_login = false, password = false;
};

int CreateUser(const ApiSettings& settings, const NewUser& wish) {
  v1::CreateUserRequest request;
  v1::User& user = *request.mutable_user();
  user.set_name(wish.name);
  user.set_login(!wish.no_login);
  user.set_superuser(wish.superuser);
  user.set_create_role(wish.create_role);
  user.set_create_database(wish.create_database);
  for (const std::string& group : wish.groups) user.add_member_of(group);
  if (wish.password) {
    const auto password = ReadNewPassword();
    if (!password.ok()) return Fail(password.status());
    request.set_password(*password);
  }
  return Do<v1::CreateUserResponse>(settings, "Admin/CreateUser", request, "User " + wish.name + " was created.");
}

int SetPassword(const ApiSettings& settings, const std::string& name, bool none) {
  v1::SetPasswordRequest request;
  request.set_user(name);
  if (!none) {
    const auto password = ReadNewPassword();
    if (!password.ok()) return Fail(password.status());
    request.set_password(*password);
  }
  return Do<v1::SetPasswordResponse>(settings, "Admin/SetPassword", request,
                                     none ? name + " has no password now." : name + " has a new password.");
}

int GrantRole(const ApiSettings& settings, const std::string& role, const std::string& user, bool revoke) {
  v1::GrantRoleRequest request;
  request.set_role(role);
  request.set_user(user);
  request.set_revoke(revoke);
  return Do<v1::GrantRoleResponse>(settings, "Admin/GrantRole", request,
                                   user + (revoke ? " is not a member of " : " is a member of ") + role + ".");
}

void AddCreate(CLI::App& parent) {
  auto wish = std::make_shared<NewUser>();
  auto* create = AddApiCommand(parent, "create", "Create a user",
                               [wish](const ApiSettings& settings) { return CreateUser(settings, *wish); });
  create->add_option("name", wish->name, "User name")->required();
  create->add_option("--in", wish->groups, "Roles that the user is a member of");
  create->add_flag("--password", wish->password, "Prompt for a password, or read it from standard input");
  create->add_flag("--superuser", wish->superuser, "Grant superuser status");
  create->add_flag("--create-role", wish->create_role, "Allow the user to create roles");
  create->add_flag("--create-database", wish->create_database, "Allow the user to create databases");
  create->add_flag("--no-login", wish->no_login, "Create a group role, which cannot log in");
}

void AddGrant(CLI::App& parent, const char* name, const char* help, bool revoke) {
  auto role = std::make_shared<std::string>();
  auto user = std::make_shared<std::string>();
  auto* grant = AddApiCommand(parent, name, help, [role, user, revoke](const ApiSettings& settings) {
    return GrantRole(settings, *role, *user, revoke);
  });
  grant->add_option("role", *role, "Role name")->required();
  grant->add_option("user", *user, "User name")->required();
}

}  // namespace

void AddUserCommands(CLI::App& app) {
  auto* user = app.add_subcommand("user", "Manage users and roles");
  user->require_subcommand(1);
  AddApiCommand(*user, "list", "List users and groups with their attributes", ListUsers);
  AddCreate(*user);
  auto name = std::make_shared<std::string>();
  auto none = std::make_shared<bool>(false);
  auto* password =
      AddApiCommand(*user, "passwd", "Change a user's password: prompt for it, or read it from standard input",
                    [name, none](const ApiSettings& settings) { return SetPassword(settings, *name, *none); });
  password->add_option("name", *name, "User name")->required();
  password->add_flag("--none", *none, "Remove the password, which disables password login");
  auto* drop = AddApiCommand(*user, "drop", "Drop a user that owns no objects", [name](const ApiSettings& settings) {
    v1::DropUserRequest request;
    request.set_user(*name);
    return Do<v1::DropUserResponse>(settings, "Admin/DropUser", request, "User " + *name + " was dropped.");
  });
  drop->add_option("name", *name, "User name")->required();
  AddGrant(*user, "grant", "Make a user a member of a role", false);
  AddGrant(*user, "revoke", "Remove a user from a role", true);
}

}  // namespace orrery::cli
