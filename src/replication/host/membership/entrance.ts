import { hasCode, messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import type { ClusterId } from '../../../base/pure/ids.ts';
import { hexadecimal, type Random } from '../../../base/pure/prng.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { restoreWhenRoom } from '../../../base/system/restore-room.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { Member } from '../../raft/config.ts';
import type { Write } from '../../raft/effects.ts';
import { TOPIC } from '../../replica/topics.ts';
import { foundingWriteOnCopy, type InitialData } from '../groups/found-on-copy.ts';
import { membersIn } from '../groups/hosted-group.ts';
import {
  CLUSTER_GROUP,
  FIRST_GROUP,
  type NodeHostOptions,
  type NodePorts,
  type RestoredGroup,
} from '../node-ports.ts';
import type { Contacts } from './contacts.ts';
import { foundedGroup, foundingWrite, foundingWriteOfOne } from './founding.ts';
import type { JoinPlan } from './join-plan.ts';
import { Joiner } from './joiner.ts';

/** The pause between two attempts to record the cluster on a full disk. */
const FULL_RETRY_MS = 250;

/** What `Entrance` needs from its node. */
export interface EntranceParts {
  readonly options: NodeHostOptions;
  readonly ports: NodePorts;
  readonly scope: Scope;
  readonly contacts: Contacts;
  readonly self: () => Member;
  /** Records durably that the node belongs to `cluster`. @throws {QuorliteError} */
  readonly belongTo: (cluster: ClusterId) => void;
  /** Opens the cluster's group. `log` is null if the leader will send it. */
  readonly enter: (log: RestoredGroup | null) => void;
  readonly fail: (error: Error) => void;
}

/** Returns the id for a new cluster. */
export function newClusterId(random: Random): ClusterId {
  return hexadecimal(random, 32);
}

/** Brings a node that belongs to no cluster into one: it joins a cluster, or creates one. */
export class Entrance {
  readonly #parts: EntranceParts;
  #joiner: Joiner | null = null;
  /** Whether this node started without belonging to a cluster. */
  #isNew = false;
  /** If this node just created the first database from existing data: that database's log. */
  #first: RestoredGroup | null = null;

  constructor(parts: EntranceParts) {
    this.#parts = parts;
  }

  /** Deletes any database left behind by an interrupted attempt to create a cluster. */
  forgetFirst(): void {
    const { journal, snapshots, restored } = this.#parts.ports;
    this.#isNew = true;
    if (restored(FIRST_GROUP) !== null) journal.forget(FIRST_GROUP, () => {});
    snapshots.forget(FIRST_GROUP);
  }

  start(): void {
    this.#joiner = this.#makeJoiner();
    this.#joiner.start();
  }

  /**
   * Records the cluster, and then calls `proceed`. Returns its result, or null if the node has
   * failed, or calls it later because the disk is full.
   */
  belongTo<T>(cluster: ClusterId, proceed: () => T): T | null {
    const { belongTo, scope, fail } = this.#parts;
    try {
      belongTo(cluster);
    } catch (error) {
      const again = (): void => void this.belongTo(cluster, proceed);
      if (hasCode(error, 'disk-full')) scope.after(FULL_RETRY_MS, again);
      else fail(QuorliteError.from(error, 'disk'));
      return null;
    }
    return proceed();
  }

  setJoinPlan(plan: JoinPlan): void {
    this.#joiner?.setJoinPlan(plan);
  }

  /** The log with which the first database opens, or null if it has none yet. */
  get firstLog(): RestoredGroup | null {
    return this.#first ?? (this.#isNew ? null : this.#parts.ports.restored(FIRST_GROUP));
  }

  set firstLog(log: RestoredGroup) {
    this.#first = log;
  }

  #makeJoiner(): Joiner {
    const { clock, logger, transport, calls } = this.#parts.ports;
    return new Joiner({
      scope: this.#parts.scope,
      self: this.#parts.self(),
      joinAs: this.#parts.options.joinAs,
      timeoutMs: this.#parts.options.joinTimeoutMs,
      plan: this.#parts.contacts.plan,
      clock,
      logger,
      port: {
        connected: () => transport.connected(),
        askToJoin: (to, body, timeoutMs, done) => {
          const question = { group: CLUSTER_GROUP, topic: TOPIC.join, body, timeoutMs };
          calls.call(to, question, (result) => {
            done(result.ok ? { body: result.body } : { error: result.message });
          });
        },
        bootstrap: (members) => {
          const { initialData } = this.#parts.options;
          if (initialData === null) this.#bootstrap(foundingWrite(members));
          else this.#parts.scope.spawn(this.#bootstrapOn(initialData, members));
        },
        adopt: (cluster, members) => {
          this.belongTo(cluster, () => {
            logger.info?.('Joined the cluster', { cluster });
            this.#parts.contacts.meet(members);
            this.#parts.enter(null);
          });
        },
        refused: (reason) => {
          const colon = reason.indexOf(': ');
          const code = reason.startsWith('not-ready') ? 'not-ready' : 'not-member';
          this.#parts.fail(new QuorliteError(code, reason.slice(colon + 2)));
        },
      },
    });
  }

  /** Creates a cluster whose first database starts with the given initial data. */
  async #bootstrapOn(
    { write, isOptional }: InitialData,
    members: readonly Member[],
  ): Promise<void> {
    const { snapshots, journal, logger } = this.#parts.ports;
    let first: Write;
    try {
      first = await restoreWhenRoom(this.#parts.scope, () =>
        foundingWriteOnCopy(FIRST_GROUP, members, snapshots, write),
      );
    } catch (error) {
      if (isOptional && !this.#parts.scope.isStopped) {
        const reason = messageOf(error);
        const message = `The cluster has started empty, without its initial data: ${reason}`;
        problemsOf(logger).raise({ kind: 'initial-data-missing', message, fields: { reason } });
        this.#bootstrap(foundingWrite(members));
      } else this.#parts.fail(QuorliteError.from(error, 'disk'));
      return;
    }
    if (this.#parts.scope.isStopped) return;
    this.#first = foundedGroup(first);
    journal.append(FIRST_GROUP, first, () => {});
    this.#bootstrap(foundingWriteOfOne(this.#parts.self(), members));
  }

  /** Creates a cluster. Makes the first log entry durable before announcing the cluster. */
  #bootstrap(write: Write): void {
    const { journal, logger } = this.#parts.ports;
    journal.append(CLUSTER_GROUP, write, () => {
      const cluster = newClusterId(this.#parts.ports.random);
      this.belongTo(cluster, () => {
        const log = foundedGroup(write);
        const members = membersIn(log).map(({ id }) => id);
        logger.info?.('Created a new cluster', { cluster, members });
        this.#parts.enter(log);
      });
    });
    journal.flush();
  }
}
