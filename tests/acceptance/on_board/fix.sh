# shellcheck shell=sh disable=SC2154
# Runs `doctor --fix`, and records its changes for undo.sh. Prints each file that it has written, which needs a reboot.
cd "$work" || exit
edgeswarm doctor --fix >doctor.txt 2>&1 || true
# Below a repair of a firewall, doctor prints the commands that undo it.
perl -ne '$is_fix = /^fixed +firewall/ if /^\S/; print if $is_fix && s/^ {23}//' doctor.txt >firewall.sh
for file in $boot_files; do
  [ ! -e "$file" ] || are_equal "$file" "before$file" || cp --parents "$file" after
done
sync -f .
find after -type f
