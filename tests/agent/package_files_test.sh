#!/bin/bash
# The agent's package makes sshd, which answers the probe of blixard-fence, outlast the shutdown of the guests.
set -euo pipefail
packaging/blixard-agent.sh "$PWD" "$TEST_TMPDIR/tree" 0
settings=$(grep -hv '^#' "$TEST_TMPDIR"/tree/lib/systemd/system/libvirt-guests.service.d/*.conf)
[ "$settings" = $'[Unit]\nAfter=ssh.service' ] || { echo "FAILED: libvirt-guests gets: $settings"; exit 1; }

# The agent must run on a host that has only Debian's older libstdc++.
ldd "$TEST_TMPDIR/tree/usr/bin/blixard-agent" | grep "libstdc++.so.6 => $TEST_TMPDIR/tree/"
"$TEST_TMPDIR/tree/usr/bin/blixard-agent" --version
