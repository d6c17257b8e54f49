import { rmSync } from 'node:fs';
import { receiveMessageOnPort } from 'node:worker_threads';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { checkPackageFiles } from '../../../base/system/package-files.ts';
import { startWorker } from '../../../base/system/threads.ts';
import { emitWarning } from '../../../base/system/warning.ts';
import { readPlaceholder } from '../../../cluster/databases/placeholder.ts';
import { makeLinkDirectory } from '../../../server/driver/link-directory.ts';
import { type Link, LINK_VARIABLE } from '../../../server/driver/protocol.ts';
import { followFileCalls } from '../file-calls.ts';
import { matchesPattern } from './glob.ts';

/** What the thread that runs a node is started with. It answers with an error's text, or null. */
export interface NodeThreadData {
  readonly link: Link;
  /** Set to 1 after the answer. */
  readonly answered: Int32Array;
}

/** A node reads its journal before it answers. */
const START_MS = 120_000;

/** Returns the link that `quorlite run`, or an earlier `findLink`, has left. */
export function givenLink(): Link | null {
  const given = process.env[LINK_VARIABLE] ?? '';
  return given === '' ? null : (JSON.parse(given) as Link);
}

/**
 * Returns the link to this machine's node. Outside `quorlite run`, it first starts a node on
 * another thread, which later threads and child processes use too.
 *
 * @throws {QuorliteError} `configuration` if that node cannot start
 */
export function findLink(): Link {
  const link = givenLink() ?? startNode();
  process.env[LINK_VARIABLE] = JSON.stringify(link);
  followFileCalls(link);
  return link;
}

/** Whether the user has excluded the absolute path `file` from replication. */
export function isLocal({ local }: Pick<Link, 'local'>, file: string): boolean {
  if (isAlwaysLocal({ local }, file)) return true;
  const isHidden = local.some((pattern) => matchesPattern(unhidden(file), unhidden(pattern)));
  // Release 0.4 has replicated such files, and their data is in the cluster.
  return isHidden && readPlaceholder(file) === null;
}

/** Whether `file` is excluded even if it has a database. No wildcard then matches a leading dot. */
export function isAlwaysLocal({ local }: Pick<Link, 'local'>, file: string): boolean {
  return local.some((pattern) => pattern === file || matchesPattern(file, pattern));
}

/** Replaces the dot at the start of each name, which Node's wildcards do not match. */
function unhidden(file: string): string {
  return file.replaceAll('/.', '/\u0001');
}

function startNode(): Link {
  checkPackageFiles('open the database');
  const directory = makeLinkDirectory();
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const link = { socket: `${directory}/node`, outdated: `${directory}/outdated`, local: [] };
  const answered = new Int32Array(new SharedArrayBuffer(4));
  const data: NodeThreadData = { link, answered };
  // Under --permission, a node could not sync its files.
  const { worker, port } = startWorker('workers/node', { data, ignoresCommandLine: true });
  // Its socket closes with it, so the next call of a driver fails.
  worker.on('error', (error) => emitWarning(`The thread of quorlite has ended: ${String(error)}`));
  worker.unref();
  Atomics.wait(answered, 0, 0, START_MS);
  const answer = receiveMessageOnPort(port);
  port.close();
  if (answer?.message === null) return link;
  void worker.terminate();
  throw new QuorliteError(
    'configuration',
    (answer?.message as string | undefined) ?? 'the node has not started',
  );
}
