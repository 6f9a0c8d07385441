// What is read here is described in ECMA-376, part 1, section 18.
#include "cli/table_file/workbook.h"

#include <expat.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <functional>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/table_file/cell_format.h"
#include "cli/table_file/zip_archive.h"

namespace orrery::cli {

namespace {

using Attributes = std::map<std::string, std::string, std::less<>>;

std::string ValueOf(const Attributes& attributes, std::string_view name) {
  const auto found = attributes.find(name);
  return found == attributes.end() ? "" : found->second;
}

// Calls back for elements and text of XML that comes in pieces. Prefixes of names are left out.
class XmlReader {
 public:
  struct Handler {
    std::function<void(const std::string& name, const Attributes& attributes)> begin;
    std::function<void(const std::string& name)> end;
    std::function<void(std::string_view text)> text;
  };
  explicit XmlReader(Handler handler) : handler_(std::move(handler)), parser_(XML_ParserCreate(nullptr)) {
    XML_SetUserData(parser_, this);
    XML_SetElementHandler(parser_, OnBegin, OnEnd);
    XML_SetCharacterDataHandler(parser_, OnText);
  }
  ~XmlReader() { XML_ParserFree(parser_); }
  XmlReader(const XmlReader&) = delete;
  XmlReader& operator=(const XmlReader&) = delete;

  // An empty piece ends it.
  Status Feed(std::string_view piece) {
    if (XML_Parse(parser_, piece.data(), int(piece.size()), piece.empty()) != XML_STATUS_ERROR) return OkStatus();
    return DataLossError(std::string("the workbook is damaged: ") + XML_ErrorString(XML_GetErrorCode(parser_)));
  }

 private:
  static std::string Local(const char* name) {
    const std::string_view whole = name;
    const size_t colon = whole.rfind(':');
    return std::string(colon == std::string_view::npos ? whole : whole.substr(colon + 1));
  }
  static void OnBegin(void* self, const char* name, const char** pairs) {
    Attributes attributes;
    for (; *pairs != nullptr; pairs += 2) attributes[Local(pairs[0])] = pairs[1];
    const auto& handler = static_cast<XmlReader*>(self)->handler_;
    if (handler.begin) handler.begin(Local(name), attributes);
  }
  static void OnEnd(void* self, const char* name) {
    const auto& handler = static_cast<XmlReader*>(self)->handler_;
    if (handler.end) handler.end(Local(name));
  }
  static void OnText(void* self, const char* text, int size) {
    const auto& handler = static_cast<XmlReader*>(self)->handler_;
    if (handler.text) handler.text({text, size_t(size)});
  }

  Handler handler_;
  XML_Parser parser_;
};

Status ReadXml(const ZipArchive& archive, const std::string& name, XmlReader::Handler handler) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ZipMember> member, archive.Open(name));
  XmlReader reader(std::move(handler));
  while (true) {
    ASSIGN_OR_RETURN(const std::string_view piece, member->Next());
    RETURN_IF_ERROR(reader.Feed(piece));
    if (piece.empty()) return OkStatus();
  }
}

struct Workbook {
  ZipArchive archive;
  std::vector<std::string> strings;  // that cells share
  std::vector<CellFormat> styles;    // by the number that a cell has
  bool from_1904 = false;
  bool is_uncalculated = false;  // it asks to be calculated when it is opened
  std::string description = "a workbook";
};

Status ReadStrings(Workbook& book) {
  if (!book.archive.Has("xl/sharedStrings.xml")) return OkStatus();
  bool in_text = false;
  bool in_phonetic = false;
  return ReadXml(book.archive, "xl/sharedStrings.xml",
                 {.begin =
                      [&](const std::string& name, const Attributes&) {
                        if (name == "si") book.strings.emplace_back();
                        if (name == "rPh") in_phonetic = true;
                        in_text = name == "t" && !in_phonetic;
                      },
                  .end =
                      [&](const std::string& name) {
                        if (name == "rPh") in_phonetic = false;
                        in_text = false;
                      },
                  .text =
                      [&](std::string_view text) {
                        if (in_text && !book.strings.empty()) book.strings.back() += text;
                      }});
}

Status ReadStyles(Workbook& book) {
  if (!book.archive.Has("xl/styles.xml")) return OkStatus();
  std::map<std::string, std::string> codes;
  bool in_cells = false;
  return ReadXml(book.archive, "xl/styles.xml",
                 {.begin =
                      [&](const std::string& name, const Attributes& attributes) {
                        const std::string format = ValueOf(attributes, "numFmtId");
                        if (name == "numFmt") codes[format] = ValueOf(attributes, "formatCode");
                        if (name == "cellXfs") in_cells = true;
                        if (name != "xf" || !in_cells) return;
                        const auto known = codes.find(format);
                        book.styles.push_back(known != codes.end() ? CellFormat(known->second)
                                                                   : CellFormat::BuiltIn(std::atoi(format.c_str())));
                      },
                  .end = [&](const std::string& name) { in_cells = in_cells && name != "cellXfs"; },
                  .text = nullptr});
}

bool IsSet(const Attributes& attributes, std::string_view name) {
  const std::string value = ValueOf(attributes, name);
  return value == "1" || value == "true";
}

// Where in the archive the sheet is.
StatusOr<std::string> FindSheet(Workbook& book, const std::string& wanted) {
  struct Sheet {
    std::string name;
    std::string relation;
    bool is_hidden = false;
  };
  std::vector<Sheet> sheets;
  RETURN_IF_ERROR(ReadXml(book.archive, "xl/workbook.xml",
                          {.begin =
                               [&](const std::string& name, const Attributes& attributes) {
                                 // Extensions have a workbookPr of their own, without the attribute.
                                 if (name == "workbookPr" && IsSet(attributes, "date1904")) book.from_1904 = true;
                                 if (name == "calcPr") book.is_uncalculated = IsSet(attributes, "fullCalcOnLoad");
                                 const std::string state = ValueOf(attributes, "state");
                                 if (name == "sheet")
                                   sheets.push_back({ValueOf(attributes, "name"), ValueOf(attributes, "id"),
                                                     !state.empty() && state != "visible"});
                               },
                           .end = nullptr,
                           .text = nullptr}));
  const auto found = std::find_if(sheets.begin(), sheets.end(), [&](const Sheet& sheet) {
    return wanted.empty() ? !sheet.is_hidden : sheet.name == wanted;
  });
  if (found == sheets.end()) {
    std::string names;
    for (const Sheet& sheet : sheets) names += (names.empty() ? "\"" : ", \"") + sheet.name + "\"";
    return NotFoundError("the workbook has no sheet \"" + wanted + "\"; it has " + names);
  }
  if (sheets.size() > 1) book.description += ", sheet \"" + found->name + "\" of " + std::to_string(sheets.size());
  std::string path;
  RETURN_IF_ERROR(ReadXml(book.archive, "xl/_rels/workbook.xml.rels",
                          {.begin =
                               [&](const std::string& name, const Attributes& attributes) {
                                 if (name == "Relationship" && ValueOf(attributes, "Id") == found->relation)
                                   path = ValueOf(attributes, "Target");
                               },
                           .end = nullptr,
                           .text = nullptr}));
  return path.starts_with('/') ? path.substr(1) : "xl/" + path;
}

// "BC12" → 54.
size_t ColumnOf(std::string_view reference) {
  size_t column = 0;
  for (const char c : reference) {
    if (c < 'A' || c > 'Z') break;
    column = column * 26 + size_t(c - 'A') + 1;
  }
  return column == 0 ? 0 : column - 1;
}

class SheetReader final : public RecordReader {
 public:
  SheetReader(std::unique_ptr<Workbook> book, std::unique_ptr<ZipMember> sheet)
      : book_(std::move(book)),
        sheet_(std::move(sheet)),
        xml_({.begin = [this](const std::string& name, const Attributes& attributes) { Begin(name, attributes); },
              .end = [this](const std::string& name) { End(name); },
              .text =
                  [this](std::string_view text) {
                    if (in_value_) text_ += text;
                  }}) {}

  StatusOr<bool> Next(Record& record) override {
    while (rows_.empty() && !is_done_) {
      ASSIGN_OR_RETURN(const std::string_view piece, sheet_->Next());
      RETURN_IF_ERROR(xml_.Feed(piece));
      RETURN_IF_ERROR(fault_);
      is_done_ = piece.empty();
    }
    if (rows_.empty()) return false;
    record = std::move(rows_.front());
    rows_.pop_front();
    return true;
  }
  std::string Description() const override { return book_->description; }
  double Progress() const override { return sheet_->Progress(); }

 private:
  static constexpr size_t kColumnsMax = 16384;  // of a sheet

  void Begin(const std::string& name, const Attributes& attributes) {
    if (name == "row") {
      const std::string number = ValueOf(attributes, "r");
      line_ = number.empty() ? line_ + 1 : std::strtoull(number.c_str(), nullptr, 10);
      row_ = {.line = line_, .fields = {}};
      next_column_ = 0;
    } else if (name == "c") {
      const std::string reference = ValueOf(attributes, "r");
      column_ = reference.empty() ? next_column_ : ColumnOf(reference);
      next_column_ = column_ + 1;
      type_ = ValueOf(attributes, "t");
      style_ = size_t(std::atoi(ValueOf(attributes, "s").c_str()));
      text_.clear();
      reference_ = reference;
      has_formula_ = has_result_ = false;
    } else if (name == "f") {
      has_formula_ = true;
    } else if (name == "v" || name == "is") {
      has_result_ = true;
    } else if (name == "rPh") {
      in_phonetic_ = true;
    }
    in_value_ = name == "v" || (name == "t" && !in_phonetic_);
  }

  void End(const std::string& name) {
    in_value_ = false;
    if (name == "rPh") in_phonetic_ = false;
    if (name == "row") rows_.push_back(std::move(row_));
    if (name != "c" || (text_.empty() && !LacksResult()) || column_ >= kColumnsMax) return;
    if (row_.fields.size() <= column_) row_.fields.resize(column_ + 1);
    row_.fields[column_] = CellOf();
  }

  // Programs that write formulas without calculating them store nothing, or 0. Only a text result can be empty.
  bool LacksResult() const {
    if (!has_formula_) return false;
    if (type_ == "str" || type_ == "inlineStr") return !has_result_;
    return text_.empty() || (book_->is_uncalculated && type_.empty() && text_ == "0");
  }

  Field CellOf() {
    if (LacksResult()) return {"cell " + reference_, FieldForm::kFormula};
    if (type_ == "s") {
      const size_t index = std::strtoull(text_.c_str(), nullptr, 10);
      if (index < book_->strings.size()) return {UnescapedCellText(book_->strings[index]), FieldForm::kString};
      fault_ = DataLossError("row " + std::to_string(line_) + ": the workbook lacks the text of a cell");
      return {};
    }
    if (type_ == "str" || type_ == "inlineStr") return {UnescapedCellText(text_), FieldForm::kString};
    if (type_ == "b") return {text_ == "1" || text_ == "true" ? "true" : "false", FieldForm::kExact};
    if (type_ == "e") return {text_, FieldForm::kString};  // #DIV/0!
    if (type_ == "d") return {text_, FieldForm::kExact};
    const DateSystem dates = book_->from_1904 ? DateSystem::k1904 : DateSystem::k1900;
    return style_ < book_->styles.size() ? book_->styles[style_].Read(text_, dates) : CellFormat("").Read(text_, dates);
  }

  std::unique_ptr<Workbook> book_;
  std::unique_ptr<ZipMember> sheet_;
  XmlReader xml_;
  std::deque<Record> rows_;  // read, and not yet asked for
  bool is_done_ = false;
  Status fault_;
  Record row_;
  uint64_t line_ = 0;
  size_t column_ = 0;
  size_t next_column_ = 0;
  std::string reference_;
  std::string type_;
  bool has_formula_ = false;
  bool has_result_ = false;
  size_t style_ = 0;
  std::string text_;
  bool in_value_ = false;
  bool in_phonetic_ = false;
};

}  // namespace

StatusOr<std::unique_ptr<RecordReader>> OpenWorkbook(const std::string& path, const std::string& sheet) {
  auto book = std::make_unique<Workbook>();
  ASSIGN_OR_RETURN(book->archive, ZipArchive::FromFile(path));
  if (!book->archive.Has("xl/workbook.xml"))
    return InvalidArgumentError(path + " is a zip archive, but no workbook of a spreadsheet");
  ASSIGN_OR_RETURN(const std::string member, FindSheet(*book, sheet));
  RETURN_IF_ERROR(ReadStrings(*book));
  RETURN_IF_ERROR(ReadStyles(*book));
  ASSIGN_OR_RETURN(std::unique_ptr<ZipMember> rows, book->archive.Open(member));
  return std::unique_ptr<RecordReader>(std::make_unique<SheetReader>(std::move(book), std::move(rows)));
}

}  // namespace orrery::cli
