// The examples that "Authenticating Requests (AWS Signature Version 4)" of the Amazon S3 API reference works out.
#include "runtime/threads/objects/s3_signer.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/threads/objects/s3_answers.h"
#include "runtime/threads/objects/xml_document.h"

namespace orrery::runtime {
namespace {

constexpr int64_t kExampleSeconds = 1369353600;  // 2013-05-24T00:00:00Z

std::string SignatureOf(S3Request request) {
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  SignRequest(request, {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""}, "us-east-1",
              kExampleSeconds);
  const std::string& header = request.headers["authorization"];
  return header.substr(header.rfind('=') + 1);
}

TEST(S3Signer, PublishedExamples) {
  EXPECT_EQ(SignatureOf({.method = "GET", .path = "/test.txt", .headers = {{"range", "bytes=0-9"}}}),
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_EQ(SignatureOf(
                {.method = "PUT",
                 .path = "/test$file.text",
                 .headers = {{"date", "Fri, 24 May 2013 00:00:00 GMT"}, {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
                 .body = "Welcome to Amazon S3."}),
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
  EXPECT_EQ(SignatureOf({.method = "GET", .query = {{"lifecycle", ""}}}),
            "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543");
  EXPECT_EQ(SignatureOf({.method = "GET", .query = {{"prefix", "J"}, {"max-keys", "2"}}}),
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

TEST(S3Signer, SignsAnewAndWithTheSessionsToken) {
  S3Request request{.method = "GET", .headers = {{"host", "h"}}};
  SignRequest(request, {"key", "secret", "token"}, "eu", kExampleSeconds);
  const std::string first = request.headers["authorization"];
  EXPECT_EQ(first.substr(0, first.rfind('=')),
            "AWS4-HMAC-SHA256 Credential=key/20130524/eu/s3/aws4_request, "
            "SignedHeaders=host;x-amz-content-sha256;x-amz-date;x-amz-security-token, Signature");
  SignRequest(request, {"key", "secret", "token"}, "eu", kExampleSeconds);
  EXPECT_EQ(request.headers["authorization"], first);
  EXPECT_EQ(TargetOf({.path = "/a b/é+~", .query = {{"prefix", "x/y z"}, {"uploads", ""}}}),
            "/a%20b/%C3%A9%2B~?prefix=x%2Fy%20z&uploads=");
}

TEST(S3Answers, Listings) {
  const auto listing = ParseListing(
      "<?xml version='1.0'?><ListBucketResult "
      "xmlns=\"x\"><Prefix/><KeyCount>2</KeyCount><IsTruncated>true</IsTruncated>"
      "<Contents><Key>a&amp;&#60;&#xe9;&x;</Key><Size>7</Size><Owner><ID>1</ID></Owner></Contents>"
      "<Contents><Key></Key><Size>0</Size></Contents><NextContinuationToken>t</NextContinuationToken></"
      "ListBucketResult>");
  ASSERT_TRUE(listing.ok());
  ASSERT_EQ(listing->objects.size(), 2U);
  EXPECT_EQ(listing->objects[0].key, "a&<é&x;");
  EXPECT_EQ(listing->objects[0].bytes, 7U);
  EXPECT_EQ(listing->continuation, "t");
  EXPECT_EQ(ParseListing("<html><body>Welcome</body></html>").status().code(), Code::kFailedPrecondition);
  for (const char* damaged : {"<Contents><Key>a</Key></Contents>", "<Contents><Size>1</Size></Contents>",
                              "<Contents><Key>a</Key><Size>1x</Size></Contents>", "<IsTruncated>true</IsTruncated>"}) {
    const std::string xml = "<ListBucketResult>" + std::string(damaged) + "</ListBucketResult>";
    EXPECT_EQ(ParseListing(xml).status().code(), Code::kDataLoss) << xml;
    // Cut off anywhere, it is still no reason to fall over.
    for (size_t size = 0; size < xml.size(); ++size) EXPECT_FALSE(ParseListing(xml.substr(0, size)).ok());
  }
}

TEST(S3Answers, ErrorsSayWhatIsWrong) {
  const auto status = [](int64_t http, const std::string& code) {
    return StatusOf(
        ParseError(http, code.empty() ? "" : "<Error><Code>" + code + "</Code><Message>m</Message></Error>"));
  };
  EXPECT_EQ(status(404, "NoSuchKey").code(), Code::kNotFound);
  EXPECT_EQ(status(404, "").code(), Code::kNotFound);
  EXPECT_EQ(status(404, "NoSuchBucket").code(), Code::kFailedPrecondition);
  EXPECT_EQ(status(403, "SignatureDoesNotMatch").message(), "the secret key is not that of the access key");
  EXPECT_EQ(status(403, "").code(), Code::kPermissionDenied);
  EXPECT_EQ(status(503, "SlowDown").code(), Code::kUnavailable);
  EXPECT_EQ(status(429, "").code(), Code::kUnavailable);
  EXPECT_EQ(status(400, "RequestTimeout").code(), Code::kUnavailable);
  EXPECT_EQ(status(501, "NotImplemented").message(), "the service returned 501 NotImplemented: m");
  EXPECT_EQ(status(501, "NotImplemented").code(), Code::kFailedPrecondition);
}

std::string ListingWithKey(const std::string& key) {
  return "<ListBucketResult><Contents><Key>" + key + "</Key><Size>1</Size></Contents></ListBucketResult>";
}

TEST(S3Answers, KeysMayContainWhatXmlForbids) {
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"a&#x1;&#27;&#13;b", "a\x01\x1B\rb"},
      {"a\x01z", "a\x01z"},
      {"caf\xE9 café &#x1F600;", "caf\xE9 café \U0001F600"},
      {"&#xFFFF;&#xd800;", "\xEF\xBF\xBF\xED\xA0\x80"},
      {"R&D &; &#; &#x; &#0; &#x110000; &", "R&D &; &#; &#x; &#0; &#x110000; &"},
      {"%41 &#37;41 &amp;#1; 100%", "%41 %41 &#1; 100%"},
      {"&lt;&gt;&quot;&apos;", "<>\"'"},
      {"<![CDATA[<é&>]]>", "<é&>"}};
  for (const auto& [sent, key] : cases) {
    const auto listing = ParseListing(ListingWithKey(sent));
    ASSERT_TRUE(listing.ok()) << sent << ": " << listing.status().ToString();
    EXPECT_EQ(listing->objects.at(0).key, key);
  }
}

TEST(S3Answers, AMalformedListingIsNotTakenForAShortOne) {
  EXPECT_EQ(ParseListing(ListingWithKey("a<b")).status().code(), Code::kDataLoss);
  EXPECT_EQ(ParseListing(ListingWithKey("a<b>")).status().message(),
            "the service's listing is not valid XML: mismatched tag");
  const std::string whole = ListingWithKey("a&amp;é");
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(ParseListing(whole.substr(0, size)).status().code(), Code::kFailedPrecondition) << size;
}

TEST(S3Answers, ASlowUploadIsConfirmedAfterWhiteSpace) {
  const std::string declaration = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>";
  const std::string result =
      "<CompleteMultipartUploadResult><ETag>&quot;t&quot;</ETag></CompleteMultipartUploadResult>";
  for (const std::string& start : {" \r\n " + declaration, declaration + "\n   ", declaration + "  " + declaration,
                                   "\xEF\xBB\xBF" + declaration}) {
    EXPECT_TRUE(ConfirmsUpload(start + result)) << start;
    EXPECT_FALSE(ConfirmsUpload(start + result.substr(0, result.size() - 1))) << start;
    EXPECT_FALSE(ConfirmsUpload(start)) << start;
    EXPECT_EQ(ParseError(200, start + "<Error><Code>InternalError</Code></Error>").code, "InternalError") << start;
  }
  EXPECT_TRUE(ConfirmsUpload(result + std::string("\n\0", 2)));
}

TEST(S3Answers, ErrorsOfProxiesAreJudgedByTheirStatus) {
  for (const char* body : {"", "upstream connect error", "{\"message\": \"Bad Gateway\"}",
                           "<html><body><h1>502 Bad Gateway</h1><hr>nginx</body></html>",
                           "<!DOCTYPE html>\n<html><body>Error&nbsp;502</body></html>"}) {
    EXPECT_FALSE(IsErrorDocument(body)) << body;
    EXPECT_EQ(StatusOf(ParseError(502, body)).code(), Code::kUnavailable) << body;
    EXPECT_EQ(StatusOf(ParseError(403, body)).message(), "the service returned 403") << body;
  }
}

TEST(S3Answers, AnErrorCodeSurvivesMalformedTextButNotTruncation) {
  EXPECT_EQ(ParseError(404, "<Error><Code>NoSuchBucket</Code><Resource>a<b</Resource></Error>").code, "NoSuchBucket");
  EXPECT_EQ(ParseError(200, "<Error><Code>Odd</Code><Mess").code, "");
  const S3Error nested =
      ParseError(400, "<ErrorResponse>\n <Error><Code>Throttling</Code><Message>m</Message></Error>\n</ErrorResponse>");
  EXPECT_EQ(nested.code, "Throttling");
  EXPECT_EQ(nested.message, "m");
}

TEST(XmlDocument, FindsTextAtAnyDepth) {
  const XmlDocument document = ParseXml(
      "<Response xmlns=\"x\">\n <!-- <Token>old</Token> -->\n <Credentials><Token>a/b+c=</Token><Empty/></Credentials>"
      "<Token>later</Token></Response>");
  EXPECT_EQ(document.error, "");
  EXPECT_EQ(FindText(document.top, "Token"), "a/b+c=");
  EXPECT_EQ(FindText(document.top, "Empty"), "");
  EXPECT_EQ(FindText(document.top, "Credentials"), std::nullopt);
  EXPECT_EQ(FindText(document.top, "Missing"), std::nullopt);
  EXPECT_EQ(FindText(ParseXml("<Token>a/b").top, "Token"), std::nullopt);
}

TEST(XmlDocument, RejectsDocumentTypeDeclarations) {
  for (const std::string declaration :
       {"<!DOCTYPE a>", "<!DOCTYPE a [<!ENTITY e \"text\">]>", "<!DOCTYPE a SYSTEM \"a.dtd\">"}) {
    const XmlDocument document = ParseXml(declaration + "<a>&e;</a>");
    EXPECT_EQ(document.error, "document type declarations are not allowed") << declaration;
    EXPECT_TRUE(document.top.children.empty()) << declaration;
  }
}

TEST(XmlDocument, LimitsDepthAndSize) {
  const auto repeat = [](std::string_view text, size_t count) {
    std::string out;
    for (size_t i = 0; i < count; ++i) out += text;
    return out;
  };
  EXPECT_EQ(FindText(ParseXml(repeat("<a>", 31) + "<b/>" + repeat("</a>", 31)).top, "b"), "");
  const XmlDocument deep = ParseXml(repeat("<a>", 32) + "<b/>" + repeat("</a>", 32));
  EXPECT_EQ(deep.error, "elements are nested too deeply");
  EXPECT_EQ(FindText(deep.top, "b"), std::nullopt);
  const XmlDocument wide = ParseXml("<a>" + repeat("<b/>", 500'000) + "</a>");
  EXPECT_EQ(wide.error, "too many elements");
  EXPECT_FALSE(wide.top.children.at(0).is_closed);
  EXPECT_FALSE(FindText(ParseXml("<a>" + std::string(16 << 20, 'x') + "</a>").top, "a").has_value());
}

TEST(S3Signer, TellsTheBodysMd5) {
  EXPECT_EQ(ContentMd5(""), "1B2M2Y8AsgTpgAmY7PhCfg==");
  EXPECT_EQ(ContentMd5("abc"), "kAFQmDzST7DWlj99KOF/cg==");
}

}  // namespace
}  // namespace orrery::runtime
