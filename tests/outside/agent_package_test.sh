#!/usr/bin/env bash
# Installs the blixard-agent package on a minimal Debian 12, runs it as the service's user, and purges it.
set -euo pipefail
# shellcheck source=tests/outside/new_debian.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/new_debian.sh"
server=$(build_package)
agent=$(build_package --agent)
[[ $(dpkg-deb --field "$server" Depends) != *libvirt* ]]
for package in "$server" "$agent" "$(build_package --client)"; do
  notice=$(dpkg-deb --fsys-tarfile "$package" | tar -xO --wildcards '*/copyright')
  [[ $notice == *'Apache License'*libstdc++.so.6*libgcc_s.so.1*'General Public License'*/gcc/gcc-[0-9]* ]]
done

cat >"$TEST_TMPDIR/steps" <<'TEXT'
apt-get install --yes --no-install-recommends /packages/blixard-agent_*.deb systemd
systemd-analyze verify --man=no blixard-agent.service
check() {
  setpriv --reuid=blixard-agent --regid=blixard-agent --groups=libvirt \
    blixard-agent --config /etc/blixard/agent.conf --check-config
}
if check; then exit 1; fi
sed -i -E 's/^# (node|endpoints|migration-uri|gpu) =/\1 =/' /etc/blixard/agent.conf
check
cat >/etc/blixard/templates/mine.xml <<'XML'
<domain type='kvm'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
XML
apt-get install --yes --no-install-recommends --reinstall /packages/*.deb
check
apt-get purge --yes blixard-agent
test ! -e /usr/bin/blixard-agent
test ! -e /etc/blixard/agent.conf
test -e /etc/blixard/templates/mine.xml
TEXT
run_in_new_debian "$TEST_TMPDIR/steps" "$server" "$agent"
