// The zip container of a workbook. tests/cluster/import_rules.py covers the interpretation of cells.
#include "cli/table_file/workbook.h"

#include <gtest/gtest.h>
#include <unistd.h>
#include <zip.h>

#include <cstdint>
#include <cstdio>
#include <fstream>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/table_file/zip_archive.h"

namespace orrery::cli {
namespace {

using Members = std::vector<std::pair<std::string, std::string>>;

std::string SheetWith(const std::string& text) {
  return "<worksheet><row><c t=\"str\"><v>" + text + "</v></c></row></worksheet>";
}

Members WorkbookWith(const std::string& text) {
  return {{"xl/workbook.xml", R"(<workbook><sheet name="S" id="x"/></workbook>)"},
          {"xl/_rels/workbook.xml.rels", R"(<Rs><Relationship Id="x" Target="s.xml"/></Rs>)"},
          {"xl/s.xml", SheetWith(text)}};
}

class WorkbookArchive : public testing::Test {
 protected:
  void TearDown() override { (void)std::remove(path().c_str()); }

  static std::string path() { return testing::TempDir() + "workbook_test_" + std::to_string(getpid()) + ".xlsx"; }

  // Writes the archive to path() and returns its bytes.
  static std::string Pack(const Members& members, int32_t method = ZIP_CM_DEFLATE, uint16_t encryption = ZIP_EM_NONE) {
    zip_t* const archive = zip_open(path().c_str(), ZIP_CREATE | ZIP_TRUNCATE, nullptr);
    for (const auto& [name, content] : members) {
      const auto index =
          zip_file_add(archive, name.c_str(), zip_source_buffer(archive, content.data(), content.size(), 0), 0);
      EXPECT_EQ(zip_set_file_compression(archive, index, method, 0), 0);
      EXPECT_EQ(zip_file_set_encryption(archive, index, encryption, "password"), 0);
    }
    EXPECT_EQ(zip_close(archive), 0);
    std::ifstream file(path(), std::ios::binary);
    return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  }

  // The text of all cells of a workbook with these bytes, or the error message.
  static std::string Read(const std::string& bytes) {
    std::ofstream(path(), std::ios::binary) << bytes;
    const auto reader = OpenWorkbook(path(), "");
    if (!reader.ok()) return std::string(reader.status().message());
    std::string cells;
    for (Record record;;) {
      const StatusOr<bool> has_row = (*reader)->Next(record);
      if (!has_row.ok()) return std::string(has_row.status().message());
      if (!*has_row) return cells;
      for (const Field& field : record.fields) cells += field.text;
    }
  }
};

TEST_F(WorkbookArchive, MembersAreStoredOrDeflated) {
  EXPECT_EQ(Read(Pack(WorkbookWith("cell"), ZIP_CM_STORE)), "cell");
  EXPECT_EQ(Read(Pack(WorkbookWith("cell"), ZIP_CM_DEFLATE)), "cell");
  EXPECT_EQ(Read(Pack(WorkbookWith("cell"), ZIP_CM_BZIP2)),
            UnsupportedError("workbooks packed by method 12").message());
}

TEST_F(WorkbookArchive, TrailingBytesAreIgnored) { EXPECT_EQ(Read(Pack(WorkbookWith("cell")) + "\r\n<html>"), "cell"); }

TEST_F(WorkbookArchive, TheLastMemberOfANameIsUsed) {
  Members members = WorkbookWith("old");
  members.emplace_back("xl/t.xml", SheetWith("new"));
  std::string bytes = Pack(members);
  for (size_t at = 0; (at = bytes.find("xl/t.xml", at)) != bytes.npos;) bytes.replace(at, 4, "xl/s");
  EXPECT_EQ(Read(bytes), "new");
}

TEST_F(WorkbookArchive, AMemberIsReadInPieces) {
  const std::string content(1 << 20, 'x');
  Pack({{"large", content}});
  const auto archive = ZipArchive::FromFile(path());
  ASSERT_TRUE(archive.ok());
  const auto member = archive->Open("large");
  ASSERT_TRUE(member.ok());
  std::string read((*member)->Next().value());
  EXPECT_EQ((*member)->Progress(), 1.0 / 16);
  for (std::string_view piece; !(piece = (*member)->Next().value()).empty();) read += piece;
  EXPECT_TRUE(read == content);
  EXPECT_EQ((*member)->Progress(), 1);
}

TEST_F(WorkbookArchive, TruncatedAndForeignFilesAreRejected) {
  const std::string message = "the workbook is damaged: its zip archive is truncated or corrupt";
  const std::string bytes = Pack(WorkbookWith("cell"));
  for (size_t size = 0; size < bytes.size(); ++size) EXPECT_EQ(Read(bytes.substr(0, size)), message) << size;
  EXPECT_EQ(Read("PK\3\4 is only the beginning of this text"), message);
  EXPECT_EQ(Read(Pack({{"word/document.xml", "<a/>"}})),
            path() + " is a zip archive, but no workbook of a spreadsheet");
  EXPECT_EQ(OpenWorkbook(path() + ".missing", "").status().message(), "cannot read " + path() + ".missing");
  Members members = WorkbookWith("cell");
  members.pop_back();
  EXPECT_EQ(Read(Pack(members)), "the workbook has no xl/s.xml");
}

TEST_F(WorkbookArchive, CorruptionNeverChangesACell) {
  std::string stored = Pack(WorkbookWith("cell"), ZIP_CM_STORE);
  stored[stored.find("cell")] = 'b';
  EXPECT_EQ(Read(stored), "the workbook is damaged: a checksum in its zip archive does not match");
  const std::string deflated = Pack(WorkbookWith("cell"));
  for (size_t at = 0; at < deflated.size(); ++at) {
    std::string bytes = deflated;
    bytes[at] = char(bytes[at] ^ 0x11);
    const std::string result = Read(bytes);
    EXPECT_TRUE(result == "cell" || result.find("workbook") != result.npos) << at << ": " << result;
  }
}

TEST_F(WorkbookArchive, EncryptionIsReported) {
  EXPECT_EQ(Read(Pack(WorkbookWith("cell"), ZIP_CM_DEFLATE, ZIP_EM_AES_256)),
            "the workbook is encrypted: save it without a password");
}

}  // namespace
}  // namespace orrery::cli
