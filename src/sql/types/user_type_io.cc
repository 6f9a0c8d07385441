#include "sql/types/user_type_io.h"

#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/relation_names.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/containers/record_fields.h"
#include "sql/types/seen_type.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

Status NoSuchType(Oid type) {
  return {Code::kNotFound, "42704", "type with OID " + std::to_string(type) + " does not exist"};
}

StatusOr<Datum> ParseLabel(Oid type, std::string_view text, const FormatContext& context) {
  SeenType seen(type, context);
  const UserType::Label* const label = seen.FindLabel(text);
  if (seen.get() == nullptr) return NoSuchType(type);
  if (label == nullptr) {
    const std::string name =
        context.session != nullptr ? TypeNameOnPath(type, context.session->SearchPath()) : seen.get()->sql_name;
    return Status(Code::kInvalidArgument, "22P02",
                  "invalid input value for enum " + name + ": \"" + std::string(text) + "\"");
  }
  RETURN_IF_ERROR(CheckUsable(*seen.get(), *label));
  return Datum::Int(label->order);
}

// The text of a row: PostgreSQL documentation, section 8.16.6.
class RowParser {
 public:
  RowParser(const UserType& type, std::string_view text, const FormatContext& context)
      : type_(type), text_(text), context_(context) {}

  StatusOr<Datum> Parse() {
    SkipSpace();
    if (!Take('(')) return Malformed("Missing left parenthesis.");
    bool first = true;
    for (const UserType::Field& field : type_.fields) {
      if (field.dropped) {
        fields_.push_back({field.type.oid, Datum()});
        continue;
      }
      if (!first && !Take(',')) return Malformed("Too few columns.");
      first = false;
      RETURN_IF_ERROR(Field(field.type));
    }
    if (!Take(')')) return Malformed("Too many columns.");
    SkipSpace();
    if (at_ < text_.size()) return Malformed("Junk after right parenthesis.");
    return PackFields(fields_);
  }

 private:
  Status Malformed(std::string_view detail) const {
    return Status(Code::kInvalidArgument, "22P02", "malformed record literal: \"" + std::string(text_) + "\"")
        .WithDetail(detail);
  }
  void SkipSpace() {
    while (at_ < text_.size() && IsSpace(text_[at_])) ++at_;
  }
  bool Take(char c) {
    if (at_ >= text_.size() || text_[at_] != c) return false;
    ++at_;
    return true;
  }
  bool IsAtEnd() const { return at_ < text_.size() && (text_[at_] == ',' || text_[at_] == ')'); }

  // Up to the comma or bracket behind it; nothing at all is NULL.
  Status Field(Type type) {
    RowField& out = fields_.emplace_back(RowField{type.oid, Datum()});
    if (IsAtEnd()) return OkStatus();
    std::string value;
    for (bool quoted = false; quoted || !IsAtEnd();) {
      if (at_ >= text_.size()) return Malformed("Unexpected end of input.");
      const char c = text_[at_++];
      if (c == '\\') {
        if (at_ >= text_.size()) return Malformed("Unexpected end of input.");
        value += text_[at_++];
      } else if (c != '"') {
        value += c;
      } else if (quoted && Take('"')) {
        value += '"';
      } else {
        quoted = !quoted;
      }
    }
    ASSIGN_OR_RETURN(out.value, ParseText(type, value, context_));
    return OkStatus();
  }

  const UserType& type_;
  const std::string_view text_;
  const FormatContext& context_;
  size_t at_ = 0;
  std::vector<RowField> fields_;
};

uint32_t LoadInt32(std::string_view bytes) {
  uint32_t value = 0;
  for (size_t i = 0; i < 4; ++i) value = value << 8 | uint8_t(bytes[i]);
  return value;
}

Status TooShort() { return {Code::kInvalidArgument, "08P01", "insufficient data left in message"}; }

// record_recv: the number of fields; type, length and bytes of each.
StatusOr<Datum> ReceiveRow(const UserType& type, std::string_view in) {
  const auto mismatch = [](const std::string& message) { return Status(Code::kInvalidArgument, "42804", message); };
  if (in.size() < 4) return TooShort();
  const uint32_t count = LoadInt32(in);
  in.remove_prefix(4);
  size_t wanted = 0;
  for (const UserType::Field& field : type.fields) wanted += field.dropped ? 0 : 1;
  if (count != wanted) {
    return mismatch("wrong number of columns: " + std::to_string(count) + ", expected " + std::to_string(wanted));
  }
  std::vector<RowField> fields;
  for (const UserType::Field& field : type.fields) {
    RowField& out = fields.emplace_back(RowField{field.type.oid, Datum()});
    if (field.dropped) continue;
    if (in.size() < 8) return TooShort();
    const Oid sent = LoadInt32(in);
    const auto size = int32_t(LoadInt32(in.substr(4)));
    in.remove_prefix(8);
    if (sent != field.type.oid) {
      return mismatch("binary data has type " + std::to_string(sent) + " (" + NameOfSentType(sent) +
                      ") instead of expected " + std::to_string(field.type.oid) + " (" +
                      std::string(TypeName(field.type.oid)) + ") in record column " + std::to_string(fields.size()));
    }
    if (size < 0) continue;
    if (size_t(size) > in.size()) return TooShort();
    ASSIGN_OR_RETURN(out.value, ReceiveBinary(field.type, in.substr(0, size_t(size))));
    in.remove_prefix(size_t(size));
  }
  if (!in.empty()) return Status(Code::kInvalidArgument, "22P03", "incorrect binary data format");
  return PackFields(fields);
}

}  // namespace

Status CheckUsable(const UserType& type, const UserType::Label& label) {
  if (!label.is_new) return OkStatus();
  return Status(Code::kFailedPrecondition, "55P04",
                "unsafe use of new value \"" + label.name + "\" of enum type " + type.sql_name)
      .WithHint("New enum values must be committed before they can be used.");
}

StatusOr<Datum> ParseUserType(Oid oid, std::string_view text, const FormatContext& context) {
  const UserType* const type = FindUserType(oid);
  if (type == nullptr) return NoSuchType(oid);
  if (type->info.kind == 'e') return ParseLabel(oid, text, context);
  if (type->info.kind == 'd') return ParseText(type->base, text, context);
  const SeenType seen(oid, context);
  return RowParser(*seen.get(), text, context).Parse();
}

StatusOr<Datum> ReceiveUserType(Oid oid, std::string_view bytes) {
  const UserType* const type = FindUserType(oid);
  if (type == nullptr) return NoSuchType(oid);
  if (type->info.kind == 'd') return ReceiveBinary(type->base, bytes);
  if (type->info.kind == 'c') return ReceiveRow(*type, bytes);
  RETURN_IF_ERROR(CheckText(bytes));
  return ParseLabel(oid, bytes, FormatContext());
}

bool AppendUserText(Oid oid, const Datum& value, const FormatContext& context, std::string& out) {
  const UserType* const type = FindUserType(oid);
  if (type == nullptr || type->info.oid != oid) return false;
  if (type->info.kind == 'd') {
    AppendText(type->base.oid, value, context, out);
    return true;
  }
  if (type->info.kind != 'e') return false;
  SeenType seen(oid, context);
  const UserType::Label* const label = seen.FindLabel(value.as_int());
  out += label != nullptr ? label->name : std::to_string(value.as_int());
  return true;
}

namespace {

// What clients get with a byte for its version in front.
bool IsJsonForm(Oid form) { return form == oid::kJson || form == oid::kJsonb || form == oid::kJsonpath; }

}  // namespace

void AppendPacked(Oid type, const Datum& value, std::string& out) {
  const Oid form = RepresentedAs(type);
  const bool is_packed =
      form == oid::kRecord || form >= kFirstUserOid || IsJsonForm(form) || ElementTypeOf(form) != oid::kInvalid;
  if (is_packed && value.kind() == Datum::Kind::kBytes) out += value.as_bytes();
  else AppendBinary(form, value, out);
}

StatusOr<Datum> ReadPacked(Type type, std::string_view bytes) {
  const Oid form = RepresentedAs(type.oid);
  const Status malformed(Code::kInvalidArgument, "22P03", "incorrect binary data format");
  if (form == oid::kRecord) {
    if (!IsWellFormedRecord(bytes)) return malformed;
    return Datum::Bytes(bytes);
  }
  if (const Oid element = ElementTypeOf(form); element != oid::kInvalid) {
    if (!IsWellFormedArray(element, bytes)) return malformed;
    return Datum::Bytes(bytes);
  }
  if (form >= kFirstUserOid) return Datum::Bytes(bytes);  // of a type that was dropped meanwhile
  if (IsJsonForm(form) || form == oid::kUnknown) return Datum::Bytes(bytes);
  return ReceiveBinary({form, type.typmod}, bytes);
}

bool DiffersOnWire(Oid type) {
  constexpr Oid kRecordArray = 2287, kJsonbArray = 3807, kJsonpathArray = 4073;
  return type >= kFirstUserOid || type == oid::kRecord || type == kRecordArray || type == kJsonbArray ||
         type == kJsonpathArray;
}

void AppendWire(Oid oid, const Datum& value, std::string& out) {
  const Oid type = BaseTypeOf(oid);
  if (value.kind() == Datum::Kind::kInt) {
    AppendUserText(type, value, FormatContext(), out);
  } else if (RepresentedAs(type) == oid::kRecord) {
    AppendWireRecord(type, value, out);
  } else if (ElementTypeOf(type) != oid::kInvalid) {
    AppendWireArray(value, out);
  } else if (type != oid && type < kFirstUserOid) {
    AppendBinary(type, value, out);
  } else {
    out += value.as_bytes();
  }
}

}  // namespace orrery::sql
