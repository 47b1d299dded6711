# shellcheck shell=sh
# Installs edgeswarm on a new Raspberry Pi OS. Arguments: host name, country of the Wi-Fi or "", ssh key...
#
# After a power cut, cloud-init repeats none of its steps, although their files may be empty. So this script runs at each
# boot until it has succeeded, and makes all that the board needs from the boot partition.
set -eu
boot=/boot/firmware work=/run/edgeswarm-first-boot
name=$1 country=$2
shift 2
mkdir -m 700 $work
exec >$work/log 2>&1
trap 'cp $work/log $boot/edgeswarm-error.txt; sync' EXIT

replace() { # file; its content is on standard input
  cat >"$1.new"
  sync "$1.new"
  mv "$1.new" "$1"
}

# The dialog that asks for a user would keep the boot, and so cloud-init, from ever ending.
systemctl mask --now userconfig.service || true
systemctl enable getty@tty1.service || true
timeout 300 cloud-init status --wait >/dev/null || true

echo "$name" | replace /etc/hostname
grep -q localhost /etc/hosts || echo '127.0.0.1 localhost' >>/etc/hosts
{ sed '/^127\.0\.1\.1[[:space:]]/d' /etc/hosts; echo "127.0.1.1 $name"; } | replace /etc/hosts

install -d -m 700 ~root/.ssh
for key; do
  grep -qsxF "$key" ~root/.ssh/authorized_keys || printf '\n%s\n' "$key" >>~root/.ssh/authorized_keys
done
rm -f /etc/ssh/sshd_config.d/rename_user.conf # a banner about that dialog
ssh-keygen -A
systemctl enable --now --no-block ssh.service

# The radio is off until it is turned on once. raspi-config writes the country to cmdline.txt. A cable may work without both.
if grep -q '^ *wifis:' $boot/network-config; then
  [ -z "$country" ] || raspi-config nonint do_wifi_country "$country" || true
  sync
  nmcli radio wifi on || true
fi

# The profiles become plain files of NetworkManager, which nothing writes again. If netplan fails, those of cloud-init stay.
install -D -m 600 $boot/network-config $work/etc/netplan/site.yaml
netplan generate --root-dir $work || true
for profile in "$work"/run/NetworkManager/system-connections/netplan-*; do
  [ -e "$profile" ] || break
  # By default, NetworkManager gives up after a few failures, and waits for somebody to enter a password.
  sed -e 's/^id=netplan-/id=site-/' -e '/^\[connection\]/a auth-retries=0\nautoconnect-retries=0' "$profile" >$work/profile
  install -D -m 600 $work/profile "/etc/NetworkManager/system-connections/site-${profile##*/netplan-}"
done
[ ! -e $work/profile ] || rm -f /etc/netplan/50-cloud-init.yaml /etc/netplan/90-NM-*.yaml

# The 32-bit system may run a 64-bit kernel, so dpkg decides.
architecture=$(dpkg --print-architecture) package=
for file in "$boot"/edgeswarm*.deb; do
  [ ! -e "$file" ] || [ "$(dpkg-deb --field "$file" Architecture)" != "$architecture" ] || package=$file
done
if [ -z "$package" ] || [ ! -s $boot/edgeswarm.conf ]; then
  echo "This card needs edgeswarm.conf and edgeswarm_$architecture.deb. Copy them to it, and boot again."
  exit 1
fi
dpkg --install "$package"
systemctl enable edgeswarm.service
edgeswarm doctor --fix || true # enables the memory controller

# Somebody who cannot log in corrects the Wi-Fi or a key on the card. This applies the edited lines at each boot.
{ printf 'ssh-key %s\n' "$@"; echo "wifi-country $country"; } | replace /etc/edgeswarm.applied
replace /etc/systemd/system/edgeswarm-card.service <<UNIT
[Unit]
Description=Apply the edited Wi-Fi and ssh keys of edgeswarm.conf
ConditionFileIsExecutable=/usr/bin/edgeswarm
RequiresMountsFor=$boot
Before=NetworkManager.service ssh.service
[Service]
Type=oneshot
ExecStart=/usr/bin/edgeswarm provision --changes
TimeoutStartSec=1min
[Install]
WantedBy=multi-user.target
UNIT
systemctl enable edgeswarm-card.service

# FAT has no owners, so without a mask all users could read the secrets.
[ ! -e /etc/fstab ] || sed -E "/mask=/!s|^(\S+\s+$boot\s+vfat\s+\S+)|\1,fmask=0077|" /etc/fstab | replace /etc/fstab
# With a link, the daemon erases the only copy of its token.
ln -sf $boot/edgeswarm.conf /etc/edgeswarm.conf
rm -f $boot/edgeswarm-error.txt
# The logs and the cache of cloud-init have the password of the Wi-Fi.
cloud-init clean --logs
sync
touch /etc/cloud/cloud-init.disabled
sync
trap - EXIT
systemctl --no-block reboot
