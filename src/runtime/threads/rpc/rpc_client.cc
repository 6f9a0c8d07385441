#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "orrery/runtime/rpc.h"

namespace orrery::runtime {
namespace {

constexpr std::string_view kNodeMark = "orrery:node";  // certificates.h

// As between nodes: whoever has a node's certificate is one, whatever its address is called.
class IsNode final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  bool Verify(grpc::experimental::TlsCustomVerificationCheckRequest* request, std::function<void(grpc::Status)>,
              grpc::Status* result) override {
    const auto names = request->uri_names();
    const bool is_node = std::ranges::any_of(
        names, [](const grpc::string_ref& name) { return std::string_view(name.data(), name.size()) == kNodeMark; });
    *result = is_node ? grpc::Status::OK : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, "no node answers there");
    return true;
  }
  void Cancel(grpc::experimental::TlsCustomVerificationCheckRequest*) override {}
};

std::shared_ptr<grpc::ChannelCredentials> MakeCredentials(const RpcClientOptions& options) {
  if (options.authority.empty()) return grpc::InsecureChannelCredentials();
  using Provider = grpc::experimental::StaticDataCertificateProvider;
  grpc::experimental::TlsChannelCredentialsOptions tls;
  if (options.certificate.empty()) {
    tls.set_certificate_provider(std::make_shared<Provider>(options.authority));
  } else {
    const std::vector<grpc::experimental::IdentityKeyCertPair> own = {{options.key, options.certificate}};
    tls.set_certificate_provider(std::make_shared<Provider>(options.authority, own));
    tls.watch_identity_key_cert_pairs();
  }
  tls.watch_root_certs();
  tls.set_check_call_host(false);
  tls.set_certificate_verifier(grpc::experimental::ExternalCertificateVerifier::Create<IsNode>());
  return grpc::experimental::TlsCredentials(tls);
}

Code CodeOf(grpc::StatusCode code) {
  if (code == grpc::StatusCode::UNAUTHENTICATED) return Code::kPermissionDenied;
  for (int i = 0; i <= int(Code::kAmbiguous); ++i) {
    if (RpcCodeOf(Status(Code(i), "")) == int(code)) return Code(i);
  }
  return Code::kInternal;
}

class Client final : public RpcClient {
 public:
  Client(RpcClientOptions options, Duration timeout)
      : options_(std::move(options)),
        timeout_(timeout),
        stub_(grpc::CreateCustomChannel(options_.address, MakeCredentials(options_), Arguments())) {}

  RpcEnd Call(std::string_view method, std::string_view request, const Take& take) override {
    grpc::ClientContext context;
    for (const auto& [name, value] : options_.headers) {
      // gRPC would abort the process.
      if (std::ranges::any_of(value, [](char c) { return c < ' ' || c > '~'; }))
        return {.status = UnsupportedError("a character other than printable ASCII in the gRPC header " + name)};
      context.AddMetadata(name, value);
    }
    if (timeout_ > Duration::zero()) context.set_deadline(std::chrono::system_clock::now() + timeout_);
    const auto call = stub_.PrepareCall(&context, std::string(method), &queue_);
    call->StartCall(this);
    bool goes_on = Next();
    const grpc::Slice slice(request.data(), request.size());
    if (goes_on) {
      // A server that has answered already takes no more. Its status comes behind the answers, once they are read.
      call->WriteLast(grpc::ByteBuffer(&slice, 1), grpc::WriteOptions(), this);
      Next();
    }
    Status taken;
    while (goes_on) {
      grpc::ByteBuffer answer;
      call->Read(&answer, this);
      goes_on = Next();
      grpc::Slice bytes;
      if (!goes_on || !answer.DumpToSingleSlice(&bytes).ok()) break;
      taken = take({reinterpret_cast<const char*>(bytes.begin()), bytes.size()});
      if (taken.ok()) continue;
      context.TryCancel();
      break;
    }
    grpc::Status status;
    call->Finish(&status, this);
    Next();
    if (!taken.ok()) return {.status = taken};
    return {.status = status.ok() ? OkStatus() : Status(CodeOf(status.error_code()), status.error_message()),
            .details = status.error_details()};
  }

 private:
  static grpc::ChannelArguments Arguments() {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    arguments.SetMaxReceiveMessageSize(-1);  // a row may be as long as the server allows
    return arguments;
  }
  // Whether the step under way has succeeded.
  bool Next() {
    void* tag = nullptr;
    bool ok = false;
    return queue_.Next(&tag, &ok) && ok;
  }

  const RpcClientOptions options_;
  const Duration timeout_;
  grpc::CompletionQueue queue_;
  grpc::GenericStub stub_;
};

}  // namespace

std::unique_ptr<RpcClient> NewRpcClient(RpcClientOptions options, Duration timeout) {
  return std::make_unique<Client>(std::move(options), timeout);
}

}  // namespace orrery::runtime
