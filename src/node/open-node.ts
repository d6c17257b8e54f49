import { NodeDisk } from '../base/disk/node-disk.ts';
import { messageOf, QuorliteError } from '../base/pure/errors.ts';
import { withProblems } from '../base/pure/problems/list.ts';
import { SYSTEM_CLOCK, SystemRandom } from '../base/system/system.ts';
import type { Access } from '../cluster/archive/encrypted-store.ts';
import { CatalogTable } from '../cluster/catalog/table.ts';
import type { ClusterParts } from '../cluster/databases/cluster-parts.ts';
import { NodeDatabases } from '../cluster/databases/databases.ts';
import { loadRecovery, type Recovery } from '../cluster/databases/recovery.ts';
import { DatabaseNode } from '../cluster/local/database-node.ts';
import type { NodeOptions, RunningNode } from '../cluster/local/node-options.ts';
import { Users } from '../cluster/users/users.ts';
import { THREADED_SQL } from '../database/open.ts';
import { inlineExtents } from '../volume/past/inline.ts';
import { Pins } from '../volume/pin/pins.ts';
import { beginUpgrade } from './upgrade/index.ts';

/**
 * Starts a node: opens its data directory, listens for peers, and resumes or joins a cluster.
 * Normally resolves when the databases are usable. If the node must wait for other nodes, the
 * promise resolves early, and requests fail with `not-ready` until the node has joined.
 *
 * `onEntered` is called once the node is a member. A rejection stops the node.
 *
 * The caller can pass `prepared` databases, for example to start an HTTP server first.
 *
 * @throws {QuorliteError} the same errors as `beginUpgrade` and `DatabaseNode.open`
 */
export async function openNode(
  given: NodeOptions & {
    readonly onEntered?: ((parts: ClusterParts) => Promise<void>) | undefined;
    /** Where a recovered node looks for newer data. */
    readonly archiveAccess?: Access | null | undefined;
  },
  prepared: NodeDatabases | null = null,
): Promise<RunningNode> {
  const logger = withProblems(given.logger, given.ports?.clock ?? SYSTEM_CLOCK);
  const options = { ...given, logger };
  const databases = prepared ?? makeDatabases({ ...options, users: new Users([]) });
  // The upgrade reads the real file system.
  const upgrade = options.ports?.disk === undefined ? await beginUpgrade(options) : null;
  await planIfMissing(options);
  const stopping = new AbortController();
  const entered = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<Error | null>();
  const leave = (reason: string): void => {
    stopping.abort();
    databases.leave(new QuorliteError('stopping', `This node has stopped: ${reason}`));
  };
  const finish = async (parts: ClusterParts, recovery: Recovery): Promise<void> => {
    const { finishRecovery } = await import('./recovery/finish.ts');
    await finishRecovery(parts, recovery, options.archiveAccess ?? null);
  };
  const complete = { ...options, inlineExtents };
  const node: DatabaseNode = await DatabaseNode.open(complete, {
    onEntered: (catalog) => {
      const enter = (): Promise<void> => {
        const parts = databases.enter(node, catalog, finish);
        if (!node.isWitness) node.pinGate = new Pins(parts);
        Promise.all([databases.recovering, options.onEntered?.(parts)]).catch(
          async (error: unknown) => {
            if (stopping.signal.aborted) return;
            await node.stop(() => leave(messageOf(error)));
            ended.resolve(QuorliteError.from(error, 'disk'));
          },
        );
        return entered.promise;
      };
      if (upgrade === null) void enter();
      else {
        const parts = { node, enter, databases, signal: stopping.signal };
        void upgrade.finish({ ...parts, catalog: new CatalogTable(catalog, new SystemRandom()) });
      }
    },
    onStopped: (error) => {
      leave(error.message);
      ended.resolve(error);
    },
  });
  databases.wait(() => node.status(null), entered.resolve);
  if (node.opened.start() && (upgrade?.isAlone ?? true))
    await Promise.race([entered.promise, ended.promise]);
  return {
    databases,
    database: databases.main,
    id: node.id,
    peerAddress: node.host.self.peerAddress,
    entered: entered.promise,
    stopped: ended.promise,
    grpcAddressOf: (id) => node.grpcAddressOf(id),
    setJoinPlan: (plan) => {
      node.host.setJoinPlan(plan);
    },
    leaveCluster: () => node.leaveCluster(),
    stop: async () => {
      await node.stop(() => leave('shutdown was requested'));
      ended.resolve(null);
    },
  };
}

/**
 * Creates the object that manages a node's databases. Call this before opening the node. The object
 * updates `users` whenever the cluster's user accounts change.
 */
export function makeDatabases({
  logger,
  users,
  ports,
}: Pick<NodeOptions, 'logger' | 'ports'> & { readonly users: Users }): NodeDatabases {
  return new NodeDatabases({
    logger,
    users,
    random: ports?.random ?? new SystemRandom(),
    clock: ports?.clock ?? SYSTEM_CLOCK,
  });
}

/** The command of release 0.7 has left the plan of its recovery to the node. */
async function planIfMissing({ directory, logger, ports }: NodeOptions): Promise<void> {
  if (loadRecovery(ports?.disk ?? new NodeDisk(), directory)?.plan !== null) return;
  const { planAtStart } = await import('./recovery/finish.ts');
  const {
    disk,
    clock = SYSTEM_CLOCK,
    random = new SystemRandom(),
    sql = THREADED_SQL,
  } = ports ?? {};
  await planAtStart(directory, logger, disk && { disk, clock, random, sql });
}
