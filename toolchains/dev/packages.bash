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

# Unpacks whole packages, unless the folder exists. Arguments: folder, package...
fetch_packages() {
  [[ ! -d $1 ]] || return 0
  local scratch package status=0
  scratch=$(mktemp -d "$EDGESWARM_CACHE/package.XXXXXX")
  (
    cd "$scratch"
    apt-get -q=2 download "${@:2}" 2>/dev/null || exit
    for package in *.deb; do dpkg -x "$package" root; done
    mv -T root "$1"
  ) || status=1
  rm -rf "$scratch"
  return "$status"
}

# A Docker engine to compare networks with. Installed, it would start on this machine.
fetch_docker_engine() {
  export ES_DOCKER_ENGINE=$EDGESWARM_CACHE/docker-engine
  fetch_packages "$ES_DOCKER_ENGINE" docker.io containerd iptables libdevmapper1.02.1 libnftables1 libjansson4
}

# serf, to compare the cost of gossip with.
fetch_serf() {
  export ES_SERF=$EDGESWARM_CACHE/serf/serf
  [[ -x $ES_SERF ]] || fetch_from_package serf usr/bin/serf "$EDGESWARM_CACHE/serf"
}

# etcd, to compare the store with.
fetch_etcd() {
  export ES_ETCD=$EDGESWARM_CACHE/etcd/etcd
  [[ -x $ES_ETCD ]] || fetch_from_package etcd-server usr/bin/etcd "$EDGESWARM_CACHE/etcd"
}

# The programs of config/examples, and the libraries for them that this machine lacks.
fetch_example_programs() {
  local libraries programs=(haproxy mosquitto mosquitto-clients nginx postgresql-15 postgresql-client-15
    prometheus-node-exporter redis-tools)
  mapfile -t libraries < <(apt-get -s --no-install-recommends --no-upgrade install "${programs[@]}" |
    awk '/^Inst lib/ && !/llvm|z3|perl/ { print $2 }')
  ES_EXAMPLE_PROGRAMS=$EDGESWARM_CACHE/examples-$(b2sum --length=32 <<<"${programs[*]} ${libraries[*]}" | cut -c1-8)
  export ES_EXAMPLE_PROGRAMS
  fetch_packages "$ES_EXAMPLE_PROGRAMS" "${programs[@]}" "${libraries[@]}"
}

# A registry, and the tools to fill it.
fetch_registry() {
  ./dev setup openssl skopeo
  command -v docker-registry >/dev/null ||
    fetch_from_package docker-registry usr/bin/docker-registry "$EDGESWARM_CACHE/bin"
}

# The tools of other people that tests/cluster uses. Only 26_tools.py skips those that are missing.
fetch_tools() {
  command -v dig >/dev/null || ./dev setup bind9-dnsutils
  command -v ethtool >/dev/null || ./dev setup ethtool
  command -v ansible-playbook >/dev/null || ./dev setup ansible-core || warn "cannot install Ansible"
  ./dev setup fish groff-base zsh
  fetch_registry || warn "cannot fetch docker-registry"
  [[ -d ${ES_EXAMPLE_PROGRAMS:-} ]] || fetch_example_programs || warn "cannot fetch the programs of the examples"
  local collections=$EDGESWARM_CACHE/ansible/ansible_collections/community
  command -v prometheus >/dev/null || fetch_from_package prometheus usr/bin/prometheus "$EDGESWARM_CACHE/bin" ||
    warn "cannot fetch Prometheus"
  [[ -d $collections/docker ]] ||
    fetch_from_package ansible usr/lib/python3/dist-packages/ansible_collections/community/docker "$collections" ||
    warn "cannot fetch the Docker modules of Ansible"
  export ANSIBLE_COLLECTIONS_PATH=$EDGESWARM_CACHE/ansible
}
