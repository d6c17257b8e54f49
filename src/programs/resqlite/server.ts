import type { Socket } from 'node:net';

import { Metadata, ServerCredentials } from '@grpc/grpc-js';

import { replaceFile } from '../../base/disk/replace-file.ts';
import { makeServer } from '../../base/net/grpc-listener.ts';
import { decodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { NodeDisk, RaftNode, type RaftNodeOptions } from '../../replication/standalone/index.ts';
import { limitCalls } from '../../server/grpc/limits.ts';
import { type ResqliteRequest, resqliteServices } from '../../server/grpc/resqlite.ts';
import { NotLeaderError } from '../../server/grpc/status.ts';
import { BodyBudget } from '../../server/http/body-budget.ts';
import { MachineWithFunctions } from './functions.ts';
import { KEY_METADATA, MEMBERS_METADATA, REMOVE_COMMAND } from './protocol.ts';
import { RaftTransport } from './raft-transport.ts';
import type { Outcome } from './statement-machine.ts';

/** Maximum number of concurrent calls. Further calls are rejected. */
const CALLS_MAX = 4096;

/**
 * Memory limit for all partly received requests together. A separate limit of the same size applies
 * to responses that have not been sent yet.
 */
const BUFFERED_BYTES_MAX = 268_435_456;

/** The options of `startServer`. There is no `id` option, because the address serves as the id. */
export interface ServerOptions extends Omit<RaftNodeOptions, 'machine' | 'ports' | 'id'> {
  /** The path of a module with SQL functions, or null. */
  readonly functions: string | null;
  readonly logger: Logger;
}

/** A running node. */
export interface Server {
  readonly node: RaftNode;
  /** Writes a snapshot, stops the node, and exports the database to `main.db`. */
  stop(): Promise<void>;
}

/** Starts a node that serves other nodes and gRPC clients on one address. */
export async function startServer(options: ServerOptions): Promise<Server> {
  const machine = await MachineWithFunctions.load(options.functions);
  // The transport accepts the connections, so it exists before the first call.
  let transport: RaftTransport;
  const services = resqliteServices(
    async (request) => answer(await opening, machine, request),
    options.logger,
    (...call: Parameters<RaftTransport['onCall']>) => transport.onCall(...call),
  );
  const limited = limitCalls({
    callsMax: CALLS_MAX,
    arriving: new BodyBudget(BUFFERED_BYTES_MAX),
    unread: new BodyBudget(BUFFERED_BYTES_MAX),
  });
  const injector = makeServer({ services, interceptors: [limited] }).createConnectionInjector(
    ServerCredentials.createInsecure(),
  );
  const clients = {
    accept: (socket: Socket) => injector.injectConnection(socket),
    close: () => injector.destroy(),
  };
  const opening: Promise<RaftNode> = RaftNode.open({
    ...options,
    machine,
    ports: { transport: (tcp) => (transport = new RaftTransport(tcp, clients)) },
  });
  const node = await opening;
  const stop = async (): Promise<void> => {
    await node.compact();
    await node.close();
    if ((await node.stopped) !== null) return;
    replaceFile(new NodeDisk(), `${options.directory}/main.db`, machine.file);
  };
  return { node, stop };
}

async function answer(
  node: RaftNode,
  machine: MachineWithFunctions,
  { kind, sql, database, call }: ResqliteRequest,
): Promise<string[][]> {
  const metadata = new Metadata();
  metadata.set(MEMBERS_METADATA, node.members.map(({ address }) => address).join(','));
  call.sendMetadata(metadata);
  if (database !== '' && database !== 'main') {
    throw new QuorliteError(
      'unknown-database',
      `Cannot use ${database}: the only database is main`,
    );
  }
  if (node.leader !== node.id) {
    throw new NotLeaderError(node.members.find(({ id }) => id === node.leader)?.address ?? '');
  }
  if (kind === 'query') {
    await node.read();
    return rowsOf(machine.query(sql));
  }
  const [, removed] = REMOVE_COMMAND.exec(sql.trim()) ?? [];
  if (removed !== undefined) {
    await node.remove(removed);
    return [];
  }
  const key = String(call.metadata.get(KEY_METADATA)[0] ?? '');
  const result = await node.propose(machine.commandOf(sql), { key });
  return rowsOf(JSON.parse(decodeText(result)) as Outcome);
}

function rowsOf(outcome: Outcome): string[][] {
  if ('error' in outcome) throw new QuorliteError('sql', outcome.error);
  return outcome.rows;
}
