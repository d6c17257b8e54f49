import { replaceFile } from '../../../base/disk/replace-file.ts';
import { encodeText, equalBytes } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Address } from '../../../base/pure/ids.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import { nextTurn } from '../../../base/system/waiting.ts';
import { membersIn } from '../../../replication/host/groups/hosted-group.ts';
import { CLUSTER_GROUP, FIRST_GROUP } from '../../../replication/host/node-ports.ts';
import { type OpenedNode, openNode } from '../../../replication/host/open-node.ts';
import { TRANSPORT_NAMES } from '../../../replication/peer/transport-names.ts';
import {
  loadTunnel,
  type TransportFactory,
  type TransportName,
} from '../../../replication/peer/transports.ts';
import { CommandMachine } from '../../../replication/standalone/command-machine.ts';
import { FileState } from '../../../replication/standalone/file-state.ts';
import { newKey } from '../../../replication/standalone/kept-results.ts';
import { hostOptions, type RaftNodeOptions } from '../../../replication/standalone/options.ts';
import { Proposer } from '../../../replication/standalone/proposer.ts';
import { SharedTransport } from '../../../replication/standalone/shared-transport.ts';
import { memoryStore } from '../stores/memory.ts';
import { sqliteStore } from '../stores/sqlite.ts';
import { type StateOptions, StoreState, type VersionLoading } from '../stores/state.ts';
import type { OpenStore, Store } from '../stores/store.ts';
import { Catalog, isCoordinator } from './catalog.ts';
import { CraqClient } from './client.ts';
import { serveClients } from './http.ts';
import { ATTEMPT_MS } from './protocol.ts';
import { Service } from './service.ts';

/** The options of `startCoordinator`. */
export interface CoordinatorOptions extends Pick<
  RaftNodeOptions,
  'directory' | 'listen' | 'electionTimeoutMs' | 'compactBytes' | 'logger'
> {
  /** The `host:port` at which clients, nodes and coordinators can reach this process. */
  readonly address: Address;
  /**
   * To join an existing chain, set this to the address of one of its coordinators. If omitted, a
   * new chain is created.
   */
  readonly coordinator?: Address | undefined;
  /** How the processes of the chain talk to each other. All need the same. Default: `tcp`. */
  readonly transport?: TransportName | undefined;
}

/** The options of `startNode`. */
export interface NodeOptions extends CoordinatorOptions {
  readonly coordinator: Address;
  /** Opens the store for the node's objects. Default: `sqliteStore`. */
  readonly store?: OpenStore;
  /**
   * When to load the objects' version numbers into memory: at startup (`start`, the default), or
   * when each object is first used (`demand`).
   */
  readonly versions?: VersionLoading;
  /** The place at which the node joins the chain; 1 is the head. Default: after the tail. */
  readonly position?: number | undefined;
}

/** A running coordinator or node. */
export interface CraqProcess {
  /**
   * Resolves once the process has stopped. The value is the error that stopped it, or null after a
   * clean `close`.
   */
  readonly stopped: Promise<Error | null>;
  /**
   * Stops this coordinator or storage node. A storage node first leaves the chain, and rejoins the
   * chain at its next start.
   */
  close(): Promise<void>;
}

/**
 * Starts a coordinator, which stores the ordered list of chain members on disk and forwards writes
 * to the head of the chain.
 *
 * @example
 * const coordinator = await startCoordinator({ address: '127.0.0.1:1234', directory: 'c' });
 */
export function startCoordinator(options: CoordinatorOptions): Promise<CraqProcess> {
  // A coordinator is not a member of the chain, so its object store stays empty.
  return start({ ...options, role: 'voter', store: memoryStore, versions: 'demand' });
}

/**
 * Starts a storage node. In the background, the node copies the existing objects and then joins the
 * chain at `position`.
 *
 * @example
 * await startNode({ address: '127.0.0.1:1235', coordinator: '127.0.0.1:1234', directory: 'n' });
 */
export function startNode(options: NodeOptions): Promise<CraqProcess> {
  const { store = sqliteStore, versions = 'start' } = options;
  return start({ ...options, role: 'replica', store, versions });
}

interface Settings extends CoordinatorOptions, Required<Pick<NodeOptions, 'store' | 'versions'>> {
  readonly role: 'voter' | 'replica';
  readonly position?: number | undefined;
}

async function start(options: Settings): Promise<CraqProcess> {
  const { coordinator, position } = options;
  checkOptions(options);
  const ending = Promise.withResolvers<Error | null>();
  const catalog = new Catalog();
  let layouts: CommandMachine;
  let service: Service | null = null;
  const transport = await transportOf(options, () => service);
  const node: OpenedNode = await openNode({
    ...hostOptions({ ...options, join: coordinator === undefined ? [] : [coordinator] }),
    ports: { transport },
    openMachine: (group, place) => {
      if (group === FIRST_GROUP) return Promise.resolve(objects);
      layouts = new CommandMachine(new FileState(catalog, place));
      return Promise.resolve(layouts);
    },
    events: {
      onEntered: ({ replica }) => {
        const proposer = new Proposer(node, replica, layouts);
        catalog.feed(node.host.chains, replica, proposer);
        if (position !== undefined)
          void catalog.ask(
            { id: node.host.self.id, position, token: newKey() },
            proposer,
            node.clock,
          );
        node.host.groups.add({ group: FIRST_GROUP, founders: [], staysAwake: true });
      },
      onAwake: ({ replica }) => {
        const proposer = new Proposer(node, replica, objects);
        service = new Service({ node, catalog, replica, proposer, state });
      },
      onAsleep: () => {},
      onStopped: (error) => {
        service = null;
        ending.resolve(error);
      },
    },
  });
  const { store, state } = await openState(node, options);
  const objects = new CommandMachine(state);
  const stop = async (failure: Error | null): Promise<Error | null> => {
    catalog.withdraw();
    try {
      await node.stop();
      return failure;
    } finally {
      catalog.close();
      // A write to the store may be deferred. Let it run before closing.
      await nextTurn(SYSTEM_CLOCK);
      await store.close();
    }
  };
  const stopped = ending.promise
    .then(stop)
    .catch((error: unknown) => QuorliteError.from(error, 'disk'));
  node.start();
  return {
    stopped,
    close: async () => {
      ending.resolve(null);
      await stopped;
    },
  };
}

/** Returns the transport, which shares its port with the clients of `service`. */
async function transportOf(
  { address, transport = 'tcp' }: Settings,
  service: () => Service | null,
): Promise<TransportFactory> {
  const tunnel = transport === 'tcp' ? {} : { tunnel: await loadTunnel(transport) };
  const grpc = transport === 'grpc' ? await import('../../../replication/peer/grpc.ts') : null;
  const clients = serveClients((request) => {
    const answer = service()?.answer(request);
    if (answer !== undefined) return answer;
    throw new QuorliteError(
      'not-ready',
      `Cannot use ${address}: the node has not joined a replication chain. ` +
        'Check that the coordinator of the chain is running, and uses the same transport',
    );
  }, grpc?.tunnelIn ?? null);
  return (tcp) => new SharedTransport({ ...tcp, ...tunnel }, clients);
}

function checkOptions({ position = 1, transport = 'tcp' }: Settings): void {
  const refuse = (text: string): never => {
    throw new QuorliteError('configuration', `Cannot use the ${text}`);
  };
  if (!Number.isSafeInteger(position) || position < 1)
    refuse(`position ${position}: it must be an integer from 1, which is the head`);
  if (!TRANSPORT_NAMES.includes(transport))
    refuse(`transport ${transport}: choose one of ${TRANSPORT_NAMES.join(', ')}`);
}

/** Opens the node's stored state. A failure stops the node. */
async function openState(
  node: OpenedNode,
  options: Settings,
): Promise<{ store: Store; state: StoreState }> {
  const defer = (flush: () => void): void => {
    SYSTEM_CLOCK.defer(() => {
      try {
        flush();
      } catch (error) {
        node.host.fail(QuorliteError.from(error, 'disk'));
      }
    });
  };
  const place = { ...options, disk: node.disk, defer };
  let store: Store | undefined;
  try {
    checkRole(node, options);
    await checkChain(node, options);
    store = await options.store(options.directory);
    claim(store, node.host.self.incarnation, place);
    return { store, state: new StoreState(store, place) };
  } catch (error) {
    await node.stop();
    await store?.close();
    throw error;
  }
}

function checkRole({ host, storage }: OpenedNode, { role, directory }: Settings): void {
  const known = membersIn(storage.restored(CLUSTER_GROUP)).find(({ id }) => id === host.self.id);
  if (known === undefined || known.role === role || known.role === 'leaving') return;
  const owner = isCoordinator(known) ? 'a coordinator' : 'a node';
  throw new QuorliteError(
    'configuration',
    `Cannot use ${directory}: it is already the data directory of ${owner}`,
  );
}

/**
 * Throws if the data directory and the given coordinator belong to different chains. Without this
 * check, the node would ignore that coordinator and rejoin the chain recorded in the directory.
 */
async function checkChain(
  { host }: OpenedNode,
  { coordinator, directory }: CoordinatorOptions,
): Promise<void> {
  if (host.cluster === null || coordinator === undefined) return;
  const client = new CraqClient({ node: coordinator, timeoutMs: ATTEMPT_MS });
  // The coordinator may not have started yet. If it is unreachable, assume that it belongs to this
  // node's chain. If that is wrong, the handshake detects it when the node connects later.
  const { cluster } = await client.status().catch(() => host);
  client.close();
  if (cluster === host.cluster) return;
  const reason =
    `the data directory ${directory} belongs to another replication chain. ` +
    'Specify the coordinator of that chain, or use another data directory';
  throw new QuorliteError('wrong-cluster', `Cannot join ${coordinator}: ${reason}`);
}

const OWNER = 'owner';
const FORMAT = 1;

/**
 * Binds a key-value store to a node's data directory, so that they can only be used together. The
 * log in the directory holds only recent writes, and relies on this store for all older ones. With
 * an empty store or another node's store, the node would therefore have wrong data.
 *
 * @throws {QuorliteError} `configuration` if the store and the directory do not belong together
 */
export function claim(store: Store, incarnation: string, { disk, directory }: StateOptions): void {
  const refuse = (reason: string): never => {
    throw new QuorliteError('configuration', `Cannot use this store with ${directory}: ${reason}`);
  };
  const owner = encodeText(`${FORMAT} ${incarnation} ${store.isDurable ? 'durable' : 'volatile'}`);
  const found = store.get(OWNER);
  if (found === null ? store.keys('', 1).length > 0 : !equalBytes(found, owner)) {
    refuse('the store has data of another node, program or version. Give each node an empty store');
  }
  const path = `${directory}/store.owner`;
  if (!disk.exists(path)) {
    store.write(new Map([[OWNER, owner]]));
    store.sync();
    replaceFile(disk, path, owner);
  } else if (!equalBytes(disk.readAll(path), owner) || (store.isDurable && found === null)) {
    refuse(
      'this node kept its keys and values in another store before. ' +
        'Use that store, or start a new node with a new directory and a new store',
    );
  }
}
