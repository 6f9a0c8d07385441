#include "orrery/sql/types/acl_item.h"

#include <algorithm>
#include <array>
#include <cctype>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/catalog_info.h"
#include "sql/types/acl_forms.h"
#include "sql/types/errors.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

// In the order of their bits.
struct AclPrivilege {
  char letter;
  std::string_view name;
};
constexpr AclPrivilege kAclPrivileges[] = {
    {'a', "INSERT"},     {'r', "SELECT"},  {'w', "UPDATE"},  {'d', "DELETE"},       {'D', "TRUNCATE"},
    {'x', "REFERENCES"}, {'t', "TRIGGER"}, {'X', "EXECUTE"}, {'U', "USAGE"},        {'C', "CREATE"},
    {'T', "TEMPORARY"},  {'c', "CONNECT"}, {'s', "SET"},     {'A', "ALTER SYSTEM"}, {'m', "MAINTAIN"}};
constexpr std::string_view kAclLetters = "arwdDxtXUCTcsAm";
constexpr size_t kAclItemBytes = 16;
constexpr size_t kRoleNameMax = 63;
constexpr Oid kFirstRole = 10;

uint32_t AclBits(std::string_view letters) {
  uint32_t out = 0;
  for (const char letter : letters) out |= 1u << kAclLetters.find(letter);
  return out;
}

CatalogInfo* AclRoles(const FormatContext& context) {
  return context.session == nullptr ? nullptr : context.session->catalog_info();
}

Status BadItem(std::string_view message) { return {Code::kInvalidArgument, "22P02", message}; }

class AclReader {
 public:
  AclReader(std::string_view text, const FormatContext& context) : rest_(text), context_(context) {}

  StatusOr<AclItem> Read() {
    AclItem out;
    ASSIGN_OR_RETURN(std::string name, TakeName());
    if (Next() != '=') {  // of old: "user joe=r/postgres"
      if (name != "group" && name != "user") {
        return BadItem("unrecognized key word: \"" + name + "\"")
            .WithHint("ACL key word must be \"group\" or \"user\".");
      }
      ASSIGN_OR_RETURN(name, TakeName());
      if (name.empty()) {
        return BadItem("missing name").WithHint("A name must follow the \"group\" or \"user\" key word.");
      }
    }
    if (Next() != '=') return BadItem("missing \"=\" sign");
    rest_.remove_prefix(1);
    RETURN_IF_ERROR(TakeLetters(out));
    if (!name.empty()) {
      ASSIGN_OR_RETURN(out.grantee, RoleOf(name));
    }
    out.grantor = kFirstRole;
    if (Next() == '/') {
      rest_.remove_prefix(1);
      ASSIGN_OR_RETURN(const std::string grantor, TakeName());
      if (grantor.empty()) return BadItem("a name must follow the \"/\" sign");
      ASSIGN_OR_RETURN(out.grantor, RoleOf(grantor));
    }
    SkipBlanks();
    if (!rest_.empty()) return BadItem("extra garbage at the end of the ACL specification");
    return out;
  }

 private:
  char Next() const { return rest_.empty() ? '\0' : rest_.front(); }
  void SkipBlanks() {
    while (!rest_.empty() && IsSpace(rest_.front())) rest_.remove_prefix(1);
  }

  // A word, with parts in quotes; empty if there is none.
  StatusOr<std::string> TakeName() {
    std::string name;
    SkipBlanks();
    for (bool is_quoted = false; !rest_.empty(); rest_.remove_prefix(1)) {
      const char c = rest_.front();
      if (!is_quoted && c != '"' && c != '_' && std::isalnum(uint8_t(c)) == 0) break;
      if (c == '"') {
        if (!rest_.substr(1).starts_with('"')) {
          is_quoted = !is_quoted;
          continue;
        }
        rest_.remove_prefix(1);
      }
      if (name.size() == kRoleNameMax) {
        return Status(Code::kInvalidArgument, "42622", "identifier too long")
            .WithDetail("Identifier must be less than 64 characters.");
      }
      name += c;
    }
    SkipBlanks();
    return name;
  }

  Status TakeLetters(AclItem& out) {
    for (uint32_t last = 0; std::isalpha(uint8_t(Next())) != 0 || Next() == '*'; rest_.remove_prefix(1)) {
      if (Next() == '*') {
        out.grantable |= last;
        continue;
      }
      const size_t bit = kAclLetters.find(Next());
      const std::string listed(kAclLetters.substr(0, kAclLetters.size() - (context_.dialect == Dialect::k15)));
      if (bit == std::string_view::npos) return BadItem("invalid mode character: must be one of \"" + listed + "\"");
      last = 1u << bit;
      out.privileges |= last;
    }
    return OkStatus();
  }

  StatusOr<Oid> RoleOf(const std::string& name) const {
    const NoUnwinding in_catalog;
    CatalogInfo* const roles = AclRoles(context_);
    if (roles == nullptr) return UnsupportedError("input of type aclitem without a catalog");
    ASSIGN_OR_RETURN(const std::optional<Oid> found, roles->FindRole(name));
    if (found) return *found;
    return Status(Code::kNotFound, "42704", "role \"" + name + "\" does not exist");
  }

  std::string_view rest_;
  const FormatContext& context_;
};

void AppendRole(Oid role, const FormatContext& context, std::string& out) {
  const NoUnwinding in_catalog;
  CatalogInfo* const roles = AclRoles(context);
  const auto name = roles == nullptr ? CatalogInfo::Text(std::nullopt) : roles->RoleName(role);
  if (!name.ok() || !name->has_value()) {
    out += std::to_string(role);
    return;
  }
  const auto is_plain = [](char c) { return std::isalnum(uint8_t(c)) != 0 || c == '_'; };
  if (std::all_of((*name)->begin(), (*name)->end(), is_plain)) {
    out += **name;
    return;
  }
  out += '"';
  for (const char c : **name) out.append(c == '"' ? 2 : 1, c);
  out += '"';
}

// PostgreSQL has no binary form; elements of arrays need one here.
StatusOr<Datum> ReceiveAclItem(BinaryReader& in) {
  const std::string_view bytes = in.TakeBytes(kAclItemBytes);
  RETURN_IF_ERROR(in.fault());
  return Datum::Bytes(bytes);
}
void AppendAclBytes(const Datum& value, std::string& out) { out += value.as_bytes(); }
bool IsAclItem(const Datum& value) { return value.as_bytes().size() == kAclItemBytes; }

// ---- functions

Status AclExplode(EvalContext&, Args a, const EmitRow& emit) {
  for (const Datum& value : Array::Unpack(a[0]).elements) {
    if (value.is_null()) return {Code::kInvalidArgument, "22004", "ACL arrays must not contain null values"};
    const AclItem item = AclItem::Unpack(value);
    for (size_t bit = 0; bit < std::size(kAclPrivileges); ++bit) {
      if ((item.privileges >> bit & 1) == 0) continue;
      const Datum row[] = {Datum::Int(item.grantor), Datum::Int(item.grantee), Datum::Bytes(kAclPrivileges[bit].name),
                           Datum::Bool((item.grantable >> bit & 1) != 0)};
      RETURN_IF_ERROR(emit(row));
    }
  }
  return OkStatus();
}

// What PUBLIC and the owner may do with an object of a kind that nobody has granted anything of.
Status AclDefault(EvalContext& context, Args a, Datum* out) {
  struct Kind {
    char kind;
    std::string_view everybody, owner;
  };
  static constexpr Kind kKinds[] = {{'c', "", ""},   {'r', "", "arwdDxt"}, {'s', "", "rwU"}, {'d', "Tc", "CTc"},
                                    {'f', "X", "X"}, {'l', "U", "U"},      {'L', "", "rw"},  {'n', "", "UC"},
                                    {'t', "", "C"},  {'F', "", "U"},       {'S', "", "U"},   {'T', "U", "U"},
                                    {'p', "", "sA"}};
  const char wanted = char(a[0].as_int());
  const auto* const kind = std::ranges::find(kKinds, wanted, &Kind::kind);
  if (kind == std::end(kKinds))
    return Status(Code::kInvalidArgument, "XX000", "unrecognized objtype abbreviation: " + std::string(1, wanted));
  const Oid owner = Oid(a[1].as_int());
  std::vector<Datum> items;
  if (!kind->everybody.empty()) items.push_back(AclItem{0, owner, AclBits(kind->everybody), 0}.Pack());
  const uint32_t later = wanted == 'r' && context.format.dialect == Dialect::k17 ? AclBits("m") : 0;
  if (!kind->owner.empty()) items.push_back(AclItem{owner, owner, AclBits(kind->owner) | later, 0}.Pack());
  *out = Array::OfList(oid::kAclitem, std::move(items)).Pack();
  return OkStatus();
}

Status MakeAclItem(EvalContext&, Args a, Datum* out) {
  std::string name(a[2].as_bytes());
  for (char& c : name) c = char(std::toupper(uint8_t(c)));
  if (name == "TEMP") name = "TEMPORARY";
  const auto* const found = std::ranges::find(kAclPrivileges, name, &AclPrivilege::name);
  const bool is_known = found != std::end(kAclPrivileges);
  if (!is_known && name != "RULE") {  // which is of old, and nothing
    return {Code::kInvalidArgument, "22023", "unrecognized privilege type: \"" + std::string(a[2].as_bytes()) + "\""};
  }
  const uint32_t privileges = is_known ? 1u << (found - std::begin(kAclPrivileges)) : 0;
  *out = AclItem{Oid(a[0].as_int()), Oid(a[1].as_int()), privileges, a[3].as_bool() ? privileges : 0}.Pack();
  return OkStatus();
}

Status AclContains(EvalContext&, Args a, Datum* out) {
  const AclItem wanted = AclItem::Unpack(a[1]);
  const std::vector<Datum> items = Array::Unpack(a[0]).elements;
  const bool found = std::any_of(items.begin(), items.end(), [&](const Datum& value) {
    if (value.is_null()) return false;
    const AclItem item = AclItem::Unpack(value);
    return item.grantee == wanted.grantee && item.grantor == wanted.grantor &&
           (wanted.privileges & ~item.privileges) == 0 && (wanted.grantable & ~item.grantable) == 0;
  });
  *out = Datum::Bool(found);
  return OkStatus();
}

// PostgreSQL's AclMode has the options in its upper half.
Status HashAclItem(EvalContext&, Args a, Datum* out) {
  const AclItem item = AclItem::Unpack(a[0]);
  *out = Datum::Int(int32_t((item.privileges | item.grantable << 16) + item.grantee + item.grantor));
  return OkStatus();
}

}  // namespace

Datum AclItem::Pack() const {
  std::string out;
  for (const uint32_t part : {grantee, grantor, privileges, grantable}) PutBig<uint32_t>(part, out);
  return Datum::Bytes(out);
}

AclItem AclItem::Unpack(const Datum& value) {
  BinaryReader in(value.as_bytes());
  AclItem out;
  out.grantee = in.Take<uint32_t>();
  out.grantor = in.Take<uint32_t>();
  out.privileges = in.Take<uint32_t>();
  out.grantable = in.Take<uint32_t>();
  return out;
}

StatusOr<Datum> ParseAclItem(std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(const AclItem item, AclReader(text, context).Read());
  return item.Pack();
}

void AppendAclItem(const Datum& value, const FormatContext& context, std::string& out) {
  const AclItem item = AclItem::Unpack(value);
  if (item.grantee != 0) AppendRole(item.grantee, context, out);
  out += '=';
  for (size_t bit = 0; bit < kAclLetters.size(); ++bit) {
    if ((item.privileges >> bit & 1) != 0) out += kAclLetters[bit];
    if ((item.grantable >> bit & 1) != 0) out += '*';
  }
  out += '/';
  AppendRole(item.grantor, context, out);
}

// Roles have names in the session alone, so text_io.cc writes the text itself.
const TypeForms kAclItemForms = {
    .parse = &ParseAclItem,
    .append_text = [](const Datum& value, std::string& out) { AppendAclItem(value, {}, out); },
    .receive = &ReceiveAclItem,
    .append_binary = &AppendAclBytes,
    .is_valid = &IsAclItem,
    .is_ordered = false};

void RegisterAclFunctions(EvaluatorTable& table) {
  table.AddRows("aclexplode", &AclExplode);
  table.Add("acldefault_sql", &AclDefault);
  table.Add("makeaclitem", &MakeAclItem);
  table.Add("aclcontains", &AclContains);
  table.Add("hash_aclitem", &HashAclItem);
  table.Add("aclitem_eq", [](EvalContext&, Args a, Datum* out) -> Status {
    *out = Datum::Bool(a[0].as_bytes() == a[1].as_bytes());
    return OkStatus();
  });
  // PostgreSQL has kept the names of these two alone.
  table.Add("aclinsert", [](EvalContext&, Args, Datum*) -> Status {
    return {Code::kUnimplemented, "0A000", "aclinsert is no longer supported"};
  });
  table.Add("aclremove", [](EvalContext&, Args, Datum*) -> Status {
    return {Code::kUnimplemented, "0A000", "aclremove is no longer supported"};
  });
}

}  // namespace orrery::sql
