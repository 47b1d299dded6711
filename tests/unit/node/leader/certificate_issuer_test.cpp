#include "core/node/leader/certificate_issuer.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

namespace {

// Returns the number of requested signatures.
size_t sign_all(LoneReplica& alone, CertificateIssuer& issuer) {
  size_t count = 0;
  for (const Effect& effect : std::exchange(alone.out.list, {})) {
    const auto* sign = std::get_if<SignCertificate>(&effect);
    if (sign == nullptr) continue;
    ++count;
    alone.in_step([&](Step& step) {
      issuer.certificate_signed(step, {sign->request, std::string("certificate")});
    });
  }
  return count;
}

}  // namespace

TEST_CASE(
    "issuer: a board that asks again is admitted once, and its latest request gets the reply") {
  LoneReplica alone;
  CertificateIssuer issuer(*alone.replica);
  wire::JoinRequest request;
  request.signing_request = "request";
  request.description.hostname = "joiner";
  request.description.platform = {"arm64", "linux", "v8"};
  request.remote_ip = "10.0.0.3";
  request.feature_level = kFeatureLevel;
  const auto ask = [&] {
    ++request.request;
    alone.in_step([&](Step& step) { issuer.join(step, kSelf, request); });
  };
  ask();  // without the secret
  auto replies = alone.take<wire::JoinReply>();
  REQUIRE(replies.size() == 1);
  CHECK_FALSE(replies[0].error.empty());

  request.secret = alone.replica->tables().cluster()->join_secrets.worker;
  ask();
  ask();  // while it is being signed
  CHECK(sign_all(alone, issuer) == 1);
  ask();  // while it waits for a batch
  state::Draft draft = alone.process(issuer);
  ask();  // while it is being written
  CHECK(sign_all(alone, issuer) == 0);
  alone.commit(draft);
  alone.complete();
  replies = alone.take<wire::JoinReply>();
  REQUIRE(replies.size() == 1);
  CHECK(replies[0].request == request.request);
  CHECK(replies[0].certificate == "certificate");
  CHECK(alone.replica->tables().rows<es::Node>().size() == 3);
}

TEST_CASE("issuer: a renewed certificate is kept until its batch is written") {
  LoneReplica alone;
  CertificateIssuer issuer(*alone.replica);
  alone.in_step([&](Step& step) { issuer.renew(step, kWorker, {}); });
  CHECK(sign_all(alone, issuer) == 1);
  for (const bool written : {false, true}) {
    REQUIRE(issuer.has_work());
    alone.process(issuer);
    alone.complete(written ? Status() : Status(invalid("refused")));
    CHECK(alone.take<wire::CertificateReply>().size() == (written ? 1 : 0));
  }
  CHECK_FALSE(issuer.has_work());
}

}  // namespace es::node::lone
