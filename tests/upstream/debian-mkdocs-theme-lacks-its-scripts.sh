#!/bin/bash
# MkDocs 1.4.2 of Debian 12 has the theme readthedocs. One would expect the package to have the scripts that the theme's pages
# load. But it has jQuery under the name of another version, and no theme_extra.js. `mkdocs build --strict` succeeds, and
# a browser then reports "jQuery is not a function". toolchains/dev/packages.bash therefore takes MkDocs from conda-forge.
#
# Seen:  missing: js/jquery-3.6.0.min.js js/theme_extra.js
#
# Run it on Debian 12. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq -o APT::Sandbox::User=root download mkdocs=1.4.2+dfsg-2
dpkg -x mkdocs_*.deb root
cd "$(dirname "$(find root -path '*/readthedocs/base.html')")"
missing=
for script in js/jquery-3.6.0.min.js js/theme_extra.js js/theme.js; do
  grep -qF "$script" base.html
  [[ -e $script || -L $script ]] || missing+=" $script"
done
echo "missing:$missing"
[[ $missing == ' js/jquery-3.6.0.min.js js/theme_extra.js' ]]
