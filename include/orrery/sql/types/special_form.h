// Special forms are the calls of SQL/JSON and SQL/XML that have clauses, such as JSON_VALUE(… RETURNING integer). A
// form is a call whose operands are ordinary arguments, so that code that walks expressions need not know it. The
// clauses are encoded in ParsedExpr::text, and in the last argument of a bound call. That encoding is never stored:
// definitions contain the SQL syntax. Pure functions; thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

enum class FormKind : uint8_t {
  kJsonObject,
  kJsonArray,
  kJsonObjectAgg,
  kJsonArrayAgg,
  kJsonParse,
  kJsonScalar,
  kJsonSerialize,
  kJsonExists,
  kJsonQuery,
  kJsonValue,
  kJsonTable,
  kJsonNested,  // NESTED PATH, among the columns of JSON_TABLE
  kOrdinality,  // a column FOR ORDINALITY
  kMergeAction,
  kXmlConcat,
  kXmlElement,
  kXmlForest,
  kXmlPi,
  kXmlRoot,
  kXmlSerialize,
  kXmlTable,
  kXmlColumn,
};

enum class FormRole : uint8_t {
  kValue,
  kKey,
  kPath,
  kVariable,  // of PASSING
  kOnEmpty,   // the expression of a DEFAULT clause
  kOnError,
  kColumn,  // another form
  kAttribute,
  kNamespace,
};

enum class FormFormat : uint8_t { kNone, kJson, kJsonUtf8, kJsonOtherEncoding };
enum class JsonWrapping : uint8_t { kUnspecified, kNone, kConditional, kAlways };
enum class JsonQuoting : uint8_t { kUnspecified, kKeep, kOmit };
enum class JsonFallback : uint8_t {  // ON EMPTY and ON ERROR
  kUnspecified,
  kNull,
  kError,
  kTrue,
  kFalse,
  kUnknown,
  kEmptyArray,
  kEmptyObject,
  kDefault,
};
enum class XmlStandalone : uint8_t { kOmitted, kYes, kNo, kNoValue };

// The first field of the row that a form with `reports_outcome` returns. The second is the value, if one was found.
enum class JsonOutcome : uint8_t { kFound, kEmpty, kError };

struct FormOptions {
  FormKind kind = FormKind::kJsonObject;
  bool absent_on_null = false;
  bool unique_keys = false;
  bool is_column = false;    // of a table form
  bool is_of_query = false;  // the aggregate that JSON_ARRAY(query) stands for
  bool not_null = false;     // of a column of XMLTABLE
  bool is_document = false;  // XMLSERIALIZE(DOCUMENT …)
  bool indents = false;
  bool reports_outcome = false;  // the caller applies ON EMPTY and ON ERROR, unless they raise an error
  FormFormat output_format = FormFormat::kNone;
  JsonWrapping wrapping = JsonWrapping::kUnspecified;
  JsonQuoting quoting = JsonQuoting::kUnspecified;
  JsonFallback on_empty = JsonFallback::kUnspecified;
  JsonFallback on_error = JsonFallback::kUnspecified;
  XmlStandalone standalone = XmlStandalone::kOmitted;
};

struct FormArgument {
  FormRole role = FormRole::kValue;
  FormFormat format = FormFormat::kNone;
  bool is_named_by_column = false;  // an XML name without AS
  std::string_view name = {};
  // The binder sets these two. For the path of a column of XMLTABLE, the type is that of the column.
  Type type = {};
  uint32_t parent = 0;  // of a nested path: the number of the enclosing path
};

// It borrows its strings.
struct SpecialForm {
  FormOptions options;
  std::string_view name = {};  // of a column, a path, an element or a processing instruction
  std::string_view path = {};  // of JSON_TABLE or one of its columns
  Type result = {};            // set by the binder; a domain is replaced with its base type
  absl::InlinedVector<FormArgument, 4> arguments = {};

  FormKind kind() const { return options.kind; }
  bool is_aggregate() const { return kind() == FormKind::kJsonObjectAgg || kind() == FormKind::kJsonArrayAgg; }
  bool is_table() const { return kind() == FormKind::kJsonTable || kind() == FormKind::kXmlTable; }
  std::optional<size_t> Find(FormRole role) const;

  std::string Encode() const;
  // Precondition: Encode has produced the bytes.
  static SpecialForm Decode(std::string_view bytes);
};

// The keyword in lower case, which is also the name of a result column.
std::string_view NameOf(FormKind kind);
std::string KeywordOf(FormKind kind);

// The error for a clause ON EMPTY or ON ERROR that this kind of form does not allow.
Status InvalidFallback(const SpecialForm& form, FormRole role);

// A form without any clause, such as json_value(a, b), is an ordinary call in the grammar of PostgreSQL 15. Returns the
// form that such a call means unless a user has defined the function.
std::optional<SpecialForm> FormOfPlainCall(std::string_view name, size_t argument_count);

// The function of a bound form. It has no OID, so no user can call it with clauses that the binder has not checked.
const Function& FunctionOfForm(FormKind kind, Volatility volatility);
bool IsFormFunction(const Function* function);

// Whether the text of a jsonpath has a method that PostgreSQL 15 lacks.
bool HasLaterPathMethod(std::string_view path);
// Whether the result of the path may depend on the time zone.
bool DependsOnTimeZone(std::string_view path, const SpecialForm& form);

// Receives the SQL text of a form, as PostgreSQL shows it.
class FormOutput {
 public:
  FormOutput() = default;
  FormOutput(const FormOutput&) = delete;
  FormOutput& operator=(const FormOutput&) = delete;
  virtual ~FormOutput() = default;
  virtual void Text(std::string_view text) = 0;
  virtual void Name(std::string_view identifier) = 0;
  virtual void Argument(size_t index) = 0;
  virtual void ResultType() = 0;
  virtual bool HasResultType() const { return true; }
  virtual bool ReturnsString() const = 0;
  // ORDER BY of an aggregate.
  virtual void Order() {}
  // Only table forms have several lines.
  virtual void Indent(int /*levels*/) {}
  virtual void NewLine() {}
};
void WriteForm(const SpecialForm& form, FormOutput& out);

}  // namespace orrery::sql
