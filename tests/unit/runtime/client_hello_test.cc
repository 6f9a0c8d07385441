// What a TLS client offers is read from its first message, whatever that is.
#include "orrery/runtime/client_hello.h"

#include <gtest/gtest.h>

#include <string>

#include "runtime/threads/tls/openssl.h"

namespace orrery::runtime {
namespace {

// As OpenSSL begins.
std::string Hello(const std::string& protocols) {
  const SslContextPointer context(SSL_CTX_new(TLS_client_method()));
  const SslPointer client(SSL_new(context.get()));
  SSL_set_alpn_protos(client.get(), reinterpret_cast<const unsigned char*>(protocols.data()),
                      unsigned(protocols.size()));
  BIO* const out = BIO_new(BIO_s_mem());
  SSL_set_bio(client.get(), BIO_new(BIO_s_mem()), out);
  SSL_set_connect_state(client.get());
  (void)SSL_do_handshake(client.get());
  return TextOf(out);
}

TEST(ClientHelloTest, TellsWhatIsOffered) {
  const std::string hello = Hello("\x02h2\x08http/1.1");
  EXPECT_EQ(HelloBytes(hello), hello.size());
  EXPECT_TRUE(OffersProtocol(hello, "h2"));
  EXPECT_TRUE(OffersProtocol(hello, "http/1.1"));
  EXPECT_FALSE(OffersProtocol(hello, "http"));
  EXPECT_FALSE(OffersProtocol(Hello("\x06orrery"), "h2"));
  EXPECT_FALSE(OffersProtocol(Hello(""), "h2"));
}

TEST(ClientHelloTest, TakesAnyBytes) {
  const std::string hello = Hello("\x02h2");
  size_t offered = 0;
  for (size_t size = 0; size < hello.size(); ++size) offered += OffersProtocol(hello.substr(0, size), "h2");
  EXPECT_LT(offered, hello.size() - 20) << "it is offered before it is named";
  for (size_t at = 0; at < hello.size(); ++at) {
    for (const char byte : {'\0', '\x7f', '\xff'}) {
      std::string broken = hello;
      broken[at] = byte;
      (void)OffersProtocol(broken, "h2");
    }
  }
  EXPECT_EQ(HelloBytes("PRI * HTTP/2.0"), 0u);
  EXPECT_EQ(HelloBytes("\x16"), 0u);
}

}  // namespace
}  // namespace orrery::runtime
