import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { DATA, type Machine } from '../machine.ts';
import type { ScriptSteps } from '../scripted/steps.ts';

const LOOK_MS = 50;

/** A burst of entries stays in memory until the running compaction has ended. */
const COMPACTION_MS = 1000;

/** What a log may have beyond its limits otherwise, such as entries that are not committed. */
const LOG_SLACK_BYTES = 400_000;

/** The short logs with their blobs, and the growth of the catalog. */
const DISK_SLACK_BYTES = 500_000;

/** Checkpoints and collections come once a minute. */
const SHRINK_MS = 150_000;

/** Measures what a witness uses. Its logs in memory are bounded at all times. */
export class WitnessWatch {
  readonly machine: Machine;
  readonly #steps: ScriptSteps;
  readonly #firstBytes: number;
  #peakBytes = 0;
  /** When all logs were last within their limits. */
  #boundedMs = 0;

  constructor(steps: ScriptSteps, machine: Machine) {
    this.machine = machine;
    this.#steps = steps;
    this.#firstBytes = usedBytesOf(machine);
    this.#look();
  }

  /** Makes its disk so small that it can keep only `bytes` for others. */
  leaveRoom(bytes: number): void {
    const capacity = this.#firstBytes + FREE_BYTES.history + bytes;
    this.machine.disk.capacity = { bytes: capacity, counts: isCounted };
  }

  /** It has never kept more than `bytes` for others. */
  expectPeakBelow(bytes: number): void {
    if (this.#peakBytes <= bytes + DISK_SLACK_BYTES) return;
    const text = `its disk has grown by ${this.#peakBytes} bytes, but may keep only ${bytes}`;
    this.#steps.world.violate('witness', text);
  }

  /** It comes to delete what it has kept, without any request. */
  async expectShrunk(): Promise<void> {
    const { world } = this.#steps;
    const complaint = await world.eventually(SHRINK_MS, () => {
      const bytes = this.#grownBytes;
      return bytes <= DISK_SLACK_BYTES ? null : `it keeps ${bytes} of ${this.#peakBytes} bytes`;
    });
    world.violate('witness', complaint);
    world.count('survival: witnesses shrunk');
  }

  get #grownBytes(): number {
    return usedBytesOf(this.machine) - this.#firstBytes;
  }

  #look(): void {
    const { world, states } = this.#steps;
    const { compactBytes = Infinity, trailingBytes = Infinity } = world.plan;
    const { running } = this.machine;
    this.#peakBytes = Math.max(this.#peakBytes, this.#grownBytes);
    const groups = running && states.partsOf(running)?.node.host.groups;
    const sizes = [...(groups?.all.keys() ?? [])].map((id) => groups?.replica(id)?.logBytes ?? 0);
    const bytes = Math.max(0, ...sizes);
    if (bytes <= compactBytes + trailingBytes + LOG_SLACK_BYTES) this.#boundedMs = world.now;
    if (world.now > this.#boundedMs + COMPACTION_MS)
      world.violate('witness', `it keeps ${bytes} bytes of one log in memory`);
    world.clock.after(LOOK_MS, () => this.#look());
  }
}

function usedBytesOf({ disk }: Machine): number {
  const sizes = disk
    .files()
    .filter(isCounted)
    .map((path) => must(disk.find(path), () => `No file ${path}`).size);
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** The journal reuses its segments by rules of its own. */
function isCounted(path: string): boolean {
  return !path.startsWith(`${DATA}/journal/`);
}
