# shellcheck shell=sh
# Prints lines NAME=VALUE for readings.py. It does not ask edgeswarm, whose readings are under test.
set +e
exec 2>/dev/null
echo "model=$(tr -d '\0' </sys/firmware/devicetree/base/model)"
echo "temperature=$(cat /sys/class/thermal/thermal_zone0/temp)"
echo "firmware=$(timeout 10 vcgencmd get_throttled | head -n 1)"
echo "supply=$(timeout 10 vcgencmd pmic_read_adc EXT5V_V | head -n 1)"
for sensor in /sys/class/hwmon/*; do
  [ "$(cat "$sensor/name")" != rpi_volt ] || echo "voltage_alarm=$(cat "$sensor/in0_lcrit_alarm")"
done
echo "logged_alarms=$(dmesg | grep -Ec 'Under-?voltage detected!')"

# Opening the device, as wdctl may do, would arm it.
[ ! -c /dev/watchdog0 ] || echo watchdog=present
for name in state timeout identity; do echo "watchdog_$name=$(cat /sys/class/watchdog/watchdog0/$name)"; done
echo "watchdog_holder=$(find /proc/[0-9]*/fd -lname '/dev/watchdog*' -print -quit)"
