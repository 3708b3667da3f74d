#!/bin/bash
# The agent's package makes sshd, which answers the probe of blixard-fence, outlast the shutdown of the guests.
set -euo pipefail
packaging/blixard-agent.sh "$PWD" "$TEST_TMPDIR/tree" 0
settings=$(grep -hv '^#' "$TEST_TMPDIR"/tree/lib/systemd/system/libvirt-guests.service.d/*.conf)
[ "$settings" = $'[Unit]\nAfter=ssh.service' ] || { echo "FAILED: libvirt-guests gets: $settings"; exit 1; }
