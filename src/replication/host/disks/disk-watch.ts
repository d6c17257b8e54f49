/**
 * Finds out whether this node's disk is *sick*: it hangs, or is far slower than those of its peers.
 *
 * - While its syncs are fast, a node neither probes nor asks.
 * - Only a comparison makes a disk sick, so a cluster whose disks are all slow changes nothing.
 * - The verdict decides who does the work. No promise about the data depends on it.
 * - A sick disk is also *stuck* once a sync has hung for 30 s. A witness then stands in for it.
 */

import type { Disk } from '../../../base/disk/disk.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { Scope } from '../../../base/system/scope.ts';
import { SLOW_SYNC_MS, type SyncTimer } from '../../journal/sync-timer.ts';
import { STALLED_MS } from '../handoff/rules.ts';
import type { NodeHost } from '../node-host.ts';
import type { NodePorts } from '../node-ports.ts';
import { DiskProbe } from './disk-probe.ts';
import { PeerDisks } from './peer-disks.ts';
import { type DiskComparison, nextVerdict, WELL } from './verdict.ts';

/** A round lasts half an election timeout, but disks are no faster for a short timeout. */
const ROUND_MS_MIN = 250;

/** A sync hangs after this many rounds. */
const HANG_ROUNDS = 6;

/** The dependencies of `DiskWatch`. */
export interface DiskWatchParts extends Pick<
  NodePorts,
  'calls' | 'clock' | 'logger' | 'transport'
> {
  readonly host: Pick<NodeHost, 'self' | 'config' | 'setDiskSick'>;
  readonly disk: Disk;
  readonly journal: { readonly syncTimer: SyncTimer };
}

/** Compares this node's disk with those of the voters, in rounds, for as long as it is slow. */
export class DiskWatch {
  /** A replaceable callback for each round in which the disk is sick and hangs. */
  onHung: () => void = () => {};
  readonly #parts: DiskWatchParts;
  readonly #roundMs: number;
  readonly #probe: DiskProbe;
  readonly #peers: PeerDisks;
  #verdict = WELL;
  #didHang = false;
  readonly #scope: Scope;
  #isInRound = false;

  constructor(
    parts: DiskWatchParts,
    options: { readonly directory: string; readonly electionTimeoutMs: number },
  ) {
    const { calls, clock, disk, journal } = parts;
    const roundMs = Math.max(ROUND_MS_MIN, options.electionTimeoutMs / 2);
    this.#parts = parts;
    this.#scope = new Scope(parts);
    this.#roundMs = roundMs;
    this.#probe = new DiskProbe(disk, clock, options.directory);
    this.#peers = new PeerDisks({ calls, clock, roundMs, measure: (done) => this.#measure(done) });
    journal.syncTimer.onSlow = (): void => this.suspect();
  }

  /** Call it when a sync takes long. */
  suspect(): void {
    if (!this.#isInRound && !this.#scope.isStopped) this.#beginRound();
  }

  /** How long the oldest pending sync has taken. */
  get waitedMs(): number {
    return Math.max(this.#parts.journal.syncTimer.waitedMs, this.#probe.timer.waitedMs);
  }

  /** Whether a sync hangs, whatever the other disks do. */
  get hangs(): boolean {
    return this.waitedMs >= HANG_ROUNDS * this.#roundMs;
  }

  /** Why this node's disk is sick, or null if it is not. */
  get problem(): string | null {
    if (!this.#verdict.isSick) return null;
    return `the disk of this node ${this.hangs ? 'hangs' : 'is far slower than the others'}`;
  }

  /** Whether the disk of a node is sick. It may be this node. */
  isSick(id: NodeId): boolean {
    return id === this.#parts.host.self.id ? this.#verdict.isSick : this.#peers.isSick(id);
  }

  /** Whether a peer's sick disk has hung for so long that writers no longer wait for that peer. */
  isStuck(id: NodeId): boolean {
    return this.#peers.isStuck(id);
  }

  close(): void {
    this.#scope.stop();
    this.#probe.close();
  }

  get #syncMs(): number {
    const idleMs = 2 * this.#roundMs;
    return Math.max(
      this.#parts.journal.syncTimer.latestMs(idleMs),
      this.#probe.timer.latestMs(idleMs),
    );
  }

  #measure(done: (ms: number | null) => void): void {
    if (this.#scope.isStopped) done(null);
    // The probe's write could block the process on a disk that hangs.
    else if (this.waitedMs >= SLOW_SYNC_MS) done(this.#syncMs);
    else this.#probe.measure((ms) => done(ms === null ? null : Math.max(ms, this.#syncMs)));
  }

  #beginRound(): void {
    const { clock, host, journal, transport } = this.#parts;
    const { isSick } = this.#verdict;
    const report = { isSick, isStuck: this.waitedMs >= STALLED_MS };
    const startMs = clock.now();
    this.#isInRound = true;
    this.#scope.after(this.#roundMs, () => this.#endRound(clock.now() - startMs));
    for (const { id } of transport.connected())
      if (isSick || host.config.voters.includes(id)) this.#peers.ask(id, report);
    if (this.#verdict.score > 0 && !journal.syncTimer.isPending) this.#probe.measure(() => {});
  }

  #endRound(elapsedMs: number): void {
    const { host, logger } = this.#parts;
    const comparison = this.#compare(elapsedMs);
    const wasSick = this.#verdict.isSick;
    this.#verdict = nextVerdict(this.#verdict, comparison);
    const { isSick, score } = this.#verdict;
    const fields = { syncMs: Math.round(comparison.ownMs) };
    const message = 'The disk hangs or is far slower than the others: handing over';
    if (isSick && !wasSick) problemsOf(logger).raise({ kind: 'disk-sick', message, fields });
    else if (wasSick && !isSick) problemsOf(logger).clear({ kind: 'disk-sick' });
    else if (comparison.hangs && !this.#didHang) logger.warn?.('A sync of the disk hangs', fields);
    this.#didHang = comparison.hangs;
    this.#isInRound = false;
    if (score > 0 || this.#parts.journal.syncTimer.waitedMs >= SLOW_SYNC_MS) this.#beginRound();
    if (isSick !== wasSick) host.setDiskSick(isSick);
    if (isSick && comparison.hangs) this.onHung();
  }

  #compare(elapsedMs: number): DiskComparison {
    const { host, transport } = this.#parts;
    const peers = transport.connected().flatMap(({ id, role }) => {
      const ms = host.config.voters.includes(id) ? this.#peers.syncMsOf(id) : null;
      return ms === null ? [] : [{ ms, hasData: role !== 'witness' }];
    });
    const rounds = Math.max(1, Math.round(elapsedMs / this.#roundMs));
    return { ownMs: this.#syncMs, rounds, hangs: this.hangs, peers };
  }
}
