import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type Socket } from 'node:net';

import { messageOf } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import type { CopyJobs } from './copy-jobs.ts';
import { encodeJobMessage, jobSocketIn } from './protocol.ts';

/** The node that answers `quorlite exec`. */
export interface JobHost {
  readonly id: NodeId;
  readonly directory: string;
  readonly runsEverywhere: boolean;
  readonly logger: Logger;
  readonly activeNode: () => NodeId | null;
  /** The jobs of this node's latest copy. */
  readonly jobs: () => CopyJobs | null;
}

/** The jobs that can run at a time. Each takes a descriptor of the node. */
export const JOBS_MAX = 256;

/** Listens in the data directory. If that cannot have a socket, it warns, and the node goes on. */
export async function serveJobs(host: JobHost): Promise<Disposable> {
  const server = createServer((client) => greet(host, client));
  server.maxConnections = JOBS_MAX;
  try {
    const socket = jobSocketIn(host.directory);
    server.once('close', () => socket[Symbol.dispose]());
    // The node has locked the directory, so only a dead one can have left this.
    fs.rmSync(socket.path, { force: true });
    await once(server.listen(socket.path), 'listening');
    fs.chmodSync(socket.path, 0o600);
    server.on('error', ({ message }) => host.logger.warn?.('Cannot accept a job', { message }));
  } catch (error) {
    server.close();
    host.logger.warn?.('quorlite exec will not work on this node', { reason: messageOf(error) });
  }
  return { [Symbol.dispose]: () => server.close() };
}

function greet(host: JobHost, client: Socket): void {
  const { id, runsEverywhere } = host;
  const jobs = host.jobs();
  const active = runsEverywhere ? id : host.activeNode();
  // A failed connection also closes, which ends its job.
  client.on('error', () => {});
  if (active === id && jobs?.isOpen === true) {
    const { access, entrance } = jobs;
    client.write(encodeJobMessage({ kind: 'active', access, entrance, runsEverywhere }));
    jobs.add(client);
    return;
  }
  const isStandby = active !== null && active !== id;
  client
    .resume()
    .end(encodeJobMessage(isStandby ? { kind: 'standby', active } : { kind: 'later' }));
}
