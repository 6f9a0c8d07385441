// The client of S3-compatible services: against a server that answers as a test has it and, where ORRERY_TEST_S3 names
// one (tests/cluster/object_store.py), against a real one.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>

#include "orrery/runtime/threads_runtime.h"
#include "orrery/runtime/unanswered_attempt.h"
#include "unit/runtime/object_behaviours.h"

namespace orrery::runtime {
namespace {

// Answers each request with the next of its answers, on 127.0.0.1. An empty answer: it closes the connection. None
// left: it says nothing more. What is sent to it ends with "THE END".
class ScriptedServer {
 public:
  ScriptedServer(const Context& context, std::vector<std::string> answers)
      : scope_(context.WithCancel()),
        answers_(std::move(answers)),
        listener_(std::move(context.runtime().network().Listen("127.0.0.1:0").value())) {
    task_ =
        context.runtime().scheduler().Spawn(scope_.context, {.name = "server"}, [this](const Context& c) { Serve(c); });
  }
  ~ScriptedServer() { Stop(); }
  void Stop() {
    scope_.Cancel();
    if (task_) task_->Join();
    task_.reset();
  }
  std::string url() const { return "s3://bucket/prefix?endpoint=http://" + listener_->address(); }
  // After Stop: the first line of each request.
  const std::vector<std::string>& requests() const { return requests_; }
  int connection_count() const { return connection_count_; }

 private:
  void Serve(const Context& context) {
    while (true) {
      const auto stream = listener_->Accept(context);
      if (!stream.ok()) return;
      ++connection_count_;
      while (ServeOne(context, **stream)) {
      }
      (*stream)->Close();
    }
  }
  static std::string_view EndOf(std::string_view request) {
    if (request.starts_with("PUT")) return "THE END";
    return request.starts_with("POST") && request.find("?uploadId") != request.npos ? "</CompleteMultipartUpload>"
                                                                                    : "\r\n\r\n";
  }
  bool ServeOne(const Context& context, ByteStream& stream) {
    std::string request;
    std::array<char, 4096> buffer{};
    while (!request.ends_with(EndOf(request))) {
      const auto count = stream.Read(context, buffer.data(), buffer.size());
      if (!count.ok() || *count == 0) return false;
      request.append(buffer.data(), *count);
    }
    requests_.push_back(request.substr(0, request.find('\r')));
    if (requests_.size() > answers_.size()) {
      OneShot<int> never;
      (void)never.Take(context);
      return false;
    }
    const std::string& answer = answers_[requests_.size() - 1];
    return !answer.empty() && stream.Write(context, answer).ok();
  }

  const Context::Cancellable scope_;
  const std::vector<std::string> answers_;
  const std::unique_ptr<Listener> listener_;
  std::vector<std::string> requests_;
  int connection_count_ = 0;
  std::unique_ptr<Task> task_;
};

std::string Answer(const std::string& status, const std::string& body = "", const std::string& headers = "") {
  return "HTTP/1.1 " + status + "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n" + headers + "\r\n" + body;
}

std::string Stored() { return Answer("200 OK", "", "ETag: t\r\n"); }

std::string Listing(const std::string& key, int size = 1) {
  return Answer("200 OK", "<ListBucketResult><Contents><Key>" + key + "</Key><Size>" + std::to_string(size) +
                              "</Size></Contents></ListBucketResult>");
}

class S3StoreTest : public testing::Test {
 protected:
  std::unique_ptr<ObjectStore> Open(const std::string& url) {
    return std::move(runtime_->OpenObjectStore({.url = url, .access_key = "key", .secret_key = "hush"}).value());
  }
  const std::unique_ptr<ThreadsRuntime> runtime_ = ThreadsRuntime::Create();
  const Context context_{*runtime_};
};

TEST_F(S3StoreTest, WhatMayPassIsTriedAgain) {
  ScriptedServer server(context_, {Answer("503 Slow Down"), "", Answer("500 Oh"), Answer("429 Too Many"), Stored()});
  const Status status = Open(server.url())->Put(context_.WithTimeout(60s), "a b", "THE END");
  EXPECT_TRUE(status.ok()) << status.ToString();
  server.Stop();
  EXPECT_EQ(server.requests(), std::vector<std::string>(5, "PUT /bucket/prefix/a%20b HTTP/1.1"));
  EXPECT_EQ(server.connection_count(), 2) << "a connection is used again, also after an error";
}

TEST_F(S3StoreTest, ARejectionDoesNotHideAnUnansweredAttempt) {
  const std::string denied = Answer("403 Forbidden");
  // The store repeats the first request. libcurl repeats the last, which is sent over a reused connection.
  ScriptedServer server(context_, {"", denied, denied, "", denied});
  const auto store = Open(server.url());
  for (const bool was_unanswered : {true, false, true}) {
    const Status status = store->Put(context_.WithTimeout(60s), "a", "THE END");
    EXPECT_EQ(status.code(), Code::kPermissionDenied);
    EXPECT_EQ(status.payload<UnansweredAttempt>() != nullptr, was_unanswered);
  }
}

TEST_F(S3StoreTest, AnErrorInASuccessfulAnswerIsAnError) {
  const std::string failed = Answer("200 OK", " \n<?xml version=\"1.0\"?>\n<Error><Code>InternalError</Code></Error>");
  ScriptedServer server(context_, {failed, Answer("200 OK", "<Error><Co"), Stored(), failed, Answer("200 OK", "whole"),
                                   Answer("200 OK", "<Error><Code>Odd</Code></Error>")});
  const auto store = Open(server.url());
  EXPECT_TRUE(store->Put(context_, "a", "THE END").ok());
  EXPECT_EQ(store->Get(context_, "a").value(), "whole");
  EXPECT_EQ(store->Delete(context_, "a").code(), Code::kFailedPrecondition);
}

TEST_F(S3StoreTest, A404WithoutACodeCountsOnlyIfAListingConfirmsIt) {
  const std::string no_route = Answer("404 Not Found", "404 page not found");
  ScriptedServer server(context_, {no_route, no_route, no_route, Listing("prefix/a"), Answer("200 OK", "whole"),  //
                                   no_route, Listing("prefix/ab"),                                                //
                                   no_route, no_route, Answer("403 Forbidden"),                                   //
                                   no_route, Stored(),                                                            //
                                   no_route, Listing("prefix/a")});
  const auto store = Open(server.url());
  const Context limited = context_.WithTimeout(60s);
  const StatusOr<std::string> present = store->Get(limited, "a");
  ASSERT_TRUE(present.ok()) << present.status().ToString();
  EXPECT_EQ(store->Get(limited, "a").status().code(), Code::kNotFound);
  EXPECT_EQ(store->Delete(limited, "a").code(), Code::kPermissionDenied);
  EXPECT_TRUE(store->Put(limited, "a", "THE END").ok());
  EXPECT_TRUE(store->List(limited, "", "").ok());
}

TEST_F(S3StoreTest, AWebPageConfirmsNoChange) {
  const std::string page = Answer("200 OK", "<html>Back soon</html>");
  const std::string tagged_page = Answer("200 OK", "<html>Back soon</html>", "ETag: t\r\n");
  // A listing follows each doubtful answer to the PUT. Only the last shows the object with its seven bytes.
  ScriptedServer server(context_, {page, page,                                             //
                                   tagged_page, Listing("prefix/ab", 7),                   //
                                   Answer("200 OK"), Listing("prefix/a", 1),               //
                                   Answer("200 OK", "<Stored/>"), Listing("prefix/a", 7),  //
                                   page, Answer("204 No Content")});
  const auto store = Open(server.url());
  EXPECT_TRUE(store->Put(context_.WithTimeout(60s), "a", "THE END").ok());
  EXPECT_TRUE(store->Delete(context_.WithTimeout(60s), "a").ok());
  server.Stop();
  EXPECT_EQ(server.requests().size(), 10U);
}

TEST_F(S3StoreTest, AnUploadIsCompleteWhenTheServiceSaysSo) {
  constexpr size_t kPartBytes = 32 << 20;
  std::string large(2 * kPartBytes, 'x');
  large.replace(kPartBytes - 7, 7, "THE END").replace(2 * kPartBytes - 7, 7, "THE END").append("THE END");
  const std::string stored = Stored();
  const std::string result = "<CompleteMultipartUploadResult><ETag>t</ETag>";
  ScriptedServer server(context_,
                        {Answer("200 OK", "<UploadId>u</UploadId>"), stored, stored, stored, Answer("200 OK"),
                         Answer("200 OK", "<Error><Code>InternalError</Code></Error>"), Answer("200 OK", result),
                         Answer("200 OK", result + "</CompleteMultipartUploadResult>")});
  const Status status = Open(server.url())->Put(context_.WithTimeout(120s), "a", large);
  EXPECT_TRUE(status.ok()) << status.ToString();
  server.Stop();
  EXPECT_EQ(std::ranges::count(server.requests(), "POST /bucket/prefix/a?uploadId=u HTTP/1.1"), 4);
}

TEST_F(S3StoreTest, WhatDoesNotPassIsToldAtOnce) {
  const std::string denied = "<Error><Code>SignatureDoesNotMatch</Code><Message>no</Message></Error>";
  ScriptedServer server(
      context_, {Answer("403 Forbidden", denied), Answer("307 Elsewhere", "", "Location: http://127.0.0.1:1/\r\n"),
                 Answer("200 OK", "<html>Welcome</html>"), Answer("200 OK", "whole")});
  const auto store = Open(server.url());
  const Status first = store->Get(context_, "a").status();
  EXPECT_EQ(first.code(), Code::kPermissionDenied);
  EXPECT_EQ(first.message(), "reading \"a\" in " + store->name() + ": the secret key is not that of the access key");
  EXPECT_EQ(store->Get(context_, "a").status().code(), Code::kFailedPrecondition) << "nobody is asked elsewhere";
  EXPECT_EQ(store->List(context_, "", "").status().code(), Code::kFailedPrecondition);
  EXPECT_EQ(store->Get(context_, "a").value(), "whole");
  server.Stop();
  EXPECT_EQ(server.requests().size(), 4U);
  EXPECT_EQ(server.connection_count(), 1);
}

TEST_F(S3StoreTest, AUrlThatLibcurlRefusesIsAnError) {
  ScriptedServer server(context_, {});
  const auto store = Open(server.url());
  EXPECT_EQ(store->List(context_, std::string(size_t{9} << 20, 'a'), "").status().code(), Code::kInvalidArgument);
  server.Stop();
  EXPECT_EQ(server.connection_count(), 0);
}

TEST_F(S3StoreTest, AWaitEndsWithItsContext) {
  ScriptedServer server(context_, {});
  const auto store = Open(server.url());
  EXPECT_EQ(store->Get(context_.WithTimeout(50ms), "a").status().code(), Code::kDeadlineExceeded);
  const auto scope = context_.WithCancel();
  Status status;
  const auto task = runtime_->scheduler().Spawn(
      scope.context, {.name = "reader"}, [&](const Context& context) { status = store->Get(context, "a").status(); });
  EXPECT_TRUE(runtime_->scheduler().SleepFor(context_, 50ms).ok());
  scope.Cancel();
  task->Join();
  EXPECT_EQ(status.code(), Code::kCancelled);
}

TEST_F(S3StoreTest, AnEmptyPageIsNotTheLast) {
  const std::string page =
      "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>x/y</NextContinuationToken>";
  const std::string end = "</ListBucketResult>";
  const std::string other =
      "<Contents><Key>prefix/a/</Key><Size>0</Size></Contents>";  // a "folder" that a tool has made
  const std::string object = "<Contents><Key>prefix/a/b</Key><Size>3</Size></Contents>";
  ScriptedServer server(context_, {Answer("200 OK", page + other + end), Answer("200 OK", page + object + end)});
  const auto list = Open(server.url())->List(context_, "a/", "a/a");
  ASSERT_TRUE(list.ok()) << list.status().ToString();
  ASSERT_EQ(list->objects.size(), 1U);
  EXPECT_EQ(list->objects[0].name, "a/b");
  EXPECT_FALSE(list->is_last);
  server.Stop();
  const std::string query = "list-type=2&prefix=prefix%2Fa%2F&start-after=prefix%2Fa%2Fa HTTP/1.1";
  EXPECT_EQ(server.requests(),
            std::vector<std::string>({"GET /bucket/?" + query, "GET /bucket/?continuation-token=x%2Fy&" + query}));
}

TEST_F(S3StoreTest, CredentialsAreTheAddresssOrTheNodes) {
  const std::string url = "s3://bucket?endpoint=http://127.0.0.1:1";
  const Status missing = runtime_->OpenObjectStore({.url = url}).status();
  EXPECT_EQ(missing.code(), Code::kInvalidArgument);
  EXPECT_EQ(missing.message(), "there is no access key, or no secret key, for s3://bucket at http://127.0.0.1:1");
  EXPECT_FALSE(runtime_->OpenObjectStore({.url = url, .access_key = "key"}).ok());
  EXPECT_FALSE(runtime_->OpenObjectStore({.url = url, .access_key = "key\r\nx: y", .secret_key = "hush"}).ok());
  const auto own = ThreadsRuntime::Create({.s3_access_key = "key", .s3_secret_key = "hush"});
  EXPECT_TRUE(own->OpenObjectStore({.url = url}).ok());
  EXPECT_FALSE(own->OpenObjectStore({.url = url, .access_key = "other"}).ok())
      << "one's key fits no other one's secret";
}

// ---- A real server. ORRERY_TEST_S3: an address in an empty bucket; the usual variables have the credentials.

class S3ServerTest : public testing::Test {
 protected:
  void SetUp() override {
    const char* const url = std::getenv("ORRERY_TEST_S3");
    if (url == nullptr) GTEST_SKIP() << "tests/cluster/object_store.py runs these against a server that it starts";
    url_ = url;
  }
  static ThreadsRuntimeOptions Options() {
    return {.s3_access_key = std::getenv("AWS_ACCESS_KEY_ID"), .s3_secret_key = std::getenv("AWS_SECRET_ACCESS_KEY")};
  }
  std::string url_;
};

TEST_F(S3ServerTest, BehavesAsAllDo) {
  const auto runtime = ThreadsRuntime::Create(Options());
  const Context context(*runtime);
  const auto store = std::move(runtime->OpenObjectStore({.url = url_}).value());
  ExpectBehaviours(context, *store);
  std::vector<std::string> names;
  for (int i = 100; i < 145; ++i) {
    names.push_back("pages/" + std::to_string(i));
    EXPECT_TRUE(store->Put(context, names.back(), "x").ok());
  }
  const auto page = store->List(context, "pages/", "");
  ASSERT_TRUE(page.ok());
  EXPECT_FALSE(page->is_last) << "the server has small pages";
  EXPECT_EQ(AllNames(context, *store, "pages/"), names);
}

TEST_F(S3ServerTest, LargeObjectsGoInParts) {
  const auto runtime = ThreadsRuntime::Create(Options());
  const Context context(*runtime);
  const auto store = std::move(runtime->OpenObjectStore({.url = url_}).value());
  std::string large(70 << 20, 'x');
  for (size_t i = 0; i < large.size(); i += 4096) large.replace(i, 8, std::to_string(10'000'000 + i / 4096));
  const Status status = store->Put(context, "large", large);
  ASSERT_TRUE(status.ok()) << status.ToString();
  EXPECT_TRUE(store->Get(context, "large").value() == large);
  EXPECT_TRUE(store->Delete(context, "large").ok());
}

TEST_F(S3ServerTest, SaysWhatIsWrong) {
  const auto runtime = ThreadsRuntime::Create(Options());
  const Context context(*runtime);
  const auto told = [&](Runtime& by, const ObjectStoreAddress& address) {
    const Status status = (*by.OpenObjectStore(address))->Put(Context(by), "a", "b");
    return std::string(status.message().substr(status.message().rfind(": ") + 2));
  };
  EXPECT_EQ(told(*runtime, {.url = url_, .access_key = Options().s3_access_key, .secret_key = "wrong"}),
            "the secret key is not that of the access key");
  EXPECT_EQ(told(*runtime, {.url = "s3://nobody" + url_.substr(url_.find('?'))}), "there is no such bucket");

  const std::string clock = testing::TempDir() + "s3_store_test_clock_" + std::to_string(getpid());
  const int64_t hour_ns = 3'600'000'000'000;
  std::ofstream(clock).write(reinterpret_cast<const char*>(&hour_ns), sizeof hour_ns);
  ThreadsRuntimeOptions early = Options();
  early.wall_offset_file = clock;
  EXPECT_EQ(told(*ThreadsRuntime::Create(early), {.url = url_}),
            "the clocks of this node and of the service differ by too much");
  std::remove(clock.c_str());
}

}  // namespace
}  // namespace orrery::runtime
