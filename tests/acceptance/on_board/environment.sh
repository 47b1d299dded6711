# shellcheck shell=sh disable=SC2034
# This text precedes each script on a board.
export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin"
# Root's home is writable and outlasts a reboot, also on the card image.
work=~root/edgeswarm-acceptance
setting() { sed -n "s/[[:space:]]*\$//; s/\"//g; s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" /etc/edgeswarm.conf 2>/dev/null | tail -n 1; }
data_dir=$(setting data-dir) run_dir=$(setting run-dir)
: "${data_dir:=/var/lib/edgeswarm}" "${run_dir:=/run/edgeswarm}"
# A context of root could select another board.
export EDGESWARM_HOST="unix://$run_dir/docker.sock"
# These are the files that `doctor --fix` may write.
boot_files='/boot/cmdline.txt /boot/cmdline.txt.old /boot/firmware/cmdline.txt /boot/firmware/cmdline.txt.old'
are_equal() { [ -e "$1" ] && [ -e "$2" ] && [ "$(cksum <"$1")" = "$(cksum <"$2")" ]; } # the card image has no cmp
