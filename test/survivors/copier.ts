/** Lets the survivor fall behind again and again, and copies its directory while it returns. */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import type { Draw } from '../../sim/common/random.ts';
import { run } from '../fault/isolated.ts';
import { leaveFree, spaceOf, type TrialCluster, type TrialFork } from './cluster.ts';
import { SHOP_DATABASES } from './states.ts';

/** The survivor at one instant, and what was known of it from outside. */
export interface SurvivorCopy {
  /** Has the node's `data`, and the `archive` if there is one. */
  readonly folder: string;
  readonly takenMs: number;
  readonly absence: Absence;
  /** Counts the cluster's catch-ups before this copy. */
  readonly round: number;
  /** The node had applied this step, and all before it. */
  readonly caughtUpStep: number;
  /** The node had these forks then. */
  readonly caughtUpForks: readonly string[];
  readonly forks: readonly TrialFork[];
  /** Whether the node had not been current since it began to lag. */
  readonly isBehind: boolean;
  /** Whether the node had said since its catch-up that it has given up its consistent state. */
  readonly hasPinGivenWay: boolean;
  /** The room on a nearly full disk. */
  readonly freeMib: number | null;
}

type Absence = 'none' | 'killed' | 'stopped' | 'frozen' | 'slowed';

type Round = Pick<SurvivorCopy, 'absence' | 'round' | 'caughtUpStep' | 'caughtUpForks'> & {
  readonly logLength: number;
};

const COPIES_PER_ROUND = 4;
const PIN_PROBLEM = 'consistent-state-lost';

/** The holder stores the positions of the SQLite files within a second of a commit. */
const POSITIONS_MS = 1200;

/** A node with a nearly full disk may never catch up, so its copies come within this time. */
const RETURN_MS_MAX = 2000;

/** Takes copies of the survivor of a running cluster. */
export class SurvivorCopier {
  readonly #cluster: TrialCluster;
  readonly #draw: Draw;
  readonly #copies: SurvivorCopy[] = [];
  /** For how long the survivor ran until it was current, after its last start and thaw. */
  readonly #returnMs = { start: 600, thaw: 400 };
  #isPinListed = false;
  readonly #firstOperation: number;

  constructor(cluster: TrialCluster, draw: Draw) {
    this.#cluster = cluster;
    this.#draw = draw;
    this.#firstOperation = draw.below(60);
  }

  async take(count: number): Promise<SurvivorCopy[]> {
    const cluster = this.#cluster;
    const { lags } = cluster.options.row;
    for (let number = 0; this.#copies.length < count; number++) {
      await cluster.dropOldForks();
      const round: Round = {
        round: number,
        absence: lags ? this.#draw.pick(['killed', 'stopped', 'frozen', 'slowed']) : 'none',
        caughtUpStep: await this.#catchUp(),
        caughtUpForks: cluster.forks.map(({ name }) => name),
        logLength: cluster.survivor.log.length,
      };
      this.#isPinListed = false;
      const wanted = Math.min(COPIES_PER_ROUND, count - this.#copies.length);
      await (lags ? this.#lag(round, wanted) : this.#keepUp(round, wanted));
    }
    return this.#copies;
  }

  /** Returns a step that the survivor has applied, without a snapshot that leads beyond it. */
  async #catchUp(): Promise<number> {
    const { survivor } = this.#cluster;
    const snapshots = async (): Promise<string | undefined> =>
      (await survivor.ask('/metrics'))
        .toString()
        .match(/^quorlite_snapshots_inst.*/gm)
        ?.join();
    await survivor.insist('/readyz?sync');
    for (let attempt = 0; attempt < 20; attempt++) {
      const before = await snapshots();
      await delay(POSITIONS_MS);
      const step = await this.#cluster.nextDurableStep();
      await survivor.insist('/readyz?sync');
      if ((await snapshots()) === before) return step;
    }
    throw survivor.failure('the node keeps needing snapshots');
  }

  async #keepUp(round: Round, wanted: number): Promise<void> {
    for (let taken = 0; taken < wanted; taken++) {
      await delay(this.#draw.below(500));
      await this.#copy(round, { isBehind: false });
    }
  }

  async #lag(round: Round, wanted: number): Promise<void> {
    const cluster = this.#cluster;
    const { survivor, other, options } = cluster;
    const { disk } = options.row;
    if (disk !== 'roomy') leaveFree(survivor.data, this.#drawFreeMib());
    await this.#beAway(round);
    if (disk === 'needed') await other.end('SIGKILL');
    if (returnOf(round) === 'start') {
      cluster.serve(survivor);
      await survivor.insist('/healthz');
    } else survivor.thaw();
    await this.#copyDuringReturn(round, wanted, () => {
      if (disk !== 'roomy') leaveFree(survivor.data, null);
      if (disk === 'needed') cluster.serve(other);
    });
  }

  /** Half of the disks are so full that the node refuses uploads. */
  #drawFreeMib(): number {
    return this.#draw.percent(50) ? this.#draw.between(56, 66) : this.#draw.between(66, 200);
  }

  /** The survivor has ended or is frozen afterwards. */
  async #beAway({ absence, round }: Round): Promise<void> {
    const cluster = this.#cluster;
    const { survivor, holder, other } = cluster;
    const { missed, historyMs, hasWitness } = cluster.options.row;
    if (absence === 'killed') await survivor.end('SIGKILL');
    else if (absence === 'stopped') await survivor.end('SIGTERM');
    else await survivor.freeze();
    await cluster.nextDurableStep();
    await this.#stayAway(absence, this.#draw.between(300, 1200) + (historyMs ?? 0));
    const operation = missed[(this.#firstOperation + round) % missed.length];
    if (operation !== undefined) await cluster.operate(operation);
    await this.#stayAway(absence, this.#draw.between(300, 1200));
    if (cluster.options.row.flags.length === 0) return;
    // The log of a volume's names grows too slowly to be compacted by itself.
    for (const name of SHOP_DATABASES.filter(() => this.#draw.percent(60)))
      for (const node of hasWitness ? [holder] : [holder, other])
        await node.insist(`/snapshot?db=${name}`, {});
  }

  async #stayAway(absence: Absence, ms: number): Promise<void> {
    const { survivor } = this.#cluster;
    if (absence !== 'slowed') return await delay(ms);
    for (const end = performance.now() + ms; performance.now() < end; await delay(400)) {
      survivor.thaw();
      await delay(this.#draw.between(1, 10));
      await survivor.freeze();
    }
  }

  /** Copies at random instants until the survivor is current. `relieve` ends its hardships. */
  async #copyDuringReturn(round: Round, wanted: number, relieve: () => void): Promise<void> {
    const { survivor, options } = this.#cluster;
    const isFull = options.row.disk !== 'roomy';
    const progress = { isBehind: true, frozenMs: 0, startedAt: performance.now() };
    const ranMs = (): number => performance.now() - progress.startedAt - progress.frozenMs;
    const periodMs = isFull ? RETURN_MS_MAX : this.#returnMs[returnOf(round)];
    const copyAll = async (): Promise<void> => {
      const instants = Array.from({ length: wanted }, () => this.#draw.below(periodMs));
      for (const instant of instants.sort((one, other) => one - other)) {
        await delay(Math.max(1, instant - ranMs()));
        // A full disk is a hardship for a current node too.
        if (!progress.isBehind && !isFull) break;
        const frozenAt = performance.now();
        await this.#copy(round, progress);
        progress.frozenMs += performance.now() - frozenAt;
      }
      relieve();
    };
    const watch = async (): Promise<void> => {
      await survivor.insist('/readyz?sync');
      progress.isBehind = false;
      this.#returnMs[returnOf(round)] = Math.ceil(Math.min(RETURN_MS_MAX, Math.max(20, ranMs())));
    };
    await Promise.all([copyAll(), watch()]);
  }

  async #copy(round: Round, progress: { readonly isBehind: boolean }): Promise<void> {
    const { survivor, nodes, archive, forks, options } = this.#cluster;
    const { hasArchive, disk } = options.row;
    if (disk !== 'roomy') await this.#lookForPinProblem();
    // Any node may be writing the archive.
    const frozen = hasArchive ? nodes.toReversed() : [survivor];
    for (const node of frozen) await node.freeze();
    const folder = fs.mkdtempSync(join(tmpdir(), 'copy-'));
    run('cp', '-a', '--sparse=always', survivor.data, ...(hasArchive ? [archive] : []), folder);
    // Lets this process read what the node has sent and logged before it froze.
    await delay(5);
    const { logLength, ...known } = round;
    this.#copies.push({
      ...known,
      folder,
      takenMs: Date.now(),
      forks: [...forks],
      isBehind: progress.isBehind,
      hasPinGivenWay: this.#isPinListed || survivor.log.includes(PIN_PROBLEM, logLength),
      freeMib: disk === 'roomy' ? null : spaceOf(survivor.data).freeMib,
    });
    for (const node of frozen) node.thaw();
  }

  async #lookForPinProblem(): Promise<void> {
    const status = await this.#cluster.survivor.insist('/status');
    if (status.includes(`"${PIN_PROBLEM}"`)) this.#isPinListed = true;
  }
}

function returnOf({ absence }: Round): 'start' | 'thaw' {
  return absence === 'killed' || absence === 'stopped' ? 'start' : 'thaw';
}
