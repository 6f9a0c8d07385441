// Limits that gRPC 1.51 applies only after it has allocated the memory. The linker redirects two of its internal calls
// to this file (docs/design/dependencies.md, "gRPC").
#include <grpc/compression.h>
#include <grpc/slice.h>
#include <grpcpp/version_info.h>
#include <zlib.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "absl/status/status.h"

namespace orrery::runtime {

static_assert(GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51, "compare this file with gRPC's source");

// The first members of grpc_core::HPackParser, which has no installed header.
struct GrpcHeaderParser {
  const void* metadata = nullptr;
  std::vector<uint8_t> incomplete_header;
};

absl::Status
ParseGrpcHeaders(GrpcHeaderParser* parser, void* transport, void* stream, const grpc_slice& bytes, int is_last) asm(
    "__real__Z31grpc_chttp2_header_parser_parsePvP21grpc_chttp2_transportP18grpc_chttp2_streamRK10grpc_slicei");
absl::Status
LimitGrpcHeaders(GrpcHeaderParser* parser, void* transport, void* stream, const grpc_slice& bytes, int is_last) asm(
    "__wrap__Z31grpc_chttp2_header_parser_parsePvP21grpc_chttp2_transportP18grpc_chttp2_streamRK10grpc_slicei");

// These return 0 if they fail.
int ExpandGrpcMessage(grpc_compression_algorithm algorithm, grpc_slice_buffer* input, grpc_slice_buffer* output) asm(
    "__real__Z19grpc_msg_decompress26grpc_compression_algorithmP17grpc_slice_bufferS1_");
int LimitGrpcMessage(grpc_compression_algorithm algorithm, grpc_slice_buffer* input, grpc_slice_buffer* output) asm(
    "__wrap__Z19grpc_msg_decompress26grpc_compression_algorithmP17grpc_slice_bufferS1_");

namespace {

// Both exceed the exact limits, which gRPC checks afterwards.
constexpr size_t kIncompleteHeaderBytesMax = size_t{32} << 10;
constexpr size_t kExpandedMessageBytesMax = size_t{128} << 20;

// Discards the output. Malformed input counts only up to the fault, where gRPC stops too.
bool ExpandsWithinLimit(std::span<grpc_slice> slices) {
  constexpr int kZlibOrGzip = MAX_WBITS + 32;
  constexpr size_t kScratchBytes = size_t{16} << 10;
  std::vector<uint8_t> scratch(kScratchBytes);
  z_stream stream{};
  if (inflateInit2(&stream, kZlibOrGzip) != Z_OK) return false;
  int result = Z_OK;
  for (grpc_slice& slice : slices) {
    stream.next_in = GRPC_SLICE_START_PTR(slice);
    stream.avail_in = uInt(GRPC_SLICE_LENGTH(slice));
    while (stream.avail_in > 0 && result == Z_OK && stream.total_out <= kExpandedMessageBytesMax) {
      stream.next_out = scratch.data();
      stream.avail_out = uInt(scratch.size());
      result = inflate(&stream, Z_NO_FLUSH);
    }
  }
  const bool fits = result != Z_MEM_ERROR && stream.total_out <= kExpandedMessageBytesMax;
  inflateEnd(&stream);
  return fits;
}

}  // namespace

// gRPC buffers a header of up to 4 GiB, and copies it for each piece that arrives. The error closes the connection.
absl::Status LimitGrpcHeaders(GrpcHeaderParser* parser, void* transport, void* stream, const grpc_slice& bytes,
                              int is_last) {
  if (parser->incomplete_header.size() > kIncompleteHeaderBytesMax)
    return absl::ResourceExhaustedError("received initial metadata size exceeds limit");
  return ParseGrpcHeaders(parser, transport, stream, bytes, is_last);
}

// A compressed message can expand to a thousand times its size.
int LimitGrpcMessage(grpc_compression_algorithm algorithm, grpc_slice_buffer* input, grpc_slice_buffer* output) {
  if (algorithm != GRPC_COMPRESS_NONE && !ExpandsWithinLimit({input->slices, input->count})) return 0;
  return ExpandGrpcMessage(algorithm, input, output);
}

}  // namespace orrery::runtime
