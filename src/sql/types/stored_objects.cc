#include "orrery/sql/types/stored_objects.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/text_search.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

// Each of the Read methods consumes a reference from `rest_` and returns its replacement. After nullopt, the caller
// restores `rest_`.
class ObjectScanner {
 public:
  ObjectScanner(std::string_view sql, const ObjectNaming& naming) : rest_(sql), naming_(naming) {}

  std::string Run() {
    std::string out;
    while (!rest_.empty()) {
      const std::string_view start = rest_;
      if (const Name replacement = ReadReference()) {
        out += *replacement;
      } else {
        rest_ = start;
        out += TakeToken();
      }
    }
    return out;
  }

 private:
  using Name = ObjectNaming::Name;

  bool Take(std::string_view text) {
    if (!rest_.starts_with(text)) return false;
    rest_.remove_prefix(text.size());
    return true;
  }

  // A quoted text with its quotes, a word, or any other character.
  std::string_view TakeToken() {
    const auto is_letter = [](char c) { return c == '_' || c == '$' || uint8_t(c) >= 0x80 || std::isalnum(c) != 0; };
    auto size = size_t(std::ranges::find_if_not(rest_, is_letter) - rest_.begin());
    if (rest_.starts_with('\'') || rest_.starts_with('"')) {
      while (size < rest_.size() && rest_[size] == rest_[0]) {
        size = std::min(rest_.find(rest_[0], size + 1), rest_.size()) + 1;
      }
    }
    const std::string_view token = rest_.substr(0, std::max<size_t>(size, 1));
    rest_.remove_prefix(token.size());
    return token;
  }

  std::string_view TakeQuoted() {
    const std::string_view token = TakeToken();
    return token.size() < 2 ? std::string_view() : token.substr(1, token.size() - 2);
  }

  static Oid OidIn(std::string_view text) {
    Oid oid = 0;
    return std::from_chars(text.begin(), text.end(), oid).ptr == text.end() ? oid : 0;
  }

  Name ReadReference() {
    if (rest_.starts_with('\'')) return ReadConstant();
    if (rest_.starts_with("\"#")) return ReadExtension();
    if (Take("OPERATOR(")) return ReadOperator();
    if (Take("COLLATE pg_collation.")) return ReadId("COLLATE ", naming_.collation);
    if (Take("::\"#\".")) return ReadId("::", naming_.row_type);
    if (Take("pg_type.")) return ReadId("", naming_.type);
    return Take("::") ? ReadType() : std::nullopt;
  }

  Name ReadId(const char* before, const std::function<Name(Oid)>& name_of) {
    const Name name = name_of ? name_of(OidIn(TakeQuoted())) : std::nullopt;
    return name ? Name(before + *name) : std::nullopt;
  }

  Name ReadRoutine(bool is_operator) {
    const Oid routine = MarkedRoutine(TakeQuoted());
    if (!Take(".") || !naming_.routine) return std::nullopt;
    Name name = naming_.routine(routine);
    if (name && Take(QuoteIdent(kCastCall))) return "";
    if (name == "") return is_operator ? std::nullopt : name;  // only the mark is removed
    if (is_operator) rest_.remove_prefix(std::min(rest_.find(')'), rest_.size()));
    TakeToken();
    return name;
  }

  bool IsAtRoutine() const {
    return rest_.starts_with('"') && MarkedRoutine(rest_.substr(1, rest_.find('"', 1) - 1)) != 0;
  }

  Name ReadExtension() {
    if (IsAtRoutine()) return ReadRoutine(false);
    const std::string_view extension = MarkedExtension(TakeQuoted());
    return !extension.empty() && Take(".") && naming_.extension ? naming_.extension(extension) : std::nullopt;
  }

  Name ReadOperator() {
    if (IsAtRoutine()) return ReadRoutine(true);
    const Name schema = ReadExtension();
    const std::string name(rest_.substr(0, rest_.find(')')));
    if (!schema || !Take(name + ")")) return std::nullopt;
    return schema->empty() ? name : "OPERATOR(" + *schema + name + ")";
  }

  // The type of an extension needs no mark, because its name always means that type.
  Name ReadType() {
    const std::string name(TakeToken());
    if (FindExtensionType(name) == nullptr || rest_.starts_with('.') || !naming_.extension) return std::nullopt;
    const Name schema = naming_.extension(FindExtensionType(name)->extension);
    return schema ? Name("::" + *schema + name) : std::nullopt;
  }

  Name ReadConstant() {
    const std::string_view value = TakeQuoted();
    const std::string_view cast = rest_;
    if (!naming_.constant || !Take("::") || !rest_.starts_with("reg")) return std::nullopt;
    const TypeInfo* const type = FindTypeByName(TakeToken());
    if (type == nullptr) return std::nullopt;
    const Name text = Take("[]") ? NameElements(type->oid, value) : NameObject(type->oid, value);
    if (!text) return std::nullopt;
    rest_ = cast;
    std::string out = "'";
    for (const char c : *text) out.append(c == '\'' ? 2 : 1, c);
    return out + "'";
  }

  Name NameObject(Oid type, std::string_view number) const {
    return OidIn(number) == 0 ? std::nullopt : naming_.constant(type, OidIn(number));
  }

  Name NameElements(Oid type, std::string_view numbers) const {
    const Oid texts = ArrayTypeOf(oid::kText);
    const auto parsed = ParseText({texts, -1}, numbers, FormatContext());
    if (!parsed.ok() || numbers.find('\'') != std::string_view::npos) return std::nullopt;
    Array array = Array::Unpack(*parsed);
    for (Datum& element : array.elements) {
      if (element.is_null()) continue;
      if (const Name name = NameObject(type, element.as_bytes())) element = Datum::Bytes(*name);
    }
    return FormatText(texts, array.Pack(), FormatContext());
  }

  std::string_view rest_;
  const ObjectNaming& naming_;
};

}  // namespace

Oid MarkedRoutine(std::string_view schema) {
  Oid oid = 0;
  const bool is_mark =
      schema.starts_with('#') && std::from_chars(schema.begin() + 1, schema.end(), oid).ptr == schema.end();
  return is_mark && oid >= kFirstUserOid ? oid : 0;
}

std::vector<Oid> RoutinesNamedBy(std::string_view sql) {
  std::vector<Oid> out;
  const auto add = [&](Oid routine) {
    out.push_back(routine);
    return std::nullopt;
  };
  // Text search configurations are stored with the routines, and likewise need a session.
  const auto add_configuration = [&](Oid type, Oid object) { return type == kRegconfig ? add(object) : std::nullopt; };
  WithObjectNames(sql, {.constant = add_configuration, .routine = add});
  return out;
}

std::string ExtensionMarkOf(Oid function) {
  if (function >= kFirstUserOid) return "#" + std::to_string(function);
  if (!IsExtensionFunction(function)) return "";
  for (const ExtensionContents& contents : AllExtensionContents()) {
    const auto is_it = [&](const auto& row) { return row.oid == function; };
    if (std::ranges::none_of(contents.functions, is_it) && std::ranges::none_of(contents.set_functions, is_it))
      continue;
    for (const BuiltinExtension& extension : BuiltinExtensions()) {
      if (extension.bit == contents.bit) return "#" + std::string(extension.name);
    }
  }
  return "";
}

std::string_view MarkedExtension(std::string_view schema) {
  const BuiltinExtension* const extension = schema.starts_with('#') ? FindBuiltinExtension(schema.substr(1)) : nullptr;
  return extension != nullptr ? extension->name : std::string_view();
}

std::string WithObjectNames(std::string_view sql, const ObjectNaming& naming) {
  return ObjectScanner(sql, naming).Run();
}

std::string WithUnqualifiedObjects(std::string_view sql) {
  const auto collation = [](Oid oid) {
    const Collation* const found = FindCollation(oid);
    return found != nullptr ? ObjectNaming::Name(QuoteIdent(found->name)) : std::nullopt;
  };
  return WithObjectNames(sql, {.collation = collation, .extension = [](std::string_view) { return std::string(); }});
}

bool NamesCollation(std::string_view sql, Oid collation) {
  bool found = false;
  WithObjectNames(sql, {.collation = [&](Oid named) {
                    found = found || named == collation;
                    return std::nullopt;
                  }});
  return found;
}

}  // namespace orrery::sql
