"""Each Pi 5 has a clock chip, which is a source of time only with a battery. Files stand for its driver."""
from lib.waiting import wait_for


def test_a_chip_needs_its_battery(lab):
    board = lab.form(["m1"], [], with_image=False)
    board.machine.run("mount", "-t", "tmpfs", "tmpfs", "/sys/class")
    for microvolts, counts in ((3_012_000, True), (5128, False)):
        board.stop_daemon()
        board.machine.run("sh", "-ec", "mkdir -p /sys/class/rtc/rtc0; cd /sys/class/rtc/rtc0; "
                          f"date +%s >since_epoch; echo {microvolts} >battery_voltage")
        board.start_daemon()
        lab.wait_ready(["m1"], 1)
        assert ("rtc" in wait_for("the list", lambda: board.es("time", "ls")).split()) == counts
