import fs from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import path from 'node:path';

import { messageOf } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import type { UnixAccount } from '../../../process/account.ts';
import { listenLocally } from '../../../process/local-socket.ts';
import type { InstanceJobs } from './instance-jobs.ts';
import { encodeJobMessage, jobSocketIn, userJobSocketOf } from './protocol.ts';

/** The node that answers `quorlite exec`. */
export interface JobHost {
  readonly id: NodeId;
  readonly directory: string;
  readonly runsEverywhere: boolean;
  readonly account: UnixAccount | null;
  readonly hostname: string | null;
  readonly isStopped: () => boolean;
  readonly logger: Logger;
  readonly activeNode: () => NodeId | null;
  /** The jobs of this node's latest instance. */
  readonly jobs: () => InstanceJobs | null;
}

/** The jobs that can run at a time. Each takes a descriptor of the node. */
export const JOBS_MAX = 256;

/**
 * Listens in the data directory, and for the application's user. If a socket cannot be made, it
 * warns, and the node goes on.
 */
export async function serveJobs(host: JobHost): Promise<Disposable> {
  const { account, directory } = host;
  const own = await listen(host, 'on this node', (server) =>
    listenLocally(server, jobSocketIn(directory)),
  );
  const ofUser =
    account &&
    (await listen(host, "for the application's user", async (server) => {
      const socket = userJobSocketOf(directory);
      const made = fs.mkdirSync(path.dirname(socket), { recursive: true });
      if (made !== undefined) fs.chmodSync(made, 0o755);
      await listenLocally(server, socket);
      fs.chownSync(socket, account.uid, account.gid);
    }));
  return {
    [Symbol.dispose]() {
      own.close();
      ofUser?.close();
    },
  };
}

async function listen(
  host: JobHost,
  where: string,
  open: (server: Server) => Promise<void>,
): Promise<Server> {
  const server = createServer((client) => greet(host, client));
  server.maxConnections = JOBS_MAX;
  try {
    await open(server);
    server.on('error', ({ message }) => host.logger.warn?.('Cannot accept a job', { message }));
  } catch (error) {
    server.close();
    const message = `quorlite exec will not work ${where}: ${messageOf(error)}`;
    problemsOf(host.logger).raise({ kind: 'run-setup', subject: `exec ${where}`, message });
  }
  return server;
}

function greet(host: JobHost, client: Socket): void {
  const { id, runsEverywhere, hostname } = host;
  const jobs = host.jobs();
  const active = runsEverywhere ? id : host.activeNode();
  // A failed connection also closes, which ends its job.
  client.on('error', () => {});
  if (active === id && jobs?.isOpen === true) {
    const { access, entrance } = jobs;
    const isStopped = host.isStopped();
    client.write(
      encodeJobMessage({ kind: 'active', access, entrance, runsEverywhere, hostname, isStopped }),
    );
    jobs.add(client);
    return;
  }
  const isStandby = active !== null && active !== id;
  client
    .resume()
    .end(encodeJobMessage(isStandby ? { kind: 'standby', active } : { kind: 'later' }));
}
