import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { Caller } from '../../base/pure/caller.ts';
import type { Clock } from '../../base/pure/clock.ts';
import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Respond, Rpc } from '../../replication/peer/rpc.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { type CursorRequest, gap } from '../changes/cursor.ts';
import type { HistoryPart } from '../changes/history-files.ts';
import type { KeptChanges } from '../changes/kept-changes.ts';
import { encodeRecords, readRecords } from '../changes/record.ts';
import { unpackBody } from '../state/entry.ts';
import { moved } from '../state/failure.ts';
import { outsideChain } from './no-data.ts';
import { sickDisk } from './outcome-errors.ts';

/** Timeout for fetching changes from another node, which needs at most one disk read to reply. */
const ASK_MS = 5000;

/** Delay before asking again for changes that another node may not have applied yet. */
const ASK_AGAIN_MS = 250;

/** Sent in place of a log index to ask another node where its change history starts. */
export const OLDEST: Index = -1;

/** Sent in place of a log index to ask another node where a new subscriber starts. */
const NEWEST: Index = Number.MAX_SAFE_INTEGER - 1;

/** The error with which a node answers if it has not applied the requested log index yet. */
const BEHIND = 'not-kept: This node does not have the requested changes yet';

const NOT_RECORDED = 'this database does not record changes. Set "changes" to true in its settings';

/**
 * Limit on the decompressed size of a response. It is needed because one compressed megabyte can
 * expand to gigabytes of rows.
 */
const UNPACKED_BYTES_MAX = 4_194_304;

/** A client's request for row changes. */
export interface ChangesRequest extends CursorRequest {
  /** If given, the request fails with `unknown-database` unless this group has the name. */
  readonly group?: GroupId;
  readonly caller?: Caller | undefined;
  /** If true, return the changes as they are stored, without converting them for clients. */
  readonly isStored?: boolean;
}

/** Converts changes from their stored form to the form that clients see. */
export type ShowChanges = (part: HistoryPart) => Promise<HistoryPart>;

/** The dependencies of `Changes`. */
export interface ChangesOptions {
  readonly replica: Replica;
  /** The local change history, or null if this node stores no data. */
  readonly kept: KeptChanges | null;
  /** Whether the database is closed because another one is replacing it. */
  readonly isClosed: () => boolean;
  /** Whether the database was renamed after a request with `epoch` had found it. */
  readonly isRenamed: (epoch: number) => boolean;
  readonly self: () => NodeId;
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly show?: ShowChanges | undefined;
  readonly former?: () => FormerNodes | null;
}

/** The nodes that may keep a database's changes from before a snapshot or a move. */
export interface FormerNodes {
  /** Only a database that has been on a team can have left changes on other nodes than its own. */
  readonly nodes:
    | { readonly kind: 'members' }
    | { readonly kind: 'placed'; readonly ids: readonly NodeId[] };
  /** Whether another node may have changes before `index` that this one has yet to fetch. */
  readonly mayLackBefore: (index: Index) => boolean;
  /** Carries the question that a member would get. */
  readonly ask: Rpc['ask'];
}

/** Reads row changes from this node, or from another node with a longer history. */
export class Changes {
  readonly #options: ChangesOptions;

  constructor(options: ChangesOptions) {
    this.#options = options;
    options.rpc.handle(TOPIC.changes, (_from, body, answer) => {
      this.#onAsked(new ByteReader(body).varint() - 1, answer);
    });
  }

  /** Waits for the next changes. Returns no records on timeout or if the client disconnects. */
  async read(request: ChangesRequest, epoch = 0): Promise<HistoryPart> {
    const { show } = this.#options;
    const part = await this.#read(request, epoch);
    return show === undefined || request.isStored === true ? part : show(part);
  }

  async #read({ after, timeoutMs, caller }: ChangesRequest, epoch: number): Promise<HistoryPart> {
    const { replica, clock, kept } = this.#options;
    await this.#checkKept();
    if (after === null && this.#options.isClosed()) throw moved();
    if (after === null)
      return { records: [], through: kept?.startAfter(replica.applied) ?? (await this.#newest()) };
    const deadline = clock.now() + timeoutMs;
    // The first entry has no changes, and the position after it does not mean "the oldest".
    for (let index = after === 0 ? Math.max(1, await this.#oldest()) : after; ;) {
      await this.#checkKept();
      if (this.#options.isRenamed(epoch)) throw moved();
      const { applied } = replica;
      const own = this.#readOwn(index);
      const part = own ?? (await this.#askOthers(index));
      const hasAdvanced = part.through > index;
      index = Math.max(index, part.through);
      if (part.records.length > 0) return unpackSome({ records: part.records, through: index });
      // What the other node has may end with entries that changed no rows.
      if (own === null && hasAdvanced && index < applied) continue;
      if (index > replica.applied) await this.#checkExists(index);
      // Wait for an entry that is not applied yet. `index` can be lower than `applied`, for example
      // after an election. Waiting for `index + 1` would then return at once and cause a busy loop.
      const leftMs = deadline - clock.now();
      const asksAgain = own === null && index < applied && leftMs > ASK_AGAIN_MS;
      const waitMs = asksAgain ? ASK_AGAIN_MS : leftMs;
      const end = await this.#wait(Math.max(index, applied) + 1, waitMs, caller);
      if (end === 'disconnected' || (end === 'timeout' && !asksAgain))
        return { records: [], through: index };
    }
  }

  /**
   * Throws if the cluster has no committed log entry at `index`. This node may be lagging, so it
   * catches up with the leader before it decides.
   */
  async #checkExists(index: Index): Promise<void> {
    const { replica, isClosed } = this.#options;
    if (!(await this.#catchUp()) || index <= replica.applied) return;
    // The position may come from this database's successor.
    if (isClosed()) throw moved();
    throw gap(
      'replaced',
      `the log ends before entry ${index}. The database may have been replaced`,
    );
  }

  /** Throws unless this node can serve changes. The setting may be on its way to this node. */
  async #checkKept(): Promise<void> {
    const { kept, replica, self } = this.#options;
    if (replica.isOutside && !replica.core.config.learners.includes(self()))
      throw outsideChain(replica);
    if (replica.isLeftBehind) throw sickDisk();
    const isOff = (): boolean => kept !== null && kept.after === null;
    if (!isOff()) return;
    const isCurrent = await this.#catchUp();
    if (!isOff()) return;
    if (isCurrent) throw gap('not-recorded', NOT_RECORDED);
    throw new QuorliteError(
      'no-leader',
      'leader not found: cannot tell whether changes are recorded',
    );
  }

  /** Resolves with whether this node has applied all entries that were committed before. */
  #catchUp(): Promise<boolean> {
    const { replica, clock } = this.#options;
    return new Promise((resolve) => {
      replica.read(clock.now() + ASK_MS, ({ kind }) => resolve(kind === 'ready'));
    });
  }

  /** Returns the log index just before the start of the longest change history on any node. */
  async #oldest(): Promise<Index> {
    const own = this.#options.kept?.after ?? Infinity;
    if (own === 0) return 0;
    const ids = this.#others;
    const others = await Promise.all(ids.map((to) => this.#ask(to, OLDEST)));
    const silent = ids.filter((_, at) => others[at] === 'no-answer');
    const oldest = Math.min(own, ...startsIn(others));
    return Number.isFinite(oldest) ? this.#oldestBefore(oldest, silent) : 0;
  }

  /**
   * Goes back from `reach` through the changes on former nodes, as long as they leave no gap. Those
   * nodes may keep older changes than the members have since deleted for their size.
   */
  async #oldestBefore(reach: Index, silent: readonly NodeId[]): Promise<Index> {
    const former = this.#options.former?.() ?? null;
    if (former === null) return reach;
    const via: Pick<Rpc, 'ask'> = {
      ask: (question, done) => {
        const body = new ByteWriter(16).raw(question.body).varint(reach).view();
        return former.ask({ ...question, body }, done);
      },
    };
    const ids = this.#idsOf(former, silent);
    const parts = await Promise.all(ids.map((to) => this.#ask(to, OLDEST, via)));
    const oldest = Math.min(reach, ...startsIn(parts));
    if (oldest < reach) return this.#oldestBefore(oldest, silent);
    const missed = ids.filter((_, at) => parts[at] === 'no-answer');
    if (former.nodes.kind === 'members') missed.push(...silent);
    if (missed.length > 0 && former.mayLackBefore(reach)) throw mayBeginEarlier(reach, missed);
    return reach;
  }

  /**
   * Asks another node for the log index at which a new subscription starts. A node that stores no
   * data must ask, because it cannot tell where the last transaction ends.
   */
  async #newest(): Promise<Index> {
    for (const to of this.#others) {
      const part = await this.#ask(to, NEWEST);
      if (typeof part !== 'string') return part.through;
      if (part === 'not-kept') throw gap('not-recorded', NOT_RECORDED);
    }
    throw new QuorliteError('not-ready', 'Cannot read the changes: no node with data is ready');
  }

  #readOwn(index: Index): HistoryPart | null {
    const { kept, replica, isClosed } = this.#options;
    const part = replica.damaged ? null : (kept?.read(index) ?? null);
    if (part === null || !isClosed()) return part;
    // This database is being replaced. A copy by release 0.2 uses the same indexes for different
    // entries. Do not advance `through` past the last change, or a
    // subscriber that resumes on the copy would skip writes.
    return { ...part, through: part.records.at(-1)?.index ?? Math.min(index, part.through) };
  }

  /** Waits for `index` to be applied. Returns why the wait ended. */
  #wait(
    index: Index,
    timeoutMs: number,
    caller: Caller | undefined,
  ): Promise<'applied' | 'timeout' | 'disconnected'> {
    const { replica, clock } = this.#options;
    if (timeoutMs <= 0) return Promise.resolve('timeout');
    return new Promise((resolve, reject) => {
      const endWait = replica.whenApplied(index, () => {
        timer.cancel();
        if (replica.applied >= index) resolve('applied');
        else reject(new QuorliteError('stopping', 'Cannot wait for changes: the node is stopping'));
      });
      const giveUp = (reason: 'timeout' | 'disconnected'): void => {
        timer.cancel();
        endWait();
        resolve(reason);
      };
      const timer = clock.after(timeoutMs, () => giveUp('timeout'));
      caller?.onDisconnect(() => giveUp('disconnected'));
    });
  }

  /** Asks the other nodes, one at a time, for the changes after `index`. */
  async #askOthers(index: Index): Promise<HistoryPart> {
    const silent: NodeId[] = [];
    let isAnyBehind = false;
    for (const { to, via } of this.#keepers(silent)) {
      const part = await this.#ask(to, index, via);
      if (typeof part !== 'string') return part;
      if (part === 'no-answer' && !silent.includes(to)) silent.push(to);
      isAnyBehind ||= part === 'behind';
    }
    // This node stores no data, and a node that does has not applied `index` yet. That node will
    // catch up, so return no changes instead of an error.
    if (isAnyBehind && this.#options.kept === null) return { records: [], through: index };
    if (silent.length > 0) throw notReachable(index, silent);
    const oldest = this.#options.kept?.after ?? null;
    const reason = oldest === null ? '' : `; the history starts after entry ${oldest}`;
    throw gap('expired', `the changes after entry ${index} are not kept any more${reason}`);
  }

  /** The other members that store data, with the leader first. */
  get #others(): readonly NodeId[] {
    const { replica, self } = this.#options;
    const { leader } = replica.leadership;
    return replica.core.config.members
      .filter(({ role }) => role !== 'witness')
      .map(({ id }) => id)
      .filter((id) => id !== self())
      .sort((a, b) => Number(b === leader) - Number(a === leader));
  }

  /**
   * Yields all nodes that may have changes which this one lacks, each with the way to ask it. The
   * caller adds those that do not answer to `silent`.
   */
  *#keepers(
    silent: readonly NodeId[],
  ): Generator<{ readonly to: NodeId; readonly via: Pick<Rpc, 'ask'> }> {
    const former = this.#options.former?.() ?? null;
    const self = this.#options.self();
    if (former !== null) yield { to: self, via: former };
    for (const to of this.#others) yield { to, via: this.#options.rpc };
    if (former === null) return;
    for (const to of this.#idsOf(former, silent)) if (to !== self) yield { to, via: former };
    // A former node may have handed its changes to this one meanwhile.
    yield { to: self, via: former };
  }

  /** Returns the nodes to ask for earlier changes. `silent` members have just failed to answer. */
  #idsOf({ nodes }: FormerNodes, silent: readonly NodeId[]): readonly NodeId[] {
    // A silent member of a team may only have lost its copy, and still answer for the changes.
    if (nodes.kind === 'placed') return nodes.ids;
    return [this.#options.self(), ...this.#others.filter((id) => !silent.includes(id))];
  }

  /** Requests changes from one node. Returns the changes, or the reason why there are none. */
  #ask(
    to: NodeId,
    index: Index,
    via: Pick<Rpc, 'ask'> = this.#options.rpc,
  ): Promise<HistoryPart | 'not-kept' | 'behind' | 'no-answer'> {
    const body = new ByteWriter(8).varint(index + 1).copy();
    return new Promise((resolve) => {
      const question = { to, topic: TOPIC.changes, body, timeoutMs: ASK_MS };
      via.ask(question, (answer) => {
        if (answer.kind !== 'answered') resolve('no-answer');
        else if (answer.error === null) resolve(decodePart(answer.body) ?? 'no-answer');
        else if (answer.error === BEHIND) resolve('behind');
        else resolve(answer.error.startsWith('not-kept') ? 'not-kept' : 'no-answer');
      });
    });
  }

  #onAsked(index: Index, answer: Respond): void {
    const { kept, replica } = this.#options;
    if (index === OLDEST && kept !== null && kept.after !== null) {
      answer(null, encodePart({ records: [], through: kept.after }));
      return;
    }
    if (index === NEWEST && kept !== null) {
      this.#read({ after: null, timeoutMs: 0 }, Infinity).then(
        (part) => answer(null, encodePart(part)),
        (error: unknown) => answer(encodeError(QuorliteError.from(error, 'not-ready')), NO_BYTES),
      );
      return;
    }
    const part = this.#readOwn(index);
    if (part === null) answer('not-kept: This node does not have the requested changes', NO_BYTES);
    else if (Math.max(part.through, replica.applied) < index) answer(BEHIND, NO_BYTES);
    else answer(null, encodePart(part));
  }
}

function startsIn(answers: readonly (HistoryPart | string)[]): Index[] {
  return answers.flatMap((part) => (typeof part === 'string' ? [] : part.through));
}

function mayBeginEarlier(index: Index, silent: readonly NodeId[]): QuorliteError {
  const text = `Cannot find the oldest changes: ${silent.join(', ')} did not answer`;
  const remedy = `Try again later, remove a node that is lost, or start after entry ${index}`;
  return new QuorliteError('not-kept', `${text}. ${remedy}`, { reason: 'unreachable' });
}

function notReachable(index: Index, silent: readonly NodeId[]): QuorliteError {
  const nodes = `${silent.length === 1 ? 'node' : 'nodes'} ${silent.join(', ')}`;
  const text = `Cannot read the changes after entry ${index}: no reachable node has them`;
  const remedy =
    'Try again later, or get the current data from a new backup and read only later changes';
  return new QuorliteError('not-kept', `${text}, and ${nodes} did not answer. ${remedy}`, {
    reason: 'unreachable',
  });
}

/**
 * Decompresses the records of `part` in order, and stops once their total size reaches
 * `UNPACKED_BYTES_MAX`. The remaining records are left out of the result.
 */
function unpackSome(part: HistoryPart): HistoryPart {
  const records = [];
  let bytes = 0;
  for (const packed of part.records) {
    if (bytes >= UNPACKED_BYTES_MAX) return { records, through: packed.index - 1 };
    const record = unpack(packed);
    records.push(record);
    bytes += record.bytes.length;
  }
  return { records, through: part.through };
}

function unpack(record: HistoryPart['records'][number]): HistoryPart['records'][number] {
  const bytes = unpackBody(record);
  if (bytes === null || bytes === 'newer')
    throw new QuorliteError(
      'wrong-version',
      'Cannot read changes written by a newer version of quorlite',
    );
  return { ...record, compression: 0, bytes };
}

/** Encodes a batch of changes: the last log index that it covers, followed by its records. */
export function encodePart({ records, through }: HistoryPart): Uint8Array {
  const bytes = encodeRecords(records);
  return new ByteWriter(bytes.length + 8).varint(through).raw(bytes).view();
}

function decodePart(bytes: Uint8Array): HistoryPart | null {
  const reader = new ByteReader(bytes);
  const through = reader.varint();
  const records = readRecords(reader);
  return reader.failed ? null : { records, through };
}
