// Tier: service

import assert from 'node:assert/strict';

import { isolatedTest } from '../../fault/isolated.ts';
import { Network, NETWORK_NEEDS } from '../../fault/network.ts';
import { loadImage, needInstalled, SHOP } from './images.ts';
import { EngineMachine } from './machine.ts';

needInstalled('docker');

const UNIT = `[Service]
WorkingDirectory=/node
ExecStart=/usr/local/bin/quorlite serve --volume-plugin /run/docker/plugins/quorlite.sock`;

const CONTAINERS = `docker create --name base localhost/idle:1
  docker commit -c 'VOLUME /data/db' base nested
  run='docker run -d --network none'
  mkdir -p /srv/uploads /srv/empty; echo cat > /srv/uploads/photo
  $run --name plugin -v shop:/data -v redis:/redis --tmpfs /data/cache --tmpfs /tmp \
    -v /srv/uploads:/uploads -v /srv/empty:/empty -v /etc:/settings:ro -v /etc/group:/group \
    -v /etc/passwd:/data/passwd:ro nested
  $run --name bind -v /srv/wiki:/wiki --tmpfs /wiki/pages -v shop:/wiki/shop localhost/idle:1
  $run --name monitor -v /:/host:ro -v own:/own localhost/idle:1`;

isolatedTest({
  file: import.meta.filename,
  name: "the mounts of Docker's containers that miss a volume are reported while they last",
  own: 'processes',
  needs: `test -w /dev/fuse; test -x /lib/systemd/systemd; ${NETWORK_NEEDS}`,
  scenario: async () => {
    await using machine = new EngineMachine(new Network(1).specs('/')[0]);
    machine.write('/etc/systemd/system/quorlite.service', UNIT);
    await machine.boot();
    await machine.install('docker');
    await loadImage({ ...SHOP, name: 'idle', command: 'exec sleep 600' }, 'docker', [machine]);
    await machine.sh('mkdir /node; systemctl start quorlite');
    await machine.until('quorlite volume create shop --cache cache');
    await machine.sh('quorlite volume create wiki; cd /node; quorlite volume mount wiki /srv/wiki');
    await machine.sh(CONTAINERS);
    const reports = (count: number): Promise<unknown> =>
      machine.until(`test $(quorlite status | grep -c 'is not protected') = ${count}`);
    await reports(4);
    const id = await machine.sh('docker ps -qf name=plugin');
    const findings = await machine.sh('! quorlite doctor cluster');
    assert.match(findings, new RegExp(`error.* /data/db is not .*${id}.*anonymous volume`, 'i'));
    assert.match(findings, /error.* \/wiki\/pages is not .*tmpfs/i);
    assert.match(findings, /warning.* \/redis is not .*local volume redis/i);
    assert.match(findings, /warning.* \/uploads is not .*a bind of /i);
    await machine.sh('quorlite volume set shop --accept-local /redis,/uploads');
    await reports(2);
    await machine.sh('docker rm -f plugin bind');
    await reports(0);
    assert.equal(machine.logOf('quorlite').match(/is not protected/g)?.length, 4);
  },
});
