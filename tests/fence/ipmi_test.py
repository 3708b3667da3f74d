"""fence_ipmilan against OpenIPMI's simulated BMC on loopback."""
import shutil
import socket
import subprocess

from cluster import eventually
from rack import FENCE, RackTest

LAN = """name "bmc"
set_working_mc 0x20
startlan 1
  addr 127.0.0.1 {port}
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control "{chassis}"
user 2 true "admin" "xyzzy-plugh" admin 10 md5
"""
COMMANDS = """mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr
mc_enable 0x20
"""
CHASSIS = """#!/bin/sh
cd "${0%/*}"
case "$1 $2" in
  "get power") echo "power:$(cat power)" ;;
  "set power") echo "$3" >>log; printf %s "$3" >power ;;
esac
"""


class IpmiTest(RackTest):
    def setUp(self):
        super().setUp()
        self.assertTrue(shutil.which("ipmi_sim") and shutil.which("ipmitool"), "apt-get install openipmi ipmitool")
        with socket.socket(type=socket.SOCK_DGRAM) as free:
            free.bind(("127.0.0.1", 0))
            port = free.getsockname()[1]
        (self.rack / "power").write_text("1")
        lan = self.script("lan.conf", LAN.format(port=port, chassis=self.script("chassis", CHASSIS)))
        self.simulator = self.enterContext(subprocess.Popen(
            ["ipmi_sim", "-n", "-c", lan, "-f", self.script("commands", COMMANDS), "-s", self.rack]))
        self.addCleanup(self.simulator.kill)
        self.bmc = {"agent": "fence_ipmilan", "ip": "127.0.0.1", "ipport": port, "lanplus": True, "cipher": 3,
                    "username": "admin", "password": "xyzzy-plugh"}
        self.configure([self.bmc])
        eventually(lambda: subprocess.run([FENCE, "--check"]).returncode == 0)

    def test_host_is_power_cycled(self):
        self.fence("a 1", "off and on again")
        self.assertEqual(self.log(), ["0", "1"])

    def test_host_that_is_already_off_is_reported_and_turned_on(self):
        (self.rack / "power").write_text("0")
        self.fence("--check", "is off", code=1)
        self.fence("a 1")
        self.assertEqual(self.log(), ["1"])

    def test_wrong_password_fails_and_is_not_shown(self):
        self.configure([self.bmc | {"password": "xyzzy-wrong", "verbose": True}])
        self.assertNotIn("xyzzy", self.fence("--check", "Unable to obtain", code=1) + self.fence("a 1", code=1))
        self.assertEqual(self.log(), [])

    def test_pdu_recovers_a_host_that_died_with_its_bmc(self):
        self.simulator.kill()
        self.configure([self.bmc], [self.device("pdu")])
        self.fence("a 1", "level 1: fence_ipmilan", "off and on again")
        self.assertEqual(self.log(), ["off pdu", "status pdu", "on pdu"])
