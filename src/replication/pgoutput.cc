#include "orrery/replication/pgoutput.h"

#include "orrery/sql/pgwire/fields.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::replication::pgoutput {
namespace {

using sql::pgwire::AppendInt16;
using sql::pgwire::AppendInt32;
using sql::pgwire::AppendString;
using sql::pgwire::FieldReader;

constexpr uint8_t kRestartIdentity = 2;

void AppendLongs(std::string& out, std::initializer_list<uint64_t> values) {
  for (const uint64_t value : values) {
    AppendInt32(out, int32_t(value >> 32));
    AppendInt32(out, int32_t(value));
  }
}

uint64_t ReadLong(FieldReader& in) {
  const uint64_t high = uint32_t(in.Int32());
  return high << 32 | uint32_t(in.Int32());
}

void AppendTuple(std::string& out, char role, const Tuple& tuple) {
  out += role;
  AppendInt16(out, int16_t(tuple.size()));
  for (const Value& value : tuple) {
    out += value.kind;
    if (value.kind == Value::kNull || value.kind == Value::kUnchanged) continue;
    AppendInt32(out, int32_t(value.bytes.size()));
    out += value.bytes;
  }
}

Tuple ReadTuple(FieldReader& in) {
  Tuple tuple(uint16_t(in.Int16()));
  for (Value& value : tuple) {
    value.kind = char(in.Byte());
    if (value.kind != Value::kNull && value.kind != Value::kUnchanged) value.bytes = in.Bytes(uint32_t(in.Int32()));
  }
  return tuple;
}

void AppendRelation(std::string& out, const Relation& relation) {
  AppendInt32(out, int32_t(relation.id));
  AppendString(out, relation.schema);
  AppendString(out, relation.name);
  out += relation.identity;
  AppendInt16(out, int16_t(relation.columns.size()));
  for (const Relation::Column& column : relation.columns) {
    out += char(column.is_key);
    AppendString(out, column.name);
    AppendInt32(out, int32_t(column.type));
    AppendInt32(out, column.typmod);
  }
}

Relation ReadRelation(FieldReader& in) {
  Relation relation{uint32_t(in.Int32()), std::string(in.String()), std::string(in.String()), char(in.Byte())};
  relation.columns.resize(uint16_t(in.Int16()));
  for (Relation::Column& column : relation.columns) {
    const bool is_key = (in.Byte() & 1) != 0;
    column = {std::string(in.String()), is_key, uint32_t(in.Int32()), in.Int32()};
  }
  return relation;
}

// False for an unknown type.
bool ReadContents(FieldReader& in, Message& message) {
  switch (message.type) {
    case Message::kCommit: in.Bytes(1 + sizeof(Lsn)); [[fallthrough]];
    case Message::kBegin:
    case Message::kKeepalive:
      message.lsn = ReadLong(in);
      message.time = int64_t(ReadLong(in));
      return true;
    case Message::kRelation: message.relation = ReadRelation(in); return true;
    case Message::kInsert:
    case Message::kUpdate:
    case Message::kDelete:
      message.relation.id = uint32_t(in.Int32());
      while (in.ok() && !in.AtEnd()) {
        Tuple& tuple = in.Byte() == 'N' ? message.after : message.before.emplace();
        tuple = ReadTuple(in);
      }
      return true;
    case Message::kTruncate:
      in.Int32();
      message.restarts_identity = (in.Byte() & kRestartIdentity) != 0;
      while (in.ok() && !in.AtEnd()) message.truncated.push_back(uint32_t(in.Int32()));
      return true;
    default: return message.type == 'O' || message.type == 'Y' || message.type == 'M';
  }
}

}  // namespace

std::string FormatLsn(Lsn lsn) { return sql::FormatText(sql::oid::kLsn, sql::Datum::Int(sql::FromUnsigned(lsn)), {}); }

StatusOr<Lsn> ParseLsn(std::string_view text) {
  ASSIGN_OR_RETURN(const sql::Datum value, sql::ParseText({sql::oid::kLsn}, text, {}));
  return sql::ToUnsigned(value.as_int());
}

int64_t TimeOf(Lsn lsn) { return sql::FromUnixUs(int64_t(lsn / 1000)); }

std::string Encode(const Message& message) {
  constexpr uint64_t kFirstXid = 3;
  std::string out(1, message.type);
  switch (message.type) {
    case Message::kBegin:
      AppendLongs(out, {message.lsn, uint64_t(message.time)});
      AppendInt32(out, int32_t(kFirstXid + message.lsn % (INT32_MAX - kFirstXid)));
      break;
    case Message::kCommit:
      out += '\0';
      AppendLongs(out, {message.lsn - 1, message.lsn, uint64_t(message.time)});
      break;
    case Message::kRelation: AppendRelation(out, message.relation); break;
    case Message::kTruncate:
      AppendInt32(out, int32_t(message.truncated.size()));
      out += char(message.restarts_identity ? kRestartIdentity : 0);
      for (const uint32_t id : message.truncated) AppendInt32(out, int32_t(id));
      break;
    default:
      AppendInt32(out, int32_t(message.relation.id));
      if (message.before) AppendTuple(out, message.relation.identity == 'f' ? 'O' : 'K', *message.before);
      if (message.type != Message::kDelete) AppendTuple(out, 'N', message.after);
  }
  return out;
}

std::string DataFrame(Lsn lsn, std::string_view encoded, int64_t time) {
  std::string out = "w";
  AppendLongs(out, {lsn, lsn, uint64_t(time)});
  out += encoded;
  return out;
}

std::string KeepaliveFrame(Lsn lsn) {
  std::string out(1, Message::kKeepalive);
  AppendLongs(out, {lsn, uint64_t(TimeOf(lsn))});
  return out + '\1';  // requests feedback
}

StatusOr<Message> DecodeFrame(std::string_view frame) {
  FieldReader in(frame);
  const bool is_data = frame.starts_with('w');
  if (is_data) in.Bytes(1 + 3 * sizeof(Lsn));
  Message message{char(in.Byte())};
  if (is_data == (message.type == Message::kKeepalive) || !ReadContents(in, message) || !in.ok())
    return Status(Code::kInvalidArgument, "08P01", "invalid logical replication message");
  return message;
}

std::string FeedbackFrame(const Feedback& feedback, int64_t time) {
  std::string out = "r";
  AppendLongs(out, {feedback.flushed, feedback.flushed, feedback.flushed, uint64_t(time)});
  return out + char(feedback.wants_reply);
}

StatusOr<Feedback> DecodeFeedback(std::string_view frame) {
  if (frame.starts_with('h')) return Feedback();  // of a hot standby
  FieldReader in(frame);
  in.Bytes(1 + sizeof(Lsn));
  Feedback feedback{ReadLong(in)};
  in.Bytes(2 * sizeof(Lsn));
  feedback.wants_reply = in.Byte() != 0;
  if (!frame.starts_with('r') || !in.ok()) return Status(Code::kInvalidArgument, "08P01", "invalid standby message");
  return feedback;
}

}  // namespace orrery::replication::pgoutput
