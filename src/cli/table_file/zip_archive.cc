#include "cli/table_file/zip_archive.h"

#include <zip.h>

namespace orrery::cli {

namespace {

constexpr uint64_t kMemberBytesMax = uint64_t(4) << 30;
constexpr size_t kMemberPieceBytes = size_t(1) << 16;

// libzip's own messages would mislead: it reports a truncated file as "Not a zip archive".
Status ZipError(int code) {
  switch (code) {
    case ZIP_ER_MEMORY: return ResourceExhaustedError("out of memory while reading the workbook");
    case ZIP_ER_READ: return DataLossError("the workbook cannot be read: input/output error");
    case ZIP_ER_CRC: return DataLossError("the workbook is damaged: a checksum in its zip archive does not match");
    default: return DataLossError("the workbook is damaged: its zip archive is truncated or corrupt");
  }
}

}  // namespace

ZipMember::ZipMember(zip_file* file, uint64_t declared_bytes)
    : file_(file), declared_bytes_(declared_bytes), piece_(kMemberPieceBytes) {}

ZipMember::~ZipMember() { zip_fclose(file_); }

double ZipMember::Progress() const {
  return read_bytes_ >= declared_bytes_ ? 1 : double(read_bytes_) / double(declared_bytes_);
}

StatusOr<std::string_view> ZipMember::Next() {
  const zip_int64_t size = zip_fread(file_, piece_.data(), piece_.size());
  if (size < 0) return ZipError(zip_error_code_zip(zip_file_get_error(file_)));
  // The limit applies to the bytes produced, because the declared size may be false.
  read_bytes_ += uint64_t(size);
  if (read_bytes_ > kMemberBytesMax) return ResourceExhaustedError("a sheet of more than 4 GiB: save it as CSV");
  return std::string_view(piece_.data(), size_t(size));
}

void ZipArchive::Closer::operator()(zip* archive) const { zip_discard(archive); }

StatusOr<ZipArchive> ZipArchive::FromFile(const std::string& path) {
  ZipArchive result;
  int code = ZIP_ER_OK;
  result.archive_.reset(zip_open(path.c_str(), ZIP_RDONLY, &code));
  zip* const archive = result.archive_.get();
  if (archive == nullptr) {
    const bool is_unreadable = code == ZIP_ER_NOENT || code == ZIP_ER_OPEN || code == ZIP_ER_OPNOTSUPP;
    return is_unreadable ? NotFoundError("cannot read " + path) : ZipError(code);
  }
  // A program that updates a member by appending leaves two of one name. The last is current, but zip_name_locate
  // returns the first.
  const auto count = uint64_t(zip_get_num_entries(archive, 0));
  for (uint64_t index = 0; index < count; ++index) {
    if (const char* const name = zip_get_name(archive, index, ZIP_FL_ENC_RAW)) result.indexes_[name] = index;
  }
  return result;
}

StatusOr<std::unique_ptr<ZipMember>> ZipArchive::Open(const std::string& name) const {
  const auto found = indexes_.find(name);
  if (found == indexes_.end()) return DataLossError("the workbook has no " + name);
  const auto last_error = [this] { return ZipError(zip_error_code_zip(zip_get_error(archive_.get()))); };
  zip_stat_t entry;
  if (zip_stat_index(archive_.get(), found->second, 0, &entry) != 0) return last_error();
  if (entry.encryption_method != ZIP_EM_NONE)
    return InvalidArgumentError("the workbook is encrypted: save it without a password");
  // ECMA-376 allows only these two methods. Others, such as bzip2, can expand far more than deflate.
  if (entry.comp_method != ZIP_CM_STORE && entry.comp_method != ZIP_CM_DEFLATE)
    return UnsupportedError("workbooks packed by method " + std::to_string(entry.comp_method));
  zip_file* const file = zip_fopen_index(archive_.get(), found->second, 0);
  if (file == nullptr) return last_error();
  return std::make_unique<ZipMember>(file, entry.size);
}

}  // namespace orrery::cli
