"""A worker reaches the followers, but not the leader."""
from lib.programs import SLEEPER
from lib.waiting import wait_for


def cut(worker, leader):
    worker.machine.run("nft", "-f", "-", input=f"""table inet cut {{
        chain inbound {{ type filter hook input priority -400; ip saddr {leader.ip} drop; }}
        chain outbound {{ type filter hook output priority -400; ip daddr {leader.ip} drop; }}
    }}\n""")


def test_session_through_a_follower(lab):
    leader = lab.form(workers=("w1",))
    worker = lab["w1"]
    leader_log, worker_log = leader.log_size(), worker.log_size()
    cut(worker, leader)
    leader.es("service", "create", "-d", "--name", "web", "--constraint", "node.hostname==w1", *SLEEPER)
    leader.wait_running("web", 1)
    tasks = worker.task_ids()
    assert len(tasks) == 1
    wait_for("the task's output", lambda: "begun" in leader.es("service", "logs", "web"), 15)

    worker.machine.run("nft", "delete", "table", "inet", "cut")
    wait_for("a direct session", lambda: "session is direct again" in worker.log_tail(200, since=worker_log), 30)
    assert worker.task_ids() == tasks
    assert "node is down" not in leader.log_tail(200, since=leader_log)
