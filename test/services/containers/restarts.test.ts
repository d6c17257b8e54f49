// Tier: service

import assert from 'node:assert/strict';

import { isolatedTest } from '../../fault/isolated.ts';
import { Network, NETWORK_NEEDS } from '../../fault/network.ts';
import { needInstalled } from './images.ts';
import { EngineMachine } from './machine.ts';

needInstalled('docker');

/** Each container writes a lock with its host name, and counts its starts. */
const CONTAINERS = `mkdir -p /image/usr; ln -s usr/{bin,lib,lib64} /image
  tar -C /image -c . | docker import - usr
  run() {
    docker run -d --network none -v /usr:/usr:ro -v shop:/data --name "$@" usr sh -c '
      trap "exit 1" TERM; echo $$:$(uname -n) > /data/$0.lock; echo $0 >> /data/starts
      sleep 600 & wait' $1
  }
  run fixed --restart unless-stopped --hostname mail
  run generated --restart on-failure
  run stopped --restart always --hostname mail
  docker stop stopped`;

const RUNNING = "docker ps -f status=running --format '{{.Names}}' | sort | xargs";

isolatedTest({
  file: import.meta.filename,
  name: 'containers come back after Docker has given up on their node, which also runs a command',
  own: 'processes',
  needs: `test -w /dev/fuse; test -x /lib/systemd/systemd; ${NETWORK_NEEDS}`,
  scenario: async () => {
    await using machine = new EngineMachine(new Network(1).specs('/')[0]);
    await machine.boot();
    await machine.sh('systemctl stop probe');
    await machine.install('docker');
    await machine.sh(`quorlite init ${machine.host} --containers --dir /cluster \
      --volume /srv/app/data -- sleep 700; sh /cluster/n1/install`);
    await machine.until('quorlite volume create shop');
    await machine.sh(CONTAINERS);
    await machine.until('quorlite volume status shop | grep "generated.lock has the host name"');
    await machine.sh('systemctl stop quorlite');
    await machine.until('test $(docker ps -qf status=exited | wc -l) = 3');
    assert.match(await machine.sh("docker inspect -f '{{.State.Error}}' fixed"), /VolumeDriver/);
    await machine.sh('systemctl start quorlite');
    await machine.until('test $(docker exec fixed grep -cv stopped /data/starts) = 4');
    await machine.until(`test "$(${RUNNING})" = 'fixed generated'`);
    await machine.until('pgrep -u quorlite-app sleep');
    assert.doesNotMatch(machine.logOf('quorlite'), /fixed\.lock/);
  },
});
