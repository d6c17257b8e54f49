/** The events of the project's trial. Each begins with one active machine and one standby. */

import assert from 'node:assert/strict';

import type { EngineCluster } from '../cluster.ts';
import { importImage } from '../images.ts';
import type { EngineMachine } from '../machine.ts';
import type { ProjectClients } from './clients.ts';
import { shopImage } from './images.ts';

export interface ProjectScene {
  readonly cluster: EngineCluster;
  readonly clients: ProjectClients;
  readonly active: EngineMachine;
  readonly standby: EngineMachine;
}

export const PROJECT_VOLUMES = 'shop-db shop-files shop-redis';

export const PROJECT_PHASES: Readonly<Record<string, (scene: ProjectScene) => Promise<void>>> = {
  lose,
  cut,
  'idle-cut': cutWhileIdle,
  hang,
  move,
  kill,
  image: deployImage,
  roll,
  restore,
  backup,
};

const NO_CONTAINER = 'test -z "$(docker ps -q)"';

/** Waits until a machine could take over. Its ports do not tell, because they outlive its unit. */
export async function awaitStandby(machine: EngineMachine): Promise<void> {
  await machine.until(`quorlite volume status shop-db | grep -E '^${machine.id} +ready'`);
}

async function lose({ cluster, clients, active }: ProjectScene): Promise<void> {
  // A machine without power closes no connection.
  cluster.cutOff(active);
  await active.kill();
  await clients.written(1);
  cluster.heal();
  await active.boot();
}

async function cut({ cluster, clients, active }: ProjectScene): Promise<void> {
  cluster.cutOff(active);
  await clients.written(1);
  await active.until(NO_CONTAINER);
  cluster.heal();
}

/** No write waits on the machine that is cut off, so none holds back its answers to readers. */
async function cutWhileIdle({ cluster, clients, active }: ProjectScene): Promise<void> {
  clients.isWriting = false;
  // MariaDB goes on writing for a moment.
  for (let round = 0; round < 6; round++) await clients.read();
  cluster.cutOff(active);
  await cluster.active(active);
  clients.isWriting = true;
  await clients.written(1);
  await active.until(NO_CONTAINER);
  cluster.heal();
}

async function hang({ cluster, active }: ProjectScene): Promise<void> {
  await active.sh("kill -STOP $(docker inspect -f '{{.State.Pid}}' shop-db-1)");
  await cluster.active(active);
}

async function move({ cluster, active }: ProjectScene): Promise<void> {
  await active.sh('systemctl restart shop-compose');
  await cluster.active(active);
}

function kill({ active }: ProjectScene): Promise<void> {
  return active.killNode();
}

async function deployImage(scene: ProjectScene): Promise<void> {
  const { cluster, clients, active: old, standby } = scene;
  const version = Number(await old.sh('cat /srv/shop/VERSION')) + 1;
  const update = `cd /srv/shop; systemctl stop shop-compose
    sed -i 's/shop:[0-9]*$/shop:${version}/' compose.yaml; echo ${version} >VERSION
    systemctl start shop-compose`;
  await assert.rejects(standby.sh(update), /shop-compose.service failed/);
  assert.match(standby.logOf('shop-compose'), /No such image/);
  await importImage(shopImage(version), 'docker', cluster.hosts);
  await awaitStandby(standby);
  const starts = await startsOn(old);
  await move(scene);
  await clients.written(1);
  await old.until(`grep -q 'app-version ${version - 1}' /var/log/shop-compose.log`);
  await cluster.shows(old, 'tail -n 1 /var/log/shop-compose.log', /version/);
  await cluster.shows(old, 'quorlite doctor cluster || true', /takeover .* cannot start/);

  // The old image must not start even while the volumes are free.
  await standby.sh('systemctl stop shop-compose');
  await cluster.shows(old, '! docker start shop-web-1', /needs version/);
  await standby.sh('systemctl start shop-compose');
  assert.equal((await cluster.active()).id, standby.id);
  assert.equal(await startsOn(old), starts);

  await old.sh(update);
  await awaitStandby(old);
  await move({ ...scene, active: standby });
  assert.equal(await startsOn(old), `${starts}\n${version}`, 'the anonymous volume is kept');
  await clients.written(1);
  assert.equal(clients.history.writes.at(-1)?.version, version);
}

async function roll({ cluster, clients, active, standby }: ProjectScene): Promise<void> {
  for (const machine of [...cluster.machines.filter((one) => one !== active), active]) {
    await awaitStandby(standby);
    await machine.sh('systemctl restart quorlite');
    await cluster.ready();
    await clients.written(1);
    await clients.read();
  }
}

async function restore({ cluster, clients, standby }: ProjectScene): Promise<void> {
  const to = new Date();
  await clients.written(10);
  const beganMs = Date.now();
  const command = `quorlite volume restore ${PROJECT_VOLUMES} --at ${to.toISOString()}`;
  await cluster.shows(standby, command, /(?:Restored the volume shop-.*\n){3}/);
  clients.history.restores.push({ toMs: to.getTime(), beganMs, endedMs: Date.now() });
}

async function backup({ cluster, clients, standby }: ProjectScene): Promise<void> {
  const at = new Date();
  await clients.written(1);
  const script = `rm -rf /backups; for name in ${PROJECT_VOLUMES}; do
      quorlite volume export /backups/$name --volume $name --at ${at.toISOString()}
    done`;
  await cluster.shows(standby, script, /shop-redis/);
  const listings = [
    ['files', 'ls /backups/shop-files'],
    ['keys', 'cat /backups/shop-redis/appendonlydir/*.aof'],
    [
      'rows',
      `echo "SELECT * FROM shop.orders INTO OUTFILE '/backups/rows';" |
        mariadbd --no-defaults --bootstrap --user=root --datadir=/backups/shop-db
      cat /backups/rows`,
    ],
  ] as const;
  for (const [kind, listing] of listings) {
    const found = new Set((await standby.sh(listing)).split(/\s+/).map(Number));
    const required = clients.history.required(kind, { beganMs: at.getTime(), endedMs: Date.now() });
    assert.deepEqual(
      required.filter(({ number }) => !found.has(number)),
      [],
    );
  }
}

/** Returns the version of each start of `web` on a machine, from its anonymous volume. */
function startsOn(machine: EngineMachine): Promise<string> {
  const source = '{{range .Mounts}}{{if eq .Driver "local"}}{{.Source}}{{end}}{{end}}';
  return machine.sh(`cat $(docker inspect -f '${source}' shop-web-1)/starts`);
}
