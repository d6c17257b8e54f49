import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { decodeError, encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { VERSION } from '../../base/pure/version.ts';
import { isTransient } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import type { HistoryPart } from '../../database/changes/history-files.ts';
import { runErrand } from '../../database/relay/errands.ts';
import { RelayLink } from '../../database/relay/link.ts';
import { RemoteDatabase, type RemoteParts } from '../../database/relay/remote-database.ts';
import { encodePart, type FormerNodes, OLDEST } from '../../database/requests/changes.ts';
import type { HeldDatabase } from '../../database/requests/held-database.ts';
import type { NodeView } from '../../database/requests/request.ts';
import { moved } from '../../database/state/failure.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { type Respond, type Rpc, rpcOver } from '../../replication/peer/rpc.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { idsIn, mayHave, servesAlone } from '../catalog/placement/placement.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import type { DatabaseNode } from '../local/database-node.ts';

/** How long a node waits for a database that another node already knows of. */
const FIND_MS = 1000;

/** How long the leader of a group waits for the catalog before it tries again. */
const CATCH_UP_MS = 10_000;

interface RemotesParts {
  readonly node: DatabaseNode;
  readonly clock: Clock;
  readonly scope: Scope;
}

/** The node's copy of the catalog. */
interface CatalogView {
  readonly catalog: Catalog;
  catchUp(timeoutMs: number): Promise<void>;
}

/** Connects this node with the databases that are on some nodes only, in both directions. */
export class Remotes {
  readonly #parts: RemotesParts;
  readonly #agent: CatalogView;
  readonly #rpc: Rpc;
  readonly #shared: RemoteParts;
  readonly #databases = new Map<GroupId, RemoteDatabase>();

  constructor(parts: RemotesParts, agent: CatalogView) {
    const { node, clock, scope } = parts;
    const { groups } = node.host;
    this.#parts = parts;
    this.#agent = agent;
    this.#rpc = rpcOver(node.opened.calls, CLUSTER_GROUP);
    const errands = { find: (group: GroupId) => this.#find(group), temporary: node.uploads };
    this.#shared = {
      link: new RelayLink(
        this.#rpc,
        () => node.id,
        (...asked) => runErrand(errands, ...asked),
      ),
      clock,
      disk: node.uploads.disk,
      searchMs: 3 * node.electionTimeoutMs,
      nodesOf: (group) => this.#nodesOf(group),
      isSick: (id) => node.opened.disks.isSick(id),
      ownLeaderOf: (group) => {
        const own = node.held.get(group)?.inside;
        return own?.isVoter === true ? (own.leader()?.id ?? null) : null;
      },
      viewOf: (id) => this.#viewOf(id),
      statusOf: (group) => node.statusWithoutReplica(group, groups.endElsewhere(group).index),
      remove: (id, timeoutMs) =>
        new Promise((resolve, reject) => {
          node.host.requests.remove(id, timeoutMs, (error) =>
            error === null ? resolve() : reject(decodeError(error, 'membership')),
          );
        }),
    };
    this.#rpc.handle(TOPIC.formerChanges, (_from, body, answer) => this.#onAsked(body, answer));
    node.formerOf = (group) => this.#formerOf(group);
    groups.isElsewhere = (group) => this.#databases.has(group);
    groups.catchUp = (done): void =>
      scope.spawn(scope.succeeds(agent.catchUp(CATCH_UP_MS), isTransient).then(done));
  }

  /** Returns a way through other nodes to a group that is on some nodes only. */
  get(id: GroupId): RemoteDatabase | undefined {
    return this.#databases.get(id);
  }

  /** Call it when the row of a group has changed, or is gone. */
  follow(id: GroupId, record: DatabaseRecord | undefined): void {
    const known = this.#databases.get(id);
    if (record !== undefined && record.placement !== null) {
      if (known === undefined) this.#databases.set(id, new RemoteDatabase(this.#shared, id));
      return;
    }
    if (known !== undefined) known.isRemoved = true;
    this.#databases.delete(id);
  }

  async #find(group: GroupId): Promise<HeldDatabase | undefined> {
    const { held } = this.#parts.node;
    if (!held.has(group))
      await this.#agent.catchUp(FIND_MS).catch(this.#parts.scope.tolerate(isTransient));
    return held.get(group);
  }

  #nodesOf(group: GroupId): readonly NodeId[] {
    this.#parts.scope.signal.throwIfAborted();
    const { members, id: self } = this.#parts.node;
    const record = this.#agent.catalog.databases.get(group);
    if (record === undefined) throw moved();
    const { placement, name } = record;
    // It is on its way back to all nodes.
    if (placement === null)
      return [self, ...members.map(({ id }) => id).filter((id) => id !== self)];
    const all = mayHave(placement);
    const ranks = [all.filter((one) => servesAlone(placement, one)), placement.nodes, all];
    const ids = [...new Set(ranks.flatMap((nodes) => idsIn(nodes, members)))];
    if (ids.length > 0) return ids;
    const remedy = 'Load it from a backup with the option "force", or drop it with that option';
    throw new QuorliteError('no-data', `No node of this cluster has a copy of ${name}. ${remedy}`);
  }

  #viewOf(id: NodeId): NodeView | null {
    const { node } = this.#parts;
    const member = node.members.find((one) => one.id === id);
    const peer = node.opened.transport.connected().find((one) => one.id === id);
    if (member === undefined || (peer === undefined && id !== node.id)) return null;
    const { clientAddress, peerAddress } = member;
    const state = { voter: false, leader: false, reachable: true, roundTripMs: 0, error: '' };
    return { id, clientAddress, peerAddress, version: peer?.version ?? VERSION, ...state };
  }

  #formerOf(group: GroupId): FormerNodes | null {
    const { node } = this.#parts;
    const { catalog } = this.#agent;
    const record = catalog.databases.get(group);
    if (record === undefined) return null;
    const { placement } = record;
    // The catalog forgets the former nodes of a database that goes back to all.
    const ids =
      placement === null
        ? node.members.map(({ id }) => id)
        : idsIn([...placement.former, ...mayHave(placement)], node.members);
    const isPlaced = placement !== null || record.placed > 0;
    return {
      nodes: isPlaced ? { kind: 'placed', ids } : { kind: 'members' },
      mayLackBefore: (index) => index > record.begins && node.formerChanges.mayLack(group),
      ask: (question, done) => {
        const body = new ByteWriter(16).u53(group).raw(question.body).view();
        if (question.to !== node.id)
          return this.#rpc.ask({ ...question, topic: TOPIC.formerChanges, body }, done);
        this.#onAsked(body, (error, answer) => done({ kind: 'answered', error, body: answer }));
        return () => {};
      },
    };
  }

  #onAsked(body: Uint8Array, answer: Respond): void {
    const { formerChanges } = this.#parts.node;
    const reader = new ByteReader(body);
    const group = reader.u53();
    const index = reader.varint() - 1;
    let part: HistoryPart | null;
    try {
      part =
        index === OLDEST
          ? formerChanges.beginning(group, reader.varint())
          : formerChanges.read(group, index);
    } catch (error) {
      answer(encodeError(QuorliteError.from(error, 'disk')), NO_BYTES);
      return;
    }
    if (part === null) answer('not-kept: This node does not have the requested changes', NO_BYTES);
    else answer(null, encodePart(part));
  }
}
