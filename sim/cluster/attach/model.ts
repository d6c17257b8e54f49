/**
 * The promise of docs/protect/attached-volumes.md, for `quorlite run` too:
 *
 * - Each holder finds all that earlier ones were promised, and those are promised nothing more.
 * - No two holders have one tenure, and a later request gets a later tenure.
 * - Only a fault, or a force or a restore of its own volume, takes a volume from its holder.
 * - A holder that has a successor stops within its cut-off.
 */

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
  readonly #holders = new Map<number, Held>();
  readonly #takings: { readonly volume: string; endedMs: number }[] = [];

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

  /** Lets a volume be taken from its holder, until the result is disposed. */
  allowTaking(volume: string): Disposable {
    const taking = { volume, endedMs: Infinity };
    this.#takings.push(taking);
    return { [Symbol.dispose]: () => (taking.endedMs = this.#world.now) };
  }

  /** A node has got a volume, for which it has asked when `newestTenure` was `after`. */
  onHeld(holder: Held, after: number): void {
    const { volume, tenure } = holder;
    if (tenure <= after || this.#holders.has(tenure))
      this.#world.violate('holders', `${volume} got the term ${tenure}, which is not new`);
    for (const other of this.#holders.values()) {
      if (other.volume !== volume || !other.isLive) continue;
      const earlier = other.tenure < tenure ? other : holder;
      this.onTaken(earlier, 'it has a successor');
      this.#expectStop(earlier);
    }
    this.#holders.set(tenure, holder);
  }

  /** A holder has lost its volume against its will. */
  onTaken({ volume, machine }: Held, reason: string): void {
    const world = this.#world;
    world.count('attach: taken');
    if (this.isTroubled && !this.sparesHolders) return;
    if (this.#takings.some((one) => one.volume === volume && world.now < one.endedMs + NEWS_MS))
      return;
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
