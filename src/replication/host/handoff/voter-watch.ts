/** What a witness learns from the positions of the nodes with data. */

import type { Task } from '../../../base/disk/task.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Transport } from '../../peer/transport.ts';
import type { Config } from '../../raft/config.ts';
import type { Index } from '../../raft/entry.ts';
import { isVoter } from '../../raft/quorum.ts';
import { askPositions, type CopyPosition, type PositionParts } from './positions.ts';
import { STALLED_MS, survivingValue } from './rules.ts';

/** The dependencies of a `VoterWatch`. */
export interface VoterWatchParts extends PositionParts {
  /** Returns an empty configuration for a group that this node does not know. */
  readonly configOf: (group: GroupId) => Config;
  readonly clock: Clock;
  readonly transport: Transport;
}

/** How far the nodes that have answered are in one group. */
export interface GroupStanding {
  readonly group: GroupId;
  /** The entries up to here outlast the loss of any minority without the witness. */
  readonly safe: Index;
  /** At least one voter with data has the entries up to here. */
  readonly furthest: Index;
  /** The voters for which `safe` waits. */
  readonly lagging: ReadonlyMap<NodeId, CopyPosition>;
}

/** Asks for positions, and notes which of the voters that lag make progress. */
export class VoterWatch {
  readonly #parts: VoterWatchParts;
  /** The last `progress` of each voter, in the groups that have waited for it. */
  readonly #progress = new Map<NodeId, Map<GroupId, number>>();
  /** When each voter began to lag, or was last seen to advance. */
  readonly #advancedAt = new Map<NodeId, number>();

  constructor(parts: VoterWatchParts) {
    this.#parts = parts;
  }

  /** Whether a voter that lags is connected, and has recently made progress. */
  get isCatchingUp(): boolean {
    const { clock, transport } = this.#parts;
    const since = clock.now() - STALLED_MS;
    return transport.connected().some(({ id }) => (this.#advancedAt.get(id) ?? -Infinity) > since);
  }

  /** Returns a standing for each group. A silent node counts as having nothing. */
  *ask(groups: readonly GroupId[], timeoutMs: number): Task<GroupStanding[]> {
    const { transport, configOf } = this.#parts;
    const peers = transport.connected().filter(({ role }) => role !== 'replica');
    const nodes = peers.map(({ id }) => id);
    const answers = yield* askPositions(this.#parts, { nodes, groups, timeoutMs });
    return [...answers].map(([group, positions]) => {
      const config = configOf(group);
      const commitOf = (id: NodeId): Index => positions.get(id)?.commit ?? 0;
      const safe = survivingValue(config, commitOf);
      const furthest = Math.max(0, ...config.voters.map(commitOf));
      const lagging = [...positions].filter(
        ([id, { commit }]) => isVoter(config, id) && commit <= safe && commit < furthest,
      );
      return { group, safe, furthest, lagging: new Map(lagging) };
    });
  }

  /** Call it with the standing of each group of which the witness keeps something. */
  noteProgress({ group, lagging }: GroupStanding): void {
    for (const [id, { progress }] of lagging) {
      const known = this.#progress.get(id) ?? new Map<GroupId, number>();
      const hasAdvanced = known.has(group) && known.get(group) !== progress;
      if (known.size === 0 || hasAdvanced) this.#advancedAt.set(id, this.#parts.clock.now());
      this.#progress.set(id, known.set(group, progress));
    }
  }

  /** Call it when the witness keeps nothing. */
  onAllCaughtUp(): void {
    this.#progress.clear();
  }
}
