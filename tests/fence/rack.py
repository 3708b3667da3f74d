"""Runs blixard-fence on devices and hosts that are files and sockets on loopback."""
import contextlib
import json
import os
import socket
import subprocess
import tempfile
import threading
import unittest
from pathlib import Path

FENCE = Path("packaging/fence/blixard-fence").absolute()
DUMMY = "/usr/sbin/fence_dummy"
# Wraps fence_dummy, and logs each action. The scripts DEVICE.before-ACTION and DEVICE.after-ACTION inject faults.
AGENT = f"""#!/bin/sh
options=$(cat)
action=${{options##*action=}}
[ "$action" != metadata ] || exit 1
device=$(echo "$options" | sed -n 's/^status_file=//p')
echo "$action ${{device##*/}}" >>"${{device%/*}}/log"
[ ! -e "$device.before-$action" ] || . "$device.before-$action"
echo "$options" | {DUMMY}
code=$?
[ ! -e "$device.after-$action" ] || . "$device.after-$action"
exit $code
"""
HANG = 'sleep 600 & echo $! >"$device.next"; mv "$device.next" "$device.pid"; wait'


def inline(value):
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(key)} = {inline(each)}" for key, each in value.items()) + "}"
    return "[" + ", ".join(map(inline, value)) + "]" if isinstance(value, list) else json.dumps(value)


@unittest.skipUnless(os.access(DUMMY, os.X_OK), "fence_dummy is not installed")
class RackTest(unittest.TestCase):
    def setUp(self):
        self.rack = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.config = self.rack / "fence.toml"
        self.config.touch(0o600)
        (self.rack / "log").touch()
        self.script("agent", AGENT)
        os.environ["BLIXARD_FENCE_CONFIG"] = str(self.config)

    def script(self, name, text):
        (self.rack / name).write_text(text)
        (self.rack / name).chmod(0o755)
        return str(self.rack / name)

    def device(self, name, state="on", agent="./agent", **faults):
        (self.rack / name).write_text(state)
        for step, text in faults.items():
            self.script(f"{name}.{step.replace('_', '-')}", text)
        return {"agent": agent, "status_file": str(self.rack / name)}

    def states(self, *names):
        return [(self.rack / name).read_text() for name in names]

    def log(self):
        return (self.rack / "log").read_text().splitlines()

    def configure(self, *levels, probe=(), nodes=None, **settings):
        """The levels and the probe are those of the node "a"."""
        settings["nodes"] = {"a": {"probe": list(probe), "levels": list(levels)}, **(nodes or {})}
        self.config.write_text("".join(f"{key.replace('_', '-')} = {inline(each)}\n" for key, each in settings.items()))

    def host(self, kind, supplies=()):
        """Returns the address of a host that is "answering", "hung", "closing" or "refusing".

        An answering host stops greeting while all devices in `supplies` are off.
        """
        listener = self.enterContext(socket.socket())
        listener.bind(("127.0.0.1", 0))

        def serve():
            with contextlib.suppress(OSError):
                while True:
                    with listener.accept()[0] as connection:
                        has_power = not supplies or "on" in self.states(*supplies)
                        connection.sendall(b"SSH-2.0-test\r\n" if kind == "answering" and has_power else b"")
        if kind != "refusing":
            listener.listen()
        if kind in ("answering", "closing"):
            threading.Thread(target=serve, daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def fence(self, arguments, *texts, code=0):
        """Checks that it prints all `texts`, and returns what it has printed."""
        done = subprocess.run([FENCE, *arguments.split()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=120)
        self.assertEqual(done.returncode, code, done.stdout)
        for text in texts:
            self.assertIn(text, done.stdout)
        return done.stdout
