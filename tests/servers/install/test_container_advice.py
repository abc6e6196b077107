"""In the container image, which has no systemd and keeps no installed package, messages suggest other commands."""

import pathlib
import re

from support.documents import text_of
from support.harness import ROOT, TALLYCTL, ServerTest, free_port, run

HOST_COMMANDS = r"systemctl|journalctl|apt-get"


class ContainerAdvice(ServerTest):
    def test_messages_suggest_commands_that_exist(self):
        variable = re.search(r"(?m)^ENV (\S+)$", text_of("deploy/container/Containerfile"))[1]
        node = self.node(node=f"peer-listen = 127.0.0.1:{free_port()}", log="counters = 1")

        def check(command, on_host, in_container):
            for environment, advice in ("TALLY_CONTAINER=", on_host), (variable, in_container):
                done = run("env", environment, "PATH=/nonexistent", TALLYCTL, "-c", node.conf, *command.split(),
                           check=False)
                output = " ".join((done.stdout + done.stderr).split())
                self.assertIn(advice, output)
            self.assertNotRegex(output, HOST_COMMANDS + r"|\.timer")

        node.start()
        node.ctl("count", "hits")
        for command in "status", "doctor", "reload", "token boss --lan --address 127.0.0.1":
            check(command, "systemctl reload tally", "podman exec CONTAINER tallyd -r")
        check("doctor", "tally-backup.timer", "podman exec CONTAINER tallyctl backup")
        check("doctor", "serving", "not checked: it runs outside this container")
        node.stop()
        for command in "status", "cluster invite":
            check(command, "systemctl start tally", "podman start CONTAINER")

    def test_the_compose_files_outwait_a_stop_during_calls(self):
        drain, answer = (int(re.search(rf"(?m)^#{name}-time = (\d+)s", text_of("deploy/tally.conf"))[1])
                         for name in ("drain", "answer"))
        for name in "compose", "cluster":
            text = text_of(f"deploy/container/{name}.yaml")
            number, unit = re.search(r"stop_grace_period: (\d+)([sm])", text).groups()
            self.assertGreater(int(number) * (60 if unit == "m" else 1), max(60, drain) + drain + answer, name)

    def test_only_sources_that_consider_the_container_name_the_commands_of_a_host(self):
        found = {str(path.relative_to(ROOT))
                 for top in ("common", "replica", "server") for path in pathlib.Path(ROOT, top).rglob("*")
                 if path.suffix in (".c", ".h", ".js", ".html")
                 and re.search(HOST_COMMANDS, re.sub(r"(?s)(?<!\S)/\*.*?\*/", "", path.read_text(encoding="utf-8")))}
        self.assertEqual(found, {"common/base/advice.h", "replica/health/verdict_nodes.h",
                                 "replica/ctl/cmd/cluster/host_prerequisites.c", "replica/ctl/cmd/doctor/disk.c",
                                 "replica/ctl/cmd/doctor/protections.c"}, "use ADVICE() of common/base/advice.h")
