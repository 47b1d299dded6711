#pragma once
// The public key with which this program checks the releases that it downloads.

namespace es::version {

// "ssh-ed25519 BASE64" from toolchains/release/key.pub, or empty if the sources have no such file.
// Tests write their own key into a copy of the program, so the optimizer must not know the text.
extern const char* const volatile kReleaseKey;

}  // namespace es::version
