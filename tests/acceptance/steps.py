"""The order of the checks."""
import collections
import functools

from . import hardware, installation, outages, readme, terminal
from .report import NOT_TESTED

# `function` takes the Cluster and, with `per_board`, a Board. The run ends after a step that `is_needed` and has failed.
Step = collections.namedtuple("Step", "name function per_board is_needed", defaults=(False, False))

STEPS = (
    Step("installation", installation.install, per_board=True, is_needed=True),
    Step("doctor --fix", installation.fix, per_board=True, is_needed=True),
    Step("doctor", readme.doctor, per_board=True),
    Step("hardware watchdog", hardware.hardware_watchdog, per_board=True),
    Step("daemon's watchdog", hardware.daemon_watchdog, per_board=True),
    Step("init and join", installation.form_cluster, is_needed=True),
    Step("image", readme.make_images, is_needed=True),
    Step("first deploy", readme.first_deploy, is_needed=True),
    Step("packed layers", hardware.packed_layers, per_board=True),
    Step("published port", readme.published_port, per_board=True),
    Step("port from the laptop", readme.port_from_laptop),
    Step("update", readme.update),
    Step("rollback", readme.rollback),
    Step("scale", readme.scale),
    Step("exec and logs", readme.exec_and_logs, per_board=True, is_needed=True),
    Step("dashboard", readme.dashboard),
    Step("status", readme.status),
    Step("throughput", hardware.throughput, per_board=True),
    # A reboot clears the firmware's record of heat and undervoltage, so these come before the outages.
    Step("full load", hardware.apply_load),
    Step("temperature", hardware.temperature, per_board=True),
    Step("voltage", hardware.voltage, per_board=True),
    Step("idle", hardware.stay_idle),
    Step("card's writes at idle", hardware.card_writes, per_board=True),
    Step("daemon's writes at idle", hardware.daemon_writes, per_board=True),
    Step("memory limit", hardware.memory_limit, per_board=True),
    Step("card's queue", hardware.card_queue, per_board=True),
    Step("reboot", outages.reboot, is_needed=True),
    Step("failover", outages.failover),
    Step("floating address", outages.floating_address),
    Step("pulled plug", outages.pulled_plug),
    Step("stack rm", readme.remove_stack),
)


def run_steps(cluster, report):
    """Gives each check a row in the report, also after a failure or Ctrl-C. From its return on, Ctrl-C does nothing."""
    checks = [(step, board) for step in STEPS for board in (cluster.boards if step.per_board else [None])]
    reason = "the run was interrupted"
    try:
        for step, board in checks:
            function = functools.partial(step.function, cluster, *([board] if board else []))
            if not report.run(step.name, board, function) and step.is_needed:
                reason = f'it needs the step "{step.name}"'
                break
        terminal.ignore_interrupts()
    except KeyboardInterrupt:
        report.is_interrupted = True
    for step, board in checks[len(report.rows):]:
        report.add(step.name, board, NOT_TESTED, reason, is_quiet=True)
