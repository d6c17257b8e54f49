// Loads a SQLite file and its dump into three nodes, beside sqlite3. Needs Linux and sqlite3.
//
//     npm run build && QUORLITE_TEST_BUILT=1 node bench/files.ts 100 1000    # sizes in MB

import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import { programFile } from '../src/base/system/package-files.ts';
import { makeLocalCluster } from '../src/cli/local-cluster.ts';

/** A row takes about 100 bytes with its index. */
const ROWS_PER_MB = 10_000;

for (const megabytes of process.argv.slice(2).map(Number)) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'quorlite-files-'));
  const shell = (command: string, nodes: readonly (number | null)[] = []): string => {
    const used = (): number => nodes.reduce<number>((sum, pid) => sum + cpuOf(pid), cpuOf('self'));
    const [began, before] = [performance.now(), used()];
    execFileSync('sh', ['-c', command], { cwd: folder.path, stdio: ['ignore', 'ignore', 'pipe'] });
    const seconds = (performance.now() - began) / 1000;
    return `${seconds.toFixed(1)} s, with ${(used() - before).toFixed(1)} s of CPU`;
  };
  shell(`sqlite3 file.db "CREATE TABLE sale(id INTEGER PRIMARY KEY, buyer INT, price REAL, note);
    INSERT INTO sale SELECT value, abs(random() % 100000), abs(random() % 10000) / 100.0,
      'sold on ' || date(2460000 + value % 999) || ' to ' || hex(randomblob(22))
    FROM generate_series(1, ${megabytes * ROWS_PER_MB}); CREATE INDEX by_buyer ON sale(buyer)" &&
    sqlite3 file.db .dump > dump.sql`);
  const own = shell('sqlite3 again.db < dump.sql && rm again.db');
  console.log(`sqlite3 runs the dump in ${own}`);
  for (const name of ['file.db', 'dump.sql']) {
    const events = { onLine: (): void => {}, onExit: (): void => {} };
    await using cluster = await makeLocalCluster({ nodes: 3, directory: null, args: [], events });
    for (const node of cluster.nodes) node.start();
    await Promise.all(cluster.nodes.map((node) => node.started()));
    for (const url of cluster.urls) while (!(await fetch(`${url}/readyz`)).ok) await delay(100);
    const quorlite = `${process.execPath} ${fileURLToPath(programFile('cli/main'))}`;
    const pids = cluster.nodes.map(({ pid }) => pid);
    const time = shell(`${quorlite} load ${name} --url ${cluster.urls[0]}`, pids);
    const peaks = pids.map((pid) => {
      const [, kibibytes] =
        /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
      return Math.round(Number(kibibytes) / 1024);
    });
    const size = Math.round(statSync(join(folder.path, name)).size / 1e6);
    console.log(`${name}, ${size} MB: ${time}; peak memory ${peaks.join(', ')} MiB`);
  }
}

/** Returns the CPU seconds of a process, with those of its children that have ended. */
function cpuOf(pid: number | string | null): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks) / 100, 0);
}
