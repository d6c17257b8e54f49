// What make.ts and the tests share. Nodes have the directories and addresses of ../0.6/nodes.ts.

import type { Program } from '../../cluster/program.ts';
import { sh } from '../../volume/volume-test.ts';
import { contentOf } from '../0.4/setup.ts';
import { killMachines } from '../0.5/machines.ts';
import { commandLineOf, describeExport, setVariables, WITNESS } from '../0.6/nodes.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';

/** The rows of `main`, and the entries of the volume `shop`. */
export interface ShopContent {
  readonly main: string;
  readonly shop: readonly string[];
}

/** The table that `commit` and `contentOf` use. */
export const ITEMS = 'CREATE TABLE IF NOT EXISTS item (id INTEGER PRIMARY KEY, value TEXT)';

/** The fields of `GET /volumes` that are stored settings. */
const SETTINGS = 'volume kind owner exclude cache acceptLocal appVersion maxBytes claim'.split(' ');

/** Unpacks kept data, and sets the clock to an hour after it was written. */
export async function restore<Expected extends { readonly endMs: number }>(
  stack: AsyncDisposableStack,
  name: string,
): Promise<[Site, Expected]> {
  const [site, expected] = await restoreData<Expected>('0.7', name);
  stack.use(site);
  stack.defer(() => killMachines(site));
  site.setClock(expected.endMs + 3_600_000);
  site.env['QUORLITE_URL'] = `http://${address(1)}`;
  return [site, expected];
}

/** Starts one of two nodes with data, or their witness. None keeps a log behind a checkpoint. */
export function startWithWitness(site: Site, n: number): Program {
  const role = n === WITNESS ? '--role witness' : '--bootstrap-expect 2';
  const cluster = `--join ${address(6)},${address(7)} --trailing-bytes 0 ${role}`;
  return site.start(commandLineOf(n, cluster));
}

/** Starts one of three voters with an encrypted archive. */
export function startWithArchive(site: Site, n: number): Program {
  setVariables(site);
  const peers = `--join ${address(6)},${address(7)},${address(8)} --bootstrap-expect 3`;
  return site.start(commandLineOf(n, `${peers} --archive file://${site.path('archive')}`));
}

/** Returns a script that adds a blob, a small file and a row, which all contain `word`. */
export function writesOf(word: string): string {
  return `printf '%-4095s\\n' $(seq -f '${word}%g' 50) >> large; echo ${word} > ${word}
    sqlite3 app.db "CREATE TABLE IF NOT EXISTS t (x); INSERT INTO t VALUES ('${word}')"`;
}

/** Returns what node `n` serves. */
export async function shopContentOf(site: Site, n: number): Promise<ShopContent> {
  return {
    main: await contentOf(site, 'main', n),
    shop: await describeExport(site, 'shop', '--url', `http://${address(n)}`),
  };
}

/** Returns the stored settings of all volumes. */
export async function listSettings(site: Site): Promise<object[]> {
  const { stdout } = await site.call(['volume', 'status', '--json']);
  const { volumes } = JSON.parse(stdout) as { volumes: Record<string, unknown>[] };
  return volumes.map((volume) =>
    Object.fromEntries(Object.entries(volume).filter(([name]) => SETTINGS.includes(name))),
  );
}

/** Kills all nodes, and removes their sockets and links, which a pack cannot hold. */
export async function killForPack(site: Site): Promise<void> {
  await killMachines(site);
  await sh(site.directory, 'rm -rf mounts pod; find . -type s -delete');
}
