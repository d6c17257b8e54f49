// Tier: service

// What a user does with Podman by hand. `trial.log` has each command with its output.

import { engineTest, urlOf } from './cluster.ts';
import { needInstalled, SHOP } from './images.ts';

needInstalled('docker', 'huey');

const IMAGE = 'localhost/shop:1';
const CREATE = 'podman volume create --driver quorlite';
const START = `podman run -d --name shop -p 8000:8000 -v shop:/data ${IMAGE}`;
const LIST = `podman run --rm -v shop:/data ${IMAGE} ls /data`;

engineTest(
  {
    file: import.meta.filename,
    name: 'Podman gets the volume or an error from the plugin, also after its node was killed',
    engine: 'podman',
    hasWitness: true,
    applications: [SHOP],
  },
  async (cluster) => {
    const {
      hosts: [first, second],
      shows,
    } = cluster;
    for (const host of cluster.hosts) {
      host.ship('podman-plugin.conf', '/etc/containers/containers.conf.d');
      await shows(host, `${CREATE} shop`, /^shop$/);
    }
    await shows(first, `! ${CREATE} shpo`, /there is no volume shpo/);
    await first.sh('quorlite volume create blank --owner 1000; podman volume reload');
    await shows(first, `podman run --rm -v blank:/data ${IMAGE} ls /data`, /^from-image$/m);

    await first.sh(START);
    const hasOrder = await SHOP.actions.row(urlOf(SHOP, await cluster.serving(SHOP)), 'first');
    const check = async (): Promise<void> => hasOrder(urlOf(SHOP, await cluster.serving(SHOP)));
    await shows(first, LIST, /shop.db/);
    await shows(second, `! ${LIST}`, /the volume shop is in use on node n1/);
    await shows(second, 'podman volume prune -f', /^shop$/);
    await check();

    await shows(first, 'systemctl restart quorlite; podman wait shop', /^0$/m);
    await first.sh('podman start shop');
    await check();

    // Podman's `Unmount` has failed, so it binds the old folder without asking.
    await first.killNode();
    await shows(first, '! podman start shop', /no such file or directory/i);
    await first.sh(`podman volume rm --force shop; ${CREATE} shop; ${START}`);
    await check();

    cluster.cutOff(first);
    await first.kill();
    await second.sh(`${CREATE} shop; ${START}`);
    await check();
  },
);
