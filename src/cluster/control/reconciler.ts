import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import { isExternal, isOperational } from '../../base/system/failures.ts';
import type { Alarm } from '../../base/system/scope.ts';
import { PEER_FORMAT_MIN, RELEASE_FORMAT } from '../../database/state/entry.ts';
import { Absence } from '../../replication/host/membership/absence.ts';
import type { Member } from '../../replication/raft/config.ts';
import { knowsArchive, readNotes } from '../catalog/archive-notes.ts';
import { notedEnd } from '../catalog/log-ends.ts';
import { type Action, isWaiting, nextActions, type Situation } from '../catalog/next-actions.ts';
import { mayHave, type Presence } from '../catalog/placement/placement.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import {
  abandon,
  abort,
  finish,
  noteDeparture,
  noteFormat,
  noteHeader,
  UPGRADE,
} from '../catalog/transitions.ts';
import { SPOOL_MS } from './history-keeping.ts';
import { NodeWatch } from './node-watch.ts';
import { HEADER_MS, type Parts, STEP_MS } from './parts.ts';
import { runPlacementRound } from './placement-round.ts';

/** The pause after a failed step, and between two looks at steps that wait for a node. */
const AGAIN_MS = 500;

/** An operation retires at most one group, and looks at this many for some that have expired. */
const EXAMINED_MAX = 64;

/**
 * Performs the steps that `nextActions` asks for while this node leads the catalog, and repeats
 * them until the catalog no longer asks. On every node, it also aborts what that node has given up.
 */
export class Reconciler {
  /** Fills a planned name from the archive. Null if this node has none to restore from. */
  restore: ((name: string) => Promise<void>) | null = null;
  /** Makes one round of attempts at a restore of volumes. Null while the node starts. */
  restoreVolumes: ((token: string) => Promise<void>) | null = null;
  readonly watch: NodeWatch;
  readonly #parts: Parts;
  readonly #absence: Absence;
  /** The steps that are under way, as JSON. */
  readonly #running = new Set<string>();
  /** The leaving nodes that a full disk has kept out of the catalog. */
  readonly #unwritten = new Set<Incarnation>();
  readonly #nextLook: Alarm;
  /** The retired group at which the last search for expired ones ended. */
  #examined = 0;
  #isPaused = false;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#nextLook = parts.scope.alarm(() => this.look());
    parts.scope.onStop(problemsOf(parts.logger).watch(() => this.#problems()));
    this.watch = new NodeWatch(parts);
    this.#absence = new Absence(
      parts.clock,
      (node) => node === parts.node.incarnation || parts.node.isConnected(node),
    );
  }

  /** What this node knows of the members. */
  get presence(): Presence {
    return this.watch.presence;
  }

  /** Starts the steps that are due. Call it after each change of the catalog. */
  look(): void {
    const { node, agent, scope } = this.#parts;
    if (this.#isPaused || scope.isStopped || !agent.isCurrent) return;
    this.watch.start();
    // A member that this node has not met can only return with a supported release.
    const formatOf = ({ incarnation }: Member): number =>
      node.host.formatOf(incarnation) ?? PEER_FORMAT_MIN;
    const situation: Situation = {
      ...this.presence,
      absentMs: (incarnation) => this.#absence.of(incarnation),
      format: Math.min(RELEASE_FORMAT, ...node.members.map(formatOf)),
      mayRestore: this.restore !== null,
    };
    const actions = node.isLeader ? nextActions(agent.catalog, situation) : [];
    for (const action of [...actions, ...this.#givenUp()]) this.#start(action);
    if (!node.isLeader || !isWaiting(agent.catalog)) return;
    this.#nextLook.set(AGAIN_MS);
  }

  #problems(): ProblemReport[] {
    const { catalog, isCurrent } = this.#parts.agent;
    const databases = catalog.planned.size;
    if (!isCurrent || this.#isPaused || databases === 0 || this.restore !== null) return [];
    return [{ kind: 'restore-unfinished', fields: { databases } }];
  }

  /**
   * Whether this node knows every database that may need the leaving node `id`. No database that
   * is created after the node's departure needs it. The catalog has the nodes of those with a
   * placement, and this node must be a member of the others.
   */
  knowsGroupsOf(id: NodeId): boolean {
    const { node, agent } = this.#parts;
    const { departures, databases } = agent.catalog;
    const { incarnation = '' } = node.members.find((member) => member.id === id) ?? {};
    if (!departures.has(incarnation) && !this.#unwritten.has(incarnation)) return false;
    return databases.values().every(({ id: group, settings, placement }) => {
      if (placement !== null) return !mayHave(placement).includes(incarnation);
      return settings.protocol === 'chain' || !node.host.groups.isJoining(group);
    });
  }

  /** Starts no step until the returned function is called. */
  pause(): () => void {
    this.#isPaused = true;
    return () => {
      this.#isPaused = false;
      this.look();
    };
  }

  /** The copies that this node has begun, and no longer works on. */
  #givenUp(): Action[] {
    const { node, agent } = this.#parts;
    const { unsettled, operations } = agent.catalog;
    const own = operations.filter(({ token }) => agent.staging.has(token)).map(({ made }) => made);
    return [...unsettled.values()]
      .filter(({ id, maker }) => maker === node.incarnation && !own.includes(id))
      .map(({ id }) => ({ kind: 'abort', id }));
  }

  #start(action: Action): void {
    const { agent, scope, logger } = this.#parts;
    const key = JSON.stringify(action);
    if (this.#running.has(key)) return;
    this.#running.add(key);
    const end = (): void => {
      this.#running.delete(key);
      this.look();
    };
    // The next look must see the effect of this step, or it would repeat the step.
    this.#perform(action)
      .then(() => agent.catchUp(STEP_MS))
      .then(end, (error: unknown) => {
        if (scope.isStopped) return;
        // A restore reads the archive.
        scope.expect(error, action.kind === 'restore' ? isExternal : isOperational);
        const fields = { step: key, reason: messageOf(error) };
        logger.info?.('A change of the databases has to wait', fields);
        scope.after(AGAIN_MS, end);
      });
  }

  async #perform(action: Action): Promise<unknown> {
    const { table, agent } = this.#parts;
    switch (action.kind) {
      case 'upgrade':
        return table.change(UPGRADE, STEP_MS);
      case 'note format':
        return table.change(noteFormat(action.format), STEP_MS);
      case 'restore':
        return this.restore?.(action.name);
      case 'restore volumes':
        if (this.restoreVolumes === null)
          throw new QuorliteError('not-ready', 'the node is still starting');
        return this.restoreVolumes(action.token);
      case 'align':
        return align(this.#parts, action.id);
      case 'abort':
        return table.change(abort(action.id, agent.catalog.isUpgraded), STEP_MS);
      case 'finish':
        return table.change(finish(action.token, this.#expired()), STEP_MS);
      case 'depart':
        return this.#depart(action.incarnation);
      case 'place':
        return runPlacementRound(this.#parts, this.watch);
    }
  }

  /** Some retired groups whose rows can go. Each call looks at the next few. */
  #expired(): GroupId[] {
    const { agent, node } = this.#parts;
    const isOld = ({ endedMs, settings }: DatabaseRecord): boolean =>
      endedMs !== null && node.clock.isExpired(endedMs, Math.max(settings.historyMs, SPOOL_MS));
    const next = [...agent.catalog.retired.values(this.#examined).take(EXAMINED_MAX)];
    this.#examined = next[EXAMINED_MAX - 1]?.id ?? 0;
    return next.filter(isOld).map(({ id }) => id);
  }

  async #depart(incarnation: Incarnation): Promise<void> {
    const { table, agent } = this.#parts;
    try {
      await table.change(noteDeparture(incarnation), STEP_MS);
    } catch (error) {
      // A node must be able to leave a full disk, on which no database can be created either.
      if (error instanceof QuorliteError && error.code === 'disk-full') {
        await agent.catchUp(STEP_MS);
        this.#unwritten.add(incarnation);
      }
      throw error;
    }
  }
}

/** Writes the header that the catalog asks for to a database's log, and records that. */
export async function align({ table, agent }: Parts, id: GroupId): Promise<void> {
  const [record, held] = [agent.catalog.databases.get(id), agent.accessTo(id)];
  if (record === undefined || held === undefined) return;
  // `quorlite recover` leaves a new database empty if the node had not received it yet. It must not
  // take the place of the old one then.
  const least = record.name === null ? record.begins : 0;
  try {
    const found = await held.use(({ headers }) => headers.set(record.header, HEADER_MS, least));
    const isArchived = found.end !== undefined && knowsArchive(await readNotes(table));
    const ended = isArchived ? notedEnd(id, found.end) : [];
    await table.change([...ended, ...noteHeader(id, record.header.revision, found)], STEP_MS);
  } catch (error) {
    if (!(error instanceof QuorliteError) || error.code !== 'not-kept') throw error;
    await table.change(abandon(id), STEP_MS);
  }
}
