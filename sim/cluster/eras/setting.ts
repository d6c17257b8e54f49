import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import type { Disaster } from '../plan.ts';
import type { States } from '../states.ts';
import type { Mark } from './model.ts';

/** The cluster needs this long after a fault until no request is delayed any more. */
const CALM_MS = 4000;

/** One cluster's life. */
export interface Era {
  /** The archive has all marks up to this time of the run. */
  archivedMs: number;
  /** How the next cluster came about, or null while this one lives. */
  end: Disaster | null;
}

/** What the clients and the checks of the story share. */
export class Setting {
  readonly cluster: Cluster;
  readonly states: States;
  readonly eras: Era[] = [{ archivedMs: 0, end: null }];
  /** The machine that will survive the cluster, while it misses entries. */
  lagging: Machine | null = null;

  constructor(cluster: Cluster, states: States) {
    this.cluster = cluster;
    this.states = states;
  }

  /** The number of the present cluster. */
  get era(): number {
    return this.eras.length - 1;
  }

  /** The machines to which clients send requests. */
  get usable(): readonly Machine[] {
    return this.cluster.members.filter((machine) => machine !== this.lagging);
  }

  /** Whether no fault has been in force since a time of the run, or shortly before. */
  isCalmSince(sinceMs: number): boolean {
    const { faults } = this.cluster.world;
    return faults.count === 0 && faults.endedMs + CALM_MS <= sinceMs && this.lagging === null;
  }

  /** Whether a cluster was restored since a mark, and so has no history of it. */
  isRestoredSince({ era }: Pick<Mark, 'era'>): boolean {
    return this.eras.slice(era, -1).some(({ end }) => end !== 'recover');
  }

  /** Whether the archive is known to have reached a mark. */
  isArchived({ era, atMs }: Mark): boolean {
    return atMs <= (this.eras[era] as Era).archivedMs;
  }

  /** Whether all nodes have the right time, and have told each other when they had not. */
  hasRightTime(sinceMs: number): boolean {
    const { clocks } = this.cluster.world;
    return !clocks.mayBeWrong(0) || (!clocks.mayBeWrong(sinceMs) && this.isCalmSince(sinceMs));
  }

  /** Whether a mark is so close to a jump of the cluster's time that the nodes cannot place it. */
  isDoubtful({ atMs }: Pick<Mark, 'atMs'>): boolean {
    const { clocks, plan } = this.cluster.world;
    // A node that was down knows only that the time jumped between its stop and its start.
    const stops = plan.faults.some(({ kind }) => /kill|power|blackout|restart/.test(kind));
    const slackMs = stops || plan.aim !== null ? 30_000 : 2000;
    return clocks.mayBeWrong(atMs - slackMs, atMs + slackMs);
  }
}
