"""A minimal guest whose serial log shows whether it restarted or ran twice."""
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

from supervisor import expect

# The disk is read-only, because QEMU's lock on a writable one would hide a second copy of a guest.
TEMPLATE = """<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='file'>
      <driver name='qemu' type='raw'/>
      <source file='{directory}/{image}.img'/>
      <target dev='vda' bus='virtio'/>
      <readonly/>
    </disk>
    <serial type='file'><source path='{directory}/${{id}}.serial' append='on'/></serial>
    <controller type='usb' model='none'/>
    <memballoon model='none'/>
  </devices>
  {extra}
</domain>
"""
BALLAST = """<qemu:commandline>
    <qemu:arg value='-device'/><qemu:arg value='loader,file={directory}/ballast,addr=0x200000,force-raw=on'/>
  </qemu:commandline>"""


def assemble(image: Path, *symbols: str) -> None:
    flags = [f"--defsym={symbol}=1" for symbol in symbols]
    subprocess.run(["as", "--32", *flags, "-o", image, Path(__file__).with_name("counter.s")], check=True)
    subprocess.run(["objcopy", "-O", "binary", "-j", ".text", image], check=True)
    os.truncate(image, 1 << 20)  # the BIOS does not boot from a disk of one sector


def install_templates(directory: Path) -> None:
    """Writes the templates "counter", "ballast", whose 12 MiB prolong migrations, and "burner", which uses a core."""
    assemble(directory / "counter.img")
    assemble(directory / "burner.img", "BURN")
    (directory / "ballast").write_bytes(b"\x5a" * (12 << 20))
    for name in "counter", "ballast", "burner":
        extra = BALLAST.format(directory=directory) if name == "ballast" else ""
        text = TEMPLATE.format(directory=directory, image="burner" if name == "burner" else "counter", extra=extra)
        (directory / f"{name}.xml").write_text(text)


@dataclass
class Counter:
    boots: int = 0
    ticks: int = 0  # over all boots


def parse_counter(name: str, log: str) -> Counter:
    """All hosts append to one log. A migration continues the count, a boot begins at 1, and two copies interleave."""
    counter = Counter()
    value = 0
    for line in log.split("\n")[:-1]:
        expected = f"{value + 1:08X}"
        if line.endswith("00000001") and expected.startswith(line[:-8]):  # a killed guest may leave part of a line
            counter.boots += 1
            value = 1
        else:
            expect(line == expected, f"{name} ran twice or lost state: it printed {line!r} instead of {expected}")
            value += 1
        counter.ticks += 1
    return counter
