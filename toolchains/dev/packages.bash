# Sourced by setup.sh and test.sh: takes single programs out of Debian packages. To install these packages would start services,
# or take hundreds of megabytes.

# Puts PATH of the Debian package into FOLDER. Arguments: package, path in it, folder. 1 if it cannot be fetched.
fetch_from_package() {
  local scratch status=0
  scratch=$(mktemp -d "$EDGESWARM_CACHE/package.XXXXXX")
  (
    cd "$scratch"
    apt-get -q=2 download "$1" 2>/dev/null
    mkdir root
    dpkg --fsys-tarfile "$1"_*.deb | tar -x -C root "./$2"
    mkdir -p "$3"
    mv "root/$2" "$3/"
  ) 2>/dev/null || status=1
  rm -rf "$scratch"
  return "$status"
}

# A Docker engine to compare networks with. Installed, it would start on this machine.
fetch_docker_engine() {
  export ES_DOCKER_ENGINE=$EDGESWARM_CACHE/docker-engine
  [[ ! -d $ES_DOCKER_ENGINE ]] || return 0
  local scratch package status=0
  scratch=$(mktemp -d "$EDGESWARM_CACHE/package.XXXXXX")
  (
    cd "$scratch"
    apt-get -q=2 download docker.io containerd iptables libdevmapper1.02.1 libnftables1 libjansson4 2>/dev/null
    for package in *.deb; do dpkg -x "$package" root; done
    mv root "$ES_DOCKER_ENGINE"
  ) || status=1
  rm -rf "$scratch"
  return "$status"
}

# The tools of other people that tests/cluster uses. Only 26_tools.py skips those that are missing.
fetch_tools() {
  command -v dig >/dev/null || ./dev setup bind9-dnsutils
  command -v ethtool >/dev/null || ./dev setup ethtool
  command -v ansible-playbook >/dev/null || ./dev setup ansible-core || warn "cannot install Ansible"
  local collections=$EDGESWARM_CACHE/ansible/ansible_collections/community
  command -v prometheus >/dev/null || fetch_from_package prometheus usr/bin/prometheus "$EDGESWARM_CACHE/bin" ||
    warn "cannot fetch Prometheus"
  [[ -d $collections/docker ]] ||
    fetch_from_package ansible usr/lib/python3/dist-packages/ansible_collections/community/docker "$collections" ||
    warn "cannot fetch the Docker modules of Ansible"
  export ANSIBLE_COLLECTIONS_PATH=$EDGESWARM_CACHE/ansible
}
