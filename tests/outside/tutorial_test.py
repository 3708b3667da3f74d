"""Types the commands of docs/tutorial.md into tools/lab, and compares their output with the page's."""
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any

from host import NOBODY, give_to_libvirt
from page import Step, matches, read_files, read_steps
from supervisor import expect, say, supervise, wait_for

PROGRAMS = ("tools/lab", "rpc/daemon/blixardd", "rpc/cli/blixardctl", "agent/blixard-agent")
# The page tells its reader to wait before these, so they are repeated until they match.
READ = re.compile(r"head |blixardctl \w+ (list|problems)")
PORT = r"(?<=127\.0\.0\.1:)\d+"


class LabShell:
    def __init__(self, clone: Path) -> None:
        """Runs as an ordinary user whose environment names another cluster."""
        self.clone = clone
        user: dict[str, Any] = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.getuid() == 0 else {}
        environment = {"PATH": "/usr/bin:/bin", "HOME": str(clone), "BLIXARD_CONTEXT": "production"}
        self.process = subprocess.Popen(["tools/lab", "--built", "."], cwd=clone, env=environment, text=True,
                                        stdin=subprocess.PIPE, **user)

    def run(self, command: str) -> str:
        output = self.clone / "output"
        output.unlink(missing_ok=True)
        print(f"{{ {command}; }} </dev/null >{output}.part 2>&1; mv {output}.part {output}",
              file=self.process.stdin, flush=True)
        wait_for(command, lambda: output.exists() or self.process.poll() is not None, seconds=600)
        expect(output.exists(), f"the lab ended during: {command}")
        return output.read_text()

    def check(self, step: Step) -> str:
        """Returns the output if the page shows another."""
        deadline = time.monotonic() + (120 if READ.match(step.command) else 0)
        while not matches(step.shown, printed := self.run(step.command), [PORT]):
            if time.monotonic() >= deadline:
                return f"$ {step.command}\n{printed}"
        return ""


def make_clone(directory: Path, built: Path) -> None:
    """Copies what the lab uses to where an ordinary user can read it."""
    shutil.copytree("tools/vm_lab", directory / "tools/vm_lab")
    for program in PROGRAMS:
        (directory / program).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(built / program, directory / program)
    give_to_libvirt(directory)


def run(directory: Path) -> None:
    page = Path("docs/tutorial.md").read_text("utf-8")
    steps = read_steps(page)
    expect(re.findall(r"```sh\n(.*?)```", page, re.DOTALL) == ["tools/lab\n"], "the page needs more than tools/lab")
    for topic in "apply", "vm explain", "node drain", "node fence":
        expect(any(topic in step.command for step in steps), f"the page does not show {topic}")

    make_clone(directory, Path(sys.argv[1]))
    shell = LabShell(directory)
    for name, text in read_files(page).items():
        shell.run(f"printf %s {shlex.quote(text)} >{name}")
    if wrong := "".join(map(shell.check, steps)):
        say(shell.run('tail -n 20 "$LAB"/*.log'))
    expect(not wrong, f"the page shows other output than:\n{wrong}")

    lab, dashboard = shell.run('echo "$LAB" "$DASHBOARD"').split()
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(dashboard, timeout=60) as response:
        expect(b"<title>Blixard" in response.read(), f"{dashboard} is not the dashboard")
    wait_for("web-2 to boot again", lambda: shell.run('grep -c 00000001 "$LAB/shared/2.serial"') == "2\n")
    expect(shell.run("power off host-4").startswith("usage:"), "power accepts an unknown host")

    shell.process.communicate("exit\n", timeout=120)
    expect(shell.process.returncode == 0, f"the lab exited with {shell.process.returncode}")
    expect(not Path(lab).exists(), "the lab left its files behind")
    say(f"the tutorial ran, and {len(steps)} commands printed what it shows")


if __name__ == "__main__":
    sys.exit(supervise(run))
