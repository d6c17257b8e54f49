/** Takes an application on volumes through failovers, a new machine, a power loss and a restore. */

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';

import type { NodeLine } from '../../../src/cli/processes.ts';
import { isolatedTest } from '../../fault/isolated.ts';
import { NETWORK_NEEDS } from '../../fault/network.ts';
import { DISK_NEEDS, PowerlessDisk } from '../../fault/powerless-disk.ts';
import { repetitions } from '../../soak.ts';
import { awaitLeaders, isNoLeader, type ListedProblems } from '../leaders.ts';
import { type Application, HttpApi, installed } from './application.ts';
import { ApplicationClients } from './clients.ts';
import { VolumeHosts } from './hosts.ts';

/** The second of each four failovers follows a partition, and the others a kill. */
const FAILOVERS = repetitions({ usual: 2, soak: 13 });

/** The image is sparse. */
const DISK_BYTES = 8 * 1024 ** 3;

/** Declares the test of `file`. A run leaves its logs and figures beside the application. */
export function volumeTest(file: string, application: Application): void {
  const { name } = application;
  hostsTest(application, {
    file,
    name: `${name} loses nothing in failovers, a new machine, a power failure and a restore`,
    scenario: async (hosts) => {
      const figures = await runFaults(application, hosts);
      writeFileSync(installed(name, 'figures.json'), JSON.stringify(figures));
    },
  });
}

/** Declares a test of an application on three machines, in which no node may log an error. */
export function hostsTest(
  application: Application,
  test: { file: string; name: string; scenario: (hosts: VolumeHosts) => Promise<void> },
): void {
  const { name } = application;
  isolatedTest({
    ...test,
    own: 'processes',
    needs: `test -w /dev/fuse; sqlite3 -version; ${NETWORK_NEEDS}; ${DISK_NEEDS}`,
    scenario: async () => {
      assert.ok(
        existsSync(installed(name, 'installed')),
        `This test needs ${name}: test/services/volumes/install ${name}`,
      );
      await using disk = await PowerlessDisk.make(DISK_BYTES);
      await using hosts = new VolumeHosts(application, disk);
      const logOf = (): string =>
        hosts.cluster.lines.map(({ id, text }) => `${id} ${text}\n`).join('');
      // Two files that use the same application can run at once.
      const log = installed(name, `${basename(test.file, '.test.ts')}.log`);
      const saveLog = (): void => writeFileSync(log, logOf());
      // A trial that hangs leaves a log too.
      using _saving = setInterval(saveLog, 5000);
      try {
        await test.scenario(hosts);
        await awaitLeadersOf(hosts);
        assert.deepEqual(hosts.cluster.lines.filter(isError), []);
      } finally {
        saveLog();
        process.stderr.write(logOf().slice(-4000));
      }
    },
  });
}

/** Returns the counts of acknowledged actions, and the times until the application served again. */
async function runFaults(application: Application, hosts: VolumeHosts): Promise<object> {
  const clients = new ApplicationClients(application.actions);
  const servedMs = { kill: [] as number[], partition: [] as number[] };
  hosts.startNew();
  let at = await hosts.serving();
  await application.setUp?.(hosts.url(at));
  const checkAll = async (event: string): Promise<void> => {
    assert.deepEqual({ event, lost: await clients.lost(hosts.url(at), 0) }, { event, lost: [] });
    await inspectFiles(application, hosts, at);
  };
  const failOver = async (kind: keyof typeof servedMs): Promise<number> => {
    const startedMs = performance.now();
    if (kind === 'kill') await hosts.cluster.kill(at);
    else hosts.cutOff(at);
    const next = await hosts.serving(at);
    servedMs[kind].push(Math.round(performance.now() - startedMs));
    return next;
  };

  for (let count = 1; count <= FAILOVERS; count++) {
    const from = clients.acknowledged.length;
    const kind = count % 4 === 2 ? 'partition' : 'kill';
    at = await clients.during(hosts.url(at), () => failOver(kind));
    // A later action could hide a loss, for example of a setting.
    assert.deepEqual({ count, lost: await clients.lost(hosts.url(at), from) }, { count, lost: [] });
    await hosts.repair();
    await awaitLeadersOf(hosts);
  }
  await checkAll('failovers');

  await hosts.replace(at);
  await checkAll('replacement');

  await clients.during(hosts.url(at), () => hosts.losePower());
  at = await hosts.serving();
  await checkAll('power failure');

  await hosts.loseDisks();
  at = await hosts.serving();
  await checkAll('restore');
  const kinds = Map.groupBy(clients.acknowledged, ({ kind }) => kind);
  const acknowledged = Object.fromEntries([...kinds].map(([kind, all]) => [kind, all.length]));

  // The restored application must also take each kind of action.
  await clients.during(hosts.url(at), async () => {});
  return { acknowledged, servedMs };
}

/** Checks each SQLite file, both in the mount and as a database of the cluster. */
export async function inspectFiles(
  { volumes, databases, inspect }: Application,
  hosts: VolumeHosts,
  at: number,
): Promise<void> {
  const search = `grep -rlazx --exclude='*-wal' --exclude='*-journal' 'SQLite format 3'`;
  // A temporary file may vanish during the search.
  const found = hosts.shell(at, `${search} ${volumes.join(' ')} || true`);
  assert.deepEqual(
    found.split('\n').filter(Boolean).toSorted(),
    Object.values(databases).toSorted(),
  );
  const sql = 'PRAGMA integrity_check';
  for (const [name, path] of Object.entries(databases)) {
    assert.equal(hosts.shell(at, `sqlite3 -readonly -cmd '.timeout 60000' ${path} '${sql}'`), 'ok');
    await new HttpApi().shows(`/db/query?db=${name}&q=${sql}`, 'ok')(hosts.cluster.url(at));
  }
  if (inspect !== undefined) hosts.shell(at, inspect);
}

/** Waits until no running node reports that it lacks a leader. */
async function awaitLeadersOf({ cluster }: VolumeHosts): Promise<void> {
  const api = new HttpApi();
  for (const { url } of cluster.nodes.filter(({ running }) => running))
    await awaitLeaders(() => api.json<ListedProblems>('GET', `${url}/problems`));
}

/** Whether a node has printed anything but information or a warning. */
function isError({ stream, text }: NodeLine): boolean {
  if (text.includes('This is a bug')) return true;
  // The trials cut nodes off, and such a node must report that. `awaitLeadersOf` checks its end.
  if (isNoLeader(text)) return false;
  return (
    stream === 'stderr' &&
    !/^quorlite \S+ serves |^Load(?:ing|ed) |"level":"(?:info|warn)"/.test(text)
  );
}
