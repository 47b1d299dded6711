#!/bin/sh
# usage: tests/toolchain/client_smoke.sh PROGRAM
#
# Runs the client on a machine without a daemon, such as a Mac: it reads a project, packs its files, signs a bundle, and reads that back.
set -eu
program=$1
examples=$(cd "$(dirname "$0")/../../config/examples" && pwd)
HOME=$(mktemp -d)
trap 'rm -rf "$HOME"' EXIT
cd "$HOME"

"$program" --version
"$program" stack config -c "$examples/shop/compose.yaml" | grep -q nginx
mkdir data
dd if=/dev/urandom of=data/noise bs=1048576 count=9 2>/dev/null
echo 'services: {app: {image: busybox, volumes: ["./data:/data"]}}' >compose.yaml
"$program" bundle key field.key
"$program" bundle create -k field.key -s shop=compose.yaml a.bundle
"$program" bundle inspect a.bundle | grep -q shop
"$program" context create site ssh://pi@pi-1
"$program" context ls | grep -q site
"$program" status 2>&1 | grep -q 'node add'
echo 'The client works.'
