// npm run build && QUORLITE_TEST_BUILT=1 unshare -m node bench/volume/xattrs.ts \
//   [--against 271b510a] [--rows append,commit-wal] [--seconds 2]
// Measures writes on a volume of three nodes, without and with extended attributes, beside a commit
// that has none. It also counts their FUSE calls. It needs root, strace, setfacl and setfattr.

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { parseArgs } from 'node:util';

import { checkout } from '../../scripts/release/checkout.ts';
import { sh } from '../../test/volume/volume-test.ts';
import { compareSites, type RowAction } from './rounds.ts';
import { volumeSite } from './sites.ts';

const LINE = Buffer.alloc(200, 'x');
const COUNTED_ACTIONS = 100;
const IDLE = (): string => 'exec sleep 3600';

/** How strace shows a request for `getxattr`: four bytes of length, and the opcode 22. */
const GETXATTR = /"(?:\\x..){4}\\x16/g;
const REQUEST = /"(?:\\x..){8}"/g;

/** Each row makes its files in a directory of its own. */
const ROWS: Readonly<Record<string, (directory: string) => RowAction>> = {
  append: (directory) => {
    const log = openLog(directory);
    return () => fs.writeSync(log, LINE);
  },
  'stat-append': (directory) => {
    const log = openLog(directory);
    return () => fs.writeSync(log, LINE, 0, LINE.length, fs.fstatSync(log).size);
  },
  'commit-wal': (directory) => commitIn(directory, 'WAL'),
  'commit-journal': (directory) => commitIn(directory, 'DELETE'),
  'new-file': (directory) => () => fs.writeFileSync(`${directory}/${randomUUID()}`, LINE),
};

const { values } = parseArgs({
  options: {
    against: { type: 'string', default: '271b510a' },
    rows: { type: 'string', default: Object.keys(ROWS).join() },
    seconds: { type: 'string', default: '2' },
  },
});
const wanted = values.rows.split(',');
const roundMs = 1000 * Number(values.seconds);
if (!wanted.every((row) => row in ROWS))
  throw new Error(`The rows are ${Object.keys(ROWS).join()}`);
if (!(roundMs > 0)) throw new Error('--seconds must be above 0');
const script = `${await checkout(values.against)}/dist/cli/main.js`;
await using stack = new AsyncDisposableStack();
const earlier = await volumeSite(stack, IDLE, { script });
const present = await volumeSite(stack, IDLE);
const extended = { ...present, name: 'with attributes' };
const sites = [{ ...earlier, name: values.against }, { ...present, name: 'plain' }, extended];
for (const [row, prepare] of Object.entries(ROWS).filter(([name]) => wanted.includes(name))) {
  const contenders = [];
  for (const site of sites) {
    const directory = fs.mkdtempSync(`${site.folder}/${row}-`);
    if (site === extended) await sh(directory, 'setfacl -m d:u:1234:rw .');
    contenders.push({ site, action: prepare(directory) });
    if (site === extended) await sh(directory, 'find . -exec setfattr -n user.a -v 1 {} +');
  }
  await compareSites({ row, clients: 1, roundMs, warmUpMs: roundMs }, contenders);
  for (const { site, action } of contenders)
    console.log(`${row}, ${site.name}: ${await countCalls(site.mountPid, action)}`);
}

function openLog(directory: string): number {
  return stack.adopt(fs.openSync(`${directory}/log`, 'w'), fs.closeSync);
}

function commitIn(directory: string, journalMode: string): RowAction {
  const db = stack.use(new DatabaseSync(`${directory}/app.db`));
  db.exec(`PRAGMA journal_mode = ${journalMode}; PRAGMA synchronous = FULL; CREATE TABLE t (v)`);
  const insert = db.prepare('INSERT INTO t VALUES (randomblob(100))');
  return () => insert.run();
}

/** Describes the requests that the mount reads for one action. */
async function countCalls(mountPid: number, action: RowAction): Promise<string> {
  using directory = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-bench-`);
  const file = `${directory.path}/trace`;
  const filter = ['-e', 'trace=read', '-P', '/dev/fuse', '-xx', '-s', '8'];
  const strace = spawn('strace', ['-f', '-p', String(mountPid), '-o', file, ...filter]);
  await once(strace.stderr, 'data');
  for (let count = 0; count < COUNTED_ACTIONS; count++) action();
  strace.kill();
  await once(strace, 'exit');
  const trace = fs.readFileSync(file, 'latin1');
  const each = (pattern: RegExp): number => [...trace.matchAll(pattern)].length / COUNTED_ACTIONS;
  return `${each(REQUEST)} FUSE calls, of which ${each(GETXATTR)} are getxattr`;
}
