#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "server/console/console.h"
#include "server/http/http_server.h"

namespace orrery::server {
namespace {

StatusOr<HttpRequest> ParseInPieces(std::string_view bytes, size_t piece = 7) {
  return ParseHttpRequest([&]() -> StatusOr<std::string> {
    const std::string next(bytes.substr(0, piece));
    bytes.remove_prefix(next.size());
    return next;
  });
}

TEST(Http, ReadsBodiesHoweverTheyArrive) {
  for (const char* rest :
       {"Content-Length: 5\r\n\r\nhello", "Transfer-Encoding: chunked\r\n\r\n2\r\nhe\r\n3\r\nllo\r\n0\r\n\r\n"}) {
    for (size_t piece = 1; piece < 100; ++piece) {
      const auto request = ParseInPieces(std::string("POST /a?b=c HTTP/1.1\r\nHOST: x\r\n") + rest, piece);
      ASSERT_TRUE(request.ok()) << piece;
      EXPECT_EQ(request->query + HeaderOf(*request, "host") + request->body, "b=cxhello");
    }
  }
}

TEST(Http, ReadsAnEmptyChunkedBodyHoweverItArrives) {
  for (size_t piece = 1; piece < 60; ++piece)
    EXPECT_TRUE(ParseInPieces("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", piece).ok()) << piece;
}

// Beast throws exceptions and has assertions of its own, and either would end the node.
TEST(Http, SurvivesAnyInsertionIntoARequest) {
  const std::string large(66'000, 'x');
  const std::string insertions[] = {"\r\n",  "\r\n\r\n", "0\r\n",
                                    "\r\n ", "\r",       "\n",
                                    ":",     ";a=\"\\",  "ffffffffffffffff",
                                    {'\0'},  large,      "\r\n " + large.substr(0, 5000)};
  for (const std::string_view rest :
       {"Content-Length: 2\r\n\r\nab", "Transfer-Encoding: chunked\r\n\r\n2;x=y\r\nab\r\n0\r\nT: v\r\n\r\n"}) {
    const std::string valid = std::string("POST / HTTP/1.1\r\nA: b\r\n").append(rest);
    for (size_t at = 0; at < valid.size(); ++at) {
      for (const std::string& insertion : insertions) {
        for (const size_t piece : {insertion.size() / 16 + 1, insertion.size() + 1, size_t{4096}}) {
          const Code code = ParseInPieces(std::string(valid).insert(at, insertion), piece).status().code();
          EXPECT_TRUE(code == Code::kOk || code == Code::kInvalidArgument || code == Code::kResourceExhausted);
        }
      }
    }
  }
}

TEST(Http, RefusesLargeRequests) {
  const std::string start = "POST / HTTP/1.1\r\n", filler(3 << 20, 'x');
  const auto status = [&](const std::string& rest) {
    return RefusalOfRequest(ParseInPieces(start + rest, 4096).status()).status;
  };
  EXPECT_EQ(status("A: " + filler), 431);
  EXPECT_EQ(status("Content-Length: 2000000\r\n\r\n"), 413);
  EXPECT_EQ(status("Transfer-Encoding: chunked\r\n\r\n1;" + filler), 413);
  const std::string last_chunk = "Transfer-Encoding: chunked\r\n\r\n0\r\n", field(70'000, 'x');
  EXPECT_EQ(status(last_chunk + "A: " + field + "\r\n\r\n"), 431);
  EXPECT_EQ(status(last_chunk + field + ": b\r\n\r\n"), 431);
  EXPECT_EQ(status("Content-Length: x\r\n\r\n"), 400);
}

TEST(Http, ParsesRequestLines) {
  const auto request = ParseInPieces("GET /readyz?x=1 HTTP/1.1\r\nHost: a\r\n\r\n");
  ASSERT_TRUE(request.ok());
  EXPECT_EQ(request->method, "GET");
  EXPECT_EQ(request->path, "/readyz");
}

TEST(Http, RefusesWhatIsNoRequest) {
  for (const char* head : {"", "GET", "GET /", "GET / FTP/1.0\r\n", "GET nothing HTTP/1.1\r\n", " / HTTP/1.1", "\x16\x03\x01"}) {
    EXPECT_FALSE(ParseInPieces(std::string(head) + "\r\n\r\n").ok()) << head;
  }
}

TEST(Http, ConsoleRefusesStructureBeforeParsingIt) {
  std::string objects = "[{}", fields = R"({"a":"")";
  for (int i = 0; i < 100'000; ++i) {
    objects += ",{}";
    fields += R"(,"a":"")";
  }
  for (const std::string& text : {objects + "]", fields + "}", std::string(R"({"a":"\\","b":{}})")})
    EXPECT_EQ(ParseConsoleRequest(text).status().message(), "the request has nested values or too many fields");
  EXPECT_FALSE(ParseConsoleRequest(R"({"user":1})").ok());
  const auto request = ParseConsoleRequest(R"({"sql":"\"[{:\\","user":"{"})");
  ASSERT_TRUE(request.ok());
  EXPECT_EQ(request->value("sql", ""), R"("[{:\)");
}

TEST(Http, FormatsResponses) {
  const HttpResponse response{503, "text/plain", "no\n"};
  EXPECT_EQ(FormatHttpResponse(response, true),
            "HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain\r\nContent-Length: 3\r\n"
            "Connection: close\r\n\r\nno\n");
  EXPECT_TRUE(FormatHttpResponse(response, false).ends_with("\r\n\r\n"));
}

}  // namespace
}  // namespace orrery::server
