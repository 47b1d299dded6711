#include "core/base/text.h"
#include "doctest.h"
#include "platform/linux/volumes/nfs_mount.h"
#include "platform/linux/volumes/nfs_server.h"

namespace es::volumes {

TEST_CASE("the version of NFS is negotiated, unless the volume names one") {
  struct Case {
    std::string type;
    std::string options;
    bool has_rpcbind;
    std::string attempts;
  };
  const Case cases[] = {{"nfs", "addr=nas", false, "vers=4.2 vers=4.1 vers=4.0 vers=3,nolock"},
                        {"nfs4", "addr=nas", false, "vers=4.2 vers=4.1 vers=4.0"},
                        {"nfs", "nfsvers=4", false, "vers=4.2 vers=4.1 vers=4.0"},
                        {"nfs", "vers=4,minorversion=1", false, "vers=4.1"},
                        {"nfs", "v4.0", false, "vers=4.0"},
                        {"nfs", "vers=3", false, "vers=3,nolock"},
                        {"nfs", "vers=3,lock", false, "vers=3"},
                        {"nfs", "vers=3", true, "vers=3"}};
  for (const Case& one : cases) {
    CAPTURE(one.options);
    const Volume volume{"data", {}, {{"type", one.type}, {"o", one.options}}};
    CHECK(joined_with(nfs_version_options(volume, one.has_rpcbind), " ") == one.attempts);
  }
}

TEST_CASE("the table of mounts names the server of an NFS mount") {
  const std::pair<os::MountEntry, std::string> cases[] = {
      {{0, "/a", "nfs4", "nas:/", "proto=tcp,clientaddr=10.0.0.1,addr=10.0.0.2"},
       "nas 10.0.0.2:2049"},
      {{0, "/a", "nfs", ":/x", "port=99,mountproto=udp,addr=10.0.0.2"}, "10.0.0.2 10.0.0.2:99"},
      {{0, "/a", "nfs4", "[fd00::2]:/", "proto=tcp6,port=0,addr=fd00::2"},
       "fd00::2 [fd00::2]:2049"},
      {{0, "/a", "nfs", "nas:/", "proto=udp,addr=10.0.0.2"}, ""},
      {{0, "/a", "cifs", "//nas/x", "addr=10.0.0.2"}, ""}};
  for (const auto& one : cases) {
    const auto server = nfs_server_of(one.first);
    CHECK((server ? server->host + " " + server->address.to_string() : "") == one.second);
  }
}

}  // namespace es::volumes
