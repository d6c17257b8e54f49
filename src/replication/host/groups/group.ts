import type { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Config } from '../../raft/config.ts';
import type { Leadership } from '../../raft/effects.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { Membership, type MembershipPort } from '../membership/membership.ts';
import { Transfers } from '../membership/transfers.ts';
import { handoffOf, type NodePorts } from '../node-ports.ts';
import { encodePong } from '../pong.ts';
import { SnapshotTraffic } from '../snapshots/snapshot-traffic.ts';
import { makeReplica, type ReplicaParts } from './make-replica.ts';
import { RoomWait } from './room-wait.ts';

/** Events that a group reports to its node. */
export interface GroupEvents {
  /** Called on an error that must stop the node. */
  fatal(error: Error): void;
  onConfig(config: Config): void;
  onLeadership(leadership: Leadership): void;
  /**
   * Called with true when this node's log may have lost entries that the node had acknowledged.
   * Called with false when the log is complete again.
   */
  onRecovering(recovering: boolean): void;
}

/**
 * This node's part of one replicated database. It holds the local replica, and handles membership
 * changes and snapshot transfers for that database.
 */
export class Group {
  readonly id: GroupId;
  readonly replica: Replica;
  readonly membership: Membership;
  readonly transfers: Transfers;
  readonly #snapshots: SnapshotTraffic;
  #roomWait: RoomWait | null = null;

  /** Creates the replica and registers it with `host`, which starts running it. */
  constructor(
    parts: Omit<ReplicaParts, 'events'> & MembershipPort & { readonly events: GroupEvents },
  ) {
    const { group, machine, options, ports, host, measures, events } = parts;
    const { clock, logger } = ports;
    this.id = group;
    const made = makeReplica({
      ...parts,
      events: {
        fatal: (error) => events.fatal(error),
        onConfig: (config) => {
          events.onConfig(config);
          this.membership.onChange();
        },
        onRecovering: (recovering) => {
          this.#onRecovering(ports, events, recovering);
        },
        onLeadership: (leadership) => {
          logger.info?.('Leadership changed', { group, ...leadership });
          events.onLeadership(leadership);
          // A new leader takes over membership changes, unless the group uses chain replication.
          if (!this.replica.isChain) this.membership.onChange();
        },
        onSnapshotNeeded: (request) => {
          this.#snapshots.send(request);
        },
        onDamaged: () => {
          logger.error?.(
            'The database on this disk is damaged: waiting for a copy from another node',
            { group },
          );
          this.#snapshots.repair();
        },
        onShortage: () => this.#waitForRoom(parts, events),
      },
    });
    const { replica } = made;
    const { electionTimeoutMs } = options;
    this.replica = replica;
    this.membership = new Membership({ ...parts, replica, clock, logger, electionTimeoutMs });
    this.#snapshots = new SnapshotTraffic({
      replica,
      machine,
      store: ports.snapshots,
      journal: ports.journal,
      calls: ports.calls,
      entryBlobs: () => {
        const all = ports.entryBlobs?.();
        return all?.mayHave(group) === true ? all : null;
      },
      stateGuard: ports.stateGuard,
      clock,
      logger,
      measures,
      pieceBytes: options.snapshotPieceBytes,
      transport: ports.transport,
      isStuck: ports.isStuck,
      handoff: this.replica.isChain ? null : handoffOf(ports, group),
      onUnusable: (error: QuorliteError) => events.fatal(error),
    });
    ports.calls.handle(group, TOPIC.ping, (_from, _body, answer) => {
      answer(null, encodePong(replica.applied));
    });
    this.transfers = new Transfers({ ...ports, replica });
    const { core } = replica;
    if (core.protocol === 'raft' && core.config.voters.length === 1) core.campaignSoon();
    host.add(replica);
    parts.chains.onOpened(replica);
    if (made.unfinished !== null) this.#snapshots.finish(made.unfinished);
  }

  /** Stops membership changes and snapshot transfers. Does not close the state machine. */
  close(): void {
    this.membership.close();
    this.#snapshots.close();
    this.#roomWait?.close();
  }

  #waitForRoom(
    { ports, options }: Pick<ReplicaParts, 'ports' | 'options'>,
    events: GroupEvents,
  ): void {
    if (this.#roomWait?.isOver === false || this.replica.isClosed) return;
    this.#roomWait = new RoomWait({
      ...ports,
      self: options.id,
      replica: this.replica,
      snapshots: this.#snapshots,
      fatal: (error) => events.fatal(error),
    });
  }

  #onRecovering({ journal, logger }: NodePorts, events: GroupEvents, recovering: boolean): void {
    const group = this.id;
    if (!recovering) {
      logger.info?.('The log of this node is complete again', { group });
      journal.healed(group, () => {});
    } else if (this.replica.room.givenUpEnd === null) {
      // `RoomWait` has reported and stored the other case.
      logger.warn?.('This node may have lost log entries; the leader must resend them', { group });
      journal.damaged(group, 'this node is missing committed log entries', () => {});
    }
    events.onRecovering(recovering);
  }
}
