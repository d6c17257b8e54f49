// Tier: service

// What a user does with Docker by hand. `trial.log` has each command with its output.

import assert from 'node:assert/strict';

import { type EngineCluster, engineTest, urlOf } from './cluster.ts';
import { needInstalled, SHOP } from './images.ts';

needInstalled('docker', 'huey');

const IMAGE = 'localhost/shop:1';
const MOUNT = '--mount volume-driver=quorlite,source=shop,target=/data';
const START = `docker run -d --name shop -p 8000:8000 ${MOUNT}`;
const LIST = `docker run --rm ${MOUNT} ${IMAGE} ls /data`;

engineTest(
  {
    file: import.meta.filename,
    name: 'Docker gets the volume or an error, through mistakes, crashes and outages',
    engine: 'docker',
    hasWitness: true,
    applications: [SHOP],
  },
  async (cluster) => {
    const [first] = cluster.hosts;
    await useNewVolumes(cluster);
    await first.sh(`${START} --restart unless-stopped ${IMAGE}`);
    const hasOrder = await SHOP.actions.row(urlOf(SHOP, await cluster.serving(SHOP)), 'first');
    for (const step of [shareAndRefuse, restartNode, crashEngine, removeVolumes, loseMajority]) {
      await step(cluster);
      await hasOrder(urlOf(SHOP, await cluster.serving(SHOP)));
    }
    for (const host of cluster.hosts)
      assert.equal(await host.sh('docker volume ls -q -f driver=local'), '');
  },
);

async function useNewVolumes({ hosts: [first, second], shows }: EngineCluster): Promise<void> {
  await shows(first, `! ${LIST.replace('=shop', '=shpo')}`, /there is no volume shpo/);
  await shows(first, 'quorlite volume create blank', /blank/);
  // Docker finds the driver by itself, and copies the image's files and their owner.
  await first.sh(`docker run --rm -v blank:/data ${IMAGE} touch /data/own`);
  await shows(second, `docker run --rm -v blank:/data ${IMAGE} ls /data`, /^from-image\nown$/);
  await shows(first, 'docker volume ls', /NAME\nquorlite +blank\nquorlite +shop$/);
  await first.sh(`docker create --name idle -v blank:/data ${IMAGE}
    docker cp /etc/hostname idle:/data; docker rm -v idle`);
  await shows(second, `docker run --rm -v blank:/data:ro ${IMAGE} cat /data/hostname`, /^n1$/);
}

async function shareAndRefuse({ hosts: [first, second], shows }: EngineCluster): Promise<void> {
  await first.sh('docker cp /etc/hostname shop:/data');
  await shows(first, LIST, /hostname/);
  await shows(second, `! ${LIST}`, /the volume shop is in use on node n1/);
  await shows(second, 'quorlite volume list', /shop .*n1/);
  await shows(first, "docker inspect -f '{{.RestartCount}} {{.State.Status}}' shop", /^0 running$/);
}

/** Docker's restart policy brings the container back each time. */
async function restartNode(cluster: EngineCluster): Promise<void> {
  const [first] = cluster.hosts;
  await first.sh('systemctl restart quorlite');
  await cluster.serving(SHOP);
  await first.killNode();
  await cluster.serving(SHOP);
  await first.sh(`quorlite volume restore --volume shop --at ${new Date().toISOString()}`);
  await first.until("docker inspect -f '{{.RestartCount}}' shop | grep -qx 3");
}

/** The next engine ends the container, but sends no `Unmount` for it. */
async function crashEngine({ hosts: [first, second] }: EngineCluster): Promise<void> {
  await first.sh(`docker update --restart no shop; sleep 10
    systemctl kill --kill-whom=main --signal=KILL docker`);
  await first.until('grep -q "the engine has not unmounted" /var/log/quorlite.log');
  await second.until(LIST);
  await first.sh('docker start shop');
}

async function removeVolumes({ hosts: [first, second], shows }: EngineCluster): Promise<void> {
  await second.sh('docker volume prune -f; docker volume rm shop');
  await first.sh('docker stop shop');
  second.copy(`${import.meta.dirname}/worker-project.yaml`, '/srv/shop/compose.yaml');
  const edit = (change: string): string => `cd /srv/shop; sed -i 's/${change}/' compose.yaml`;
  await shows(
    second,
    `${edit('external: true/{ driver: quorlite }')}; ! docker compose up`,
    /no volume shop_shop. Compose/,
  );
  await second.sh(`${edit('{ driver/{ name: shop, driver')}; docker compose up -d`);
  await shows(second, 'cd /srv/shop; docker compose down -t 1 -v', /Volume shop +Removed/);
  await first.sh('docker start shop');
}

/** The second machine has never heard of the volume `late`. */
async function loseMajority(cluster: EngineCluster): Promise<void> {
  const {
    hosts: [first, second],
    shows,
  } = cluster;
  cluster.cutOff(second);
  await first.until('quorlite volume create late --from /seed');
  await second.sh('systemctl restart quorlite docker');
  await second.sh(`docker run --rm -v /anonymous ${IMAGE} true; docker volume ls`);
  const late = `docker run --rm -v late:/data ${IMAGE} ls /data`;
  await shows(second, `! ${late}`, /VolumeDriver.Mount/);
  cluster.heal();
  await shows(second, late, /^writers$/);
}
