// URLs, redirects, proxies and challenges.

#include <doctest.h>

#include "services/shared/registry/challenge.h"
#include "services/shared/registry/url.h"

namespace es::registry {

namespace {

TEST_CASE("a redirect is relative to its request, and cannot add a line to the next one") {
  const Url from = Url::parse("https://Hub.example:5000/v2/app/blobs/1?a=/b").value();
  for (const auto& [location, wanted] : {std::pair("/x?y#z", "https://hub.example:5000/x?y"),
                                         {"2", "https://hub.example:5000/v2/app/blobs/2"},
                                         {"//cdn.example/x", "https://cdn.example/x"},
                                         {"http://[fd00::1]:81", "http://[fd00::1]:81/"},
                                         {"https://a:b@cdn.example:443/", "https://cdn.example/"},
                                         {"/x\r\nHost: other", ""},
                                         {"file:///etc/passwd", ""},
                                         {"https://cdn.example:65536/", ""},
                                         {"https:///x", ""}}) {
    const auto to = from.resolve(location);
    CHECK((to.ok() ? to->origin() + to->target : "") == wanted);
  }
}

TEST_CASE("NO_PROXY takes hosts, domains, ports and ranges") {
  const Proxies proxies{"plain:3128", "http://secure:3128", "lan.example, 10.0.0.0/8,one:5000"};
  for (const auto& [url, wanted] : {std::pair("http://far.example", "plain"),
                                    {"https://far.example", "secure"},
                                    {"https://lan.example", ""},
                                    {"https://a.lan.example", ""},
                                    {"https://wlan.example", "secure"},
                                    {"https://10.1.2.3", ""},
                                    {"https://one:5000", ""},
                                    {"https://one:5001", "secure"},
                                    {"http://localhost:5000", ""}}) {
    CHECK(proxies.proxy_for(Url::parse(url).value()).value().value_or(Url()).host == wanted);
  }
}

TEST_CASE("the values of a challenge may contain commas and quotes") {
  const Challenge challenge =
      Challenge::parse(R"(Bearer Realm="https://a/t", scope="r:a:pull,push",n=1,e="\"")");
  CHECK(challenge.scheme == "bearer");
  CHECK(challenge.parameters ==
        decltype(challenge.parameters){
            {"realm", "https://a/t"}, {"scope", "r:a:pull,push"}, {"n", "1"}, {"e", "\""}});
}

}  // namespace

}  // namespace es::registry
