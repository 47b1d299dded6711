// ssh:// URLs and contexts. tests/e2e/operate/test_laptop.py uses them with the real ssh.

#include <sys/stat.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "doctest/doctest.h"
#include "services/client/cli/cli.h"
#include "services/client/engine/endpoint.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli::remote_test {
namespace {

TEST_CASE("ssh URLs") {
  struct Case {
    const char *text, *user, *host, *port, *socket;
  };
  for (const Case& c : {
           Case{"ssh://pi-1", "", "pi-1", "", ""},
           Case{"ssh://pi@pi-1.local:2222", "pi", "pi-1.local", "2222", ""},
           Case{"ssh://a.b@corp@10.0.0.1", "a.b@corp", "10.0.0.1", "", ""},
           Case{"ssh://[fe80::1%eth0]", "", "fe80::1%eth0", "", ""},
           Case{"ssh://root@[::1]:22/run/es/docker.sock", "root", "::1", "22",
                "/run/es/docker.sock"},
       }) {
    CAPTURE(c.text);
    const auto url = SshUrl::parse(c.text);
    REQUIRE(url.ok());
    CHECK(url->user == c.user);
    CHECK(url->host == c.host);
    CHECK(url->port == c.port);
    CHECK(url->socket == c.socket);
    CHECK(url->to_string() == c.text);
  }
  CHECK(parse_endpoint("ssh://pi-1/").value() == "ssh://pi-1");
}

TEST_CASE("no part of a URL can become an option or a command") {
  const std::pair<const char*, const char*> cases[] = {
      {"ssh://", "the host"},           {"ssh://-oProxyCommand=x", "the host"},
      {"ssh://pi@-F", "the host"},      {"ssh://[-o:]", "the host"},
      {"ssh://a b", "the host"},        {"ssh://`id`", "the host"},
      {"ssh://a;b", "the host"},        {"ssh://a\nb", "the host"},
      {"ssh://a?b=c", "the host"},      {"ssh://::1", "the host"},
      {"ssh://[pi]", "the host"},       {"ssh://-l@pi", "the user"},
      {"ssh://$(id)@pi", "the user"},   {"ssh://@pi", "the user"},
      {"ssh://a:b@pi", "must not"},     {"ssh://pi:", "the port"},
      {"ssh://pi:0", "the port"},       {"ssh://pi:65536", "the port"},
      {"ssh://pi:-1", "the port"},      {"ssh://pi/a b", "the path"},
      {"ssh://pi/a;reboot", "the path"}};
  for (const auto& one : cases) {
    CAPTURE(one.first);
    const auto endpoint = parse_endpoint(one.first);
    REQUIRE_FALSE(endpoint.ok());
    CHECK(endpoint.error().message.starts_with(one.second));
    CHECK(connect_endpoint(one.first).error().code == Errc::kInvalid);
  }
}

// A user whose $PATH has only what a test puts there.
class User {
 public:
  User() {
    ES_ASSERT(mkdtemp(directory_.data()) != nullptr);
    for (const char* name : {"PATH", "XDG_CONFIG_HOME", "XDG_RUNTIME_DIR"}) {
      const char* const value = std::getenv(name);
      saved_.emplace_back(name, value == nullptr ? "" : value);
      setenv(name, directory_.c_str(), 1);
    }
  }
  ~User() {
    for (const auto& [name, value] : saved_) setenv(name, value.c_str(), 1);
    ES_ASSERT(std::system(("rm -r " + directory_).c_str()) == 0);
  }

  const std::string& directory() const { return directory_; }

  void write(const std::string& name, const std::string& text) const {
    std::ofstream(directory_ + "/" + name) << text;
    chmod((directory_ + "/" + name).c_str(), 0700);
  }

  // Returns the exit code, the output, and the first line of the errors.
  static std::string run(const std::string& line) {
    std::vector<std::string> words;
    std::istringstream split(line);
    for (std::string word; split >> word;) words.push_back(word);
    Recorder recorder;
    const int code = dispatch(words, "", recorder.console);
    return std::to_string(code) + " " + recorder.out +
           recorder.err.substr(0, recorder.err.find('\n'));
  }

 private:
  std::string directory_ = "/tmp/es-remote-XXXXXX";
  std::vector<std::pair<const char*, std::string>> saved_;
};

TEST_CASE("a failure of ssh is one line with its cause") {
  const User user;
  CHECK(User::run("-H ssh://pi@a node ls") ==
        "1 edgeswarm: cannot find ssh in $PATH; install the package openssh-client");
  const std::pair<const char*, const char*> cases[] = {
      {"echo Banner >&2; echo 'Host key verification failed.' >&2; exit 255",
       "cannot log in to ssh://pi@a: Host key verification failed"},
      {"echo 'Host key for [a]:2 has changed and you have requested strict checking.' >&2; exit "
       "255",
       "cannot log in to ssh://pi@a: its host key has changed; if you have written its card anew, "
       "run `ssh-keygen -R '[a]:2'`; otherwise, another machine answers at its address"},
      {"echo 'Connection reset by a port 22' >&2; exit 255",
       "cannot log in to ssh://pi@a: Connection reset by a port 22; after failed logins, sshd may "
       "refuse all for a while: try again in a minute"},
      {"kill -9 $$", "lost the connection to ssh://pi@a"},
      {"exit 127", "edgeswarm is not installed at ssh://pi@a; `edgeswarm node add` does that"},
      {"echo 'edgeswarm: unknown command \"system dial-stdio\"' >&2; exit 2",
       "edgeswarm at ssh://pi@a is too old to be used over ssh; upgrade it"},
      {"exit 3", "ssh://pi@a: the command ended with status 3"},
      {"echo hello", "no daemon answers at ssh://pi@a"},
      {"exec /usr/bin/yes", "no daemon answers at ssh://pi@a"}};
  for (const auto& [script, message] : cases) {
    user.write("ssh", "#!/bin/sh\n" + std::string(script) + "\n");
    CHECK(User::run("-H ssh://pi@a node ls") == "1 edgeswarm: " + std::string(message));
  }
}

TEST_CASE("the control socket is only in a directory that others cannot enter") {
  const User user;
  user.write("ssh", "#!/bin/sh\necho \"$2\" >&2; exit 1\n");
  const std::string own = user.directory() + "/edgeswarm-ssh-" + std::to_string(geteuid());
  CHECK(User::run("-H ssh://a node ls") == "1 edgeswarm: ssh://a: " + own + "/%C");
  chmod(own.c_str(), 0777);
  CHECK(User::run("-H ssh://a node ls").find(own) == std::string::npos);
}

TEST_CASE("the commands for contexts") {
  const User user;
  const std::pair<const char*, const char*> steps[] = {
      {"context ls -q", "0 default\n"},
      {"context create home ssh://pi@a ssh://pi@b ssh://pi@a", "0 home\n"},
      {"context create home ssh://c",
       "1 edgeswarm: the context home exists; `edgeswarm context update` changes it"},
      {"context create default ssh://c",
       "2 edgeswarm context create: \"default\": the context default is the daemon of this "
       "machine, and cannot be changed"},
      {"context create lab pi@c",
       "2 edgeswarm context create: \"pi@c\": must be unix://PATH or ssh://[USER@]HOST[:PORT]"},
      {"context use lab", "1 edgeswarm: no such context: lab; `edgeswarm context ls` lists them"},
      {"context use home", "0 home\n"},
      {"context ls",
       "0 NAME      ENDPOINTS\ndefault   unix:///run/edgeswarm/docker.sock\n"
       "home *    ssh://pi@a ssh://pi@b\n"},
      {"node ls",
       "1 edgeswarm: no board of the context home answers: cannot find ssh in $PATH; install the "
       "package openssh-client"},
      {"-c lab node ls", "1 edgeswarm: no such context: lab; `edgeswarm context ls` lists them"},
      {"context update home ssh://c", "0 home\n"},
      {"context ls --format {{.Endpoints}}", "0 unix:///run/edgeswarm/docker.sock\nssh://c\n"},
      {"context rm home", "0 home\nThe current context is now default."},
      {"context ls -q", "0 default\n"}};
  for (const auto& [line, expected] : steps) CHECK(User::run(line) == expected);

  for (const char* text :
       {"", "[]", R"({"Current":"gone"})",
        R"({"Current":"a","Contexts":[{"Name":"a","Endpoints":[]}]})",
        R"({"Current":"a","Contexts":[{"Name":"a","Endpoints":["ssh://-F"]}]})"}) {
    user.write("edgeswarm/contexts.json", text);
    CHECK(User::run("node ls").ends_with("contexts.json is damaged; repair or remove it"));
  }
}

TEST_CASE("a command that changes one board does not choose among several") {
  const User user;
  User::run("context create home ssh://pi@a ssh://pi@b");
  for (const std::string line :
       {"init", "join x", "leave", "shutdown", "unlock", "bundle apply x", "volume create",
        "volume prune", "pull x", "tag x y", "image prune", "rmi x"}) {
    CAPTURE(line);
    CHECK(User::run("--context home " + line)
              .ends_with("` acts on one board, but the context home has 2; select one, for example "
                         "with -H ssh://pi@a"));
  }
}

}  // namespace
}  // namespace es::client::cli::remote_test
