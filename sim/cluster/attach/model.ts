/**
 * The promise of docs/guide/attached-volumes.md, for `quorlite run` too:
 *
 * - Each holder finds all that earlier ones were promised, and those are promised nothing more.
 * - No two holders have one tenure, and a later request gets a later tenure.
 * - Only a fault, or a force or a restore of one of its volumes, takes a volume from its holder.
 * - A holder that has a successor stops within its cut-off.
 * - The volumes of one request end together, and no request finds only a part of a restore.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { VolumeContents } from './contents.ts';

/** How long a holder goes on without a majority. */
export const CUT_OFF_MS = 5000;

/** A node knows after this long that it has no leader. */
export const NOTICE_MS = 4000;

/** Connections, elections and late requests have settled this long after a fault. */
const SETTLED_MS = 12_000;

/** Without a fault, a holder learns of a change of the catalog within this time. */
const NEWS_MS = 500;

/** What the model knows of a holder. */
export interface Held {
  readonly volume: string;
  /** All volumes of its request. */
  readonly together: readonly string[];
  /** The group of its metadata, which a restore replaces. */
  readonly metadata: number;
  readonly tenure: number;
  readonly machine: Machine;
  /** Whether its process runs, and would answer a file call. */
  readonly isLive: boolean;
}

/** Judges who holds what. It reports violations to the world. */
export class AttachModel {
  /** Whether the script aims its faults so that no holder that runs may lose its volume. */
  sparesHolders = false;
  /** The volumes that have had a size limit. */
  readonly limited: Set<string> = new Set();
  readonly #world: World;
  readonly #contents = new Map<string, VolumeContents>();
  readonly #holders = new Map<number, readonly Held[]>();
  /** The metadata of each volume before the restore that is under way. */
  readonly #beforeRestore = new Map<string, number>();
  readonly #takings: { readonly volumes: readonly string[]; endedMs: number }[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  get newestTenure(): number {
    return Math.max(0, ...this.#holders.keys());
  }

  /** Whether a fault can explain a failure now. */
  get isTroubled(): boolean {
    const { faults, now } = this.#world;
    return faults.count > 0 || (faults.endedMs > 0 && now < faults.endedMs + SETTLED_MS);
  }

  contentsOf(volume: string): VolumeContents {
    const contents = this.#contents.get(volume) ?? new VolumeContents();
    this.#contents.set(volume, contents);
    return contents;
  }

  /** A cluster that was recovered without any volume counts its tenures anew. */
  forgetTenures(): void {
    this.#holders.clear();
    this.#contents.clear();
  }

  /** Lets volumes be taken from their holders, until the result is disposed. */
  allowTaking(...volumes: readonly string[]): Disposable {
    const taking = { volumes, endedMs: Infinity };
    this.#takings.push(taking);
    return { [Symbol.dispose]: () => (taking.endedMs = this.#world.now) };
  }

  /** Like `allowTaking`. A holder must have read the result of the restore before. */
  expectRestore(volumes: readonly string[]): Disposable {
    const taking = this.allowTaking(...volumes);
    for (const { volume, metadata } of [...this.#holders.values()].flat())
      if (volumes.includes(volume))
        this.#beforeRestore.set(volume, Math.max(metadata, this.#beforeRestore.get(volume) ?? 0));
    return {
      [Symbol.dispose]: () => {
        taking[Symbol.dispose]();
        this.#beforeRestore.clear();
      },
    };
  }

  /** A node has got volumes, for which it has asked when `newestTenure` was `after`. */
  onHeld(holders: readonly Held[], after: number): void {
    const { together, tenure } = must(holders[0], () => 'A request has no volume');
    const names = together.join(', ');
    if (tenure <= after || this.#holders.has(tenure))
      this.#world.violate('holders', `${names} got the term ${tenure}, which is not new`);
    const areRestored = holders
      .filter(({ volume }) => this.#beforeRestore.has(volume))
      .map(({ volume, metadata }) => this.#beforeRestore.get(volume) !== metadata);
    if (new Set(areRestored).size > 1)
      this.#world.violate('holders', `only some of ${names} are restored`);
    for (const other of [...this.#holders.values()].flat()) {
      const holder = holders.find(({ volume }) => volume === other.volume);
      if (holder === undefined || !other.isLive) continue;
      const earlier = other.tenure < tenure ? other : holder;
      this.onTaken(earlier, 'it has a successor');
      this.#expectStop(earlier);
    }
    this.#holders.set(tenure, holders);
  }

  /** A holder's store has ended, for any reason. */
  onEnded({ volume, tenure }: Held): void {
    const left = this.#holders.get(tenure)?.find(({ isLive }) => isLive);
    if (left !== undefined) this.#world.violate('holders', `${left.volume} outlasts ${volume}`);
  }

  /** A holder has lost its volume against its will. */
  onTaken({ volume, together, machine }: Held, reason: string): void {
    const world = this.#world;
    world.count('attach: taken');
    if (this.isTroubled && !this.sparesHolders) return;
    const takings = this.#takings.filter(({ endedMs }) => world.now < endedMs + NEWS_MS);
    if (takings.some(({ volumes }) => volumes.some((one) => together.includes(one)))) return;
    world.violate('holders', `${machine.id} lives, and has lost ${volume}: ${reason}`);
  }

  /** Time does not count while the process is paused, or is slow to read the catalog. */
  #expectStop(holder: Held): void {
    const world = this.#world;
    const { volume, machine } = holder;
    void machine.ask(async ({ node }) => {
      for (let leftMs = CUT_OFF_MS + NOTICE_MS; leftMs > 0 && holder.isLive;) {
        await sleep(node.clock, NEWS_MS);
        if (!world.slow.has(machine.id)) leftMs -= NEWS_MS;
      }
      if (holder.isLive) world.violate('holders', `${machine.id} still answers for ${volume}`);
    });
  }
}
