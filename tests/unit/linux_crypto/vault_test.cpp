// Vault: which key opens a node's disk.

#include "platform/linux/crypto/vault.h"

#include <doctest.h>

#include "tests/unit/linux_layers/temp_dir.h"

namespace es::crypto {

TEST_CASE("a vault that starts locked never uses a key that was on the disk in clear") {
  const layers::TempDir dir;
  const std::string unlock_key(32, 'k');
  Vault vault(dir.path());
  const Aead clear = vault.data_key(true).value();
  REQUIRE(vault.start_locked(unlock_key).ok());
  CHECK(vault.has_lock(unlock_key));
  const std::string sealed = vault.data_key(false).value().seal("secret", "");
  CHECK_FALSE(clear.open(sealed, "").ok());

  Vault next(dir.path());
  CHECK(next.is_locked());
  CHECK_FALSE(next.data_key(true).ok());
  CHECK_FALSE(next.unlock(std::string(32, 'x')).ok());
  REQUIRE(next.unlock(unlock_key).ok());
  CHECK(next.data_key(false).value().open(sealed, "").value() == "secret");

  // A node that leaves needs no unlock key for its next cluster.
  REQUIRE(next.erase().ok());
  CHECK_FALSE(Vault(dir.path()).is_locked());
}

}  // namespace es::crypto
