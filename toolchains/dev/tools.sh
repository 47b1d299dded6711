# usage: ./dev tools docker|e2e|qemu|engines|guide|lint|zig
#
# Fetch programs that only tests need. `./dev test` does this by itself.
#   docker   the newest client of Docker that can be had, and the oldest that edgeswarm supports; to get a newer one, remove
#            docker-newest from the cache
#   e2e      a registry, Ansible, Chromium, Prometheus, valgrind, the programs of config/examples, and others that
#            share a board with edgeswarm, such as NetworkManager, ufw and dockerd
#   qemu     the emulator, and the Debian system of its guests for arm64
#   lint     clangd, actionlint, pkg-config and PyYAML
#   engines  Docker and Podman, in which ./dev itself is tested
#   guide    MkDocs, and GitHub's renderer of Markdown
#   zig      the compiler of the client
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"
source toolchains/dev/compilers.bash
source toolchains/dev/packages.bash

# The tests that use the first four need root, and are skipped without it.
case $#:${1:-}:$(id -u) in
  *:-h:* | *:--help:*) help_and_exit "${BASH_SOURCE[0]}" ;;
  1:docker:0) fetch_docker_clients ;;
  1:e2e:0) fetch_e2e_tools ;;
  1:qemu:0)
    ./dev setup qemu-system-arm "${system_tools[@]}"
    board_system arm64
    fetch_chrony || warn "cannot fetch chrony"
    ;;
  1:engines:0) fetch_engines || die "cannot fetch Docker and Podman; check the network, and run apt-get update" ;;
  1:docker:* | 1:e2e:* | 1:qemu:* | 1:engines:*) ;;
  1:zig:*)
    download_zig ||
      die "cannot fetch zig from conda-forge or PyPI; check the network, or unpack zig 0.15 so that it is $EDGESWARM_CACHE/zig/bin/zig"
    ;;
  1:guide:*)
    ./dev setup cmark-gfm
    fetch_mkdocs || warn "cannot fetch MkDocs"
    ;;
  1:lint:*)
    ./dev setup clangd-22 pkgconf python3-yaml
    fetch_from_conda actionlint actionlint "$EDGESWARM_CACHE/bin" || warn "cannot fetch actionlint"
    ;;
  *) die "invalid arguments '$*'; use docker, e2e, qemu, engines, guide, lint or zig" ;;
esac
