/**
 * The promise: `recover` asks for `--prefer` only if it cannot prove that one side continues the
 * other. No disk goes back in an `Era`, so all nodes and the archive have one past. A proof exists
 * if the survivor has passed the archive's last state, or the archive has passed the survivor's.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { decodeText } from '../../../src/base/pure/bytes.ts';
import type { GroupId } from '../../../src/base/pure/ids.ts';
import { groupsIn, type Keyed } from '../../../src/cluster/archive/holders.ts';
import { groupOf, keyOf } from '../../../src/cluster/archive/manifest.ts';
import {
  type ArchiveChoice,
  type RecoveryPlan,
  stateIn,
} from '../../../src/cluster/databases/recovery-plan.ts';
import { type Recovery, recoveryPathIn } from '../../../src/cluster/databases/recovery.ts';
import type { AttachScene } from '../attach/scene.ts';
import { DATA, type Machine } from '../machine.ts';
import type { Seen } from '../states.ts';

/** `tryRecover` counts this whenever the command has asked. */
const ASKED = 'recoveries with two pasts';

/** Judges the questions of one recovery. Make it while the survivor runs. */
export class QuestionJudge {
  readonly #scene: AttachScene;
  readonly #survivor: Machine;
  /** Names the survivor's process in `Seen.reachedBy`. */
  readonly #clock: object;
  readonly #askedBefore: number;

  constructor(scene: AttachScene, survivor: Machine) {
    this.#scene = scene;
    this.#survivor = survivor;
    this.#clock = scene.partsOf(survivor).clock;
    this.#askedBefore = scene.world.counts[ASKED] ?? 0;
  }

  /** Call it between the command and the first start. */
  async judge(): Promise<void> {
    const { cluster, world } = this.#scene;
    const plan = this.#savedPlan();
    const asked = plan.comparison?.choices.filter(({ otherPast }) => otherPast !== null) ?? [];
    if (asked.length === 0) {
      if ((world.counts[ASKED] ?? 0) > this.#askedBefore)
        world.violate('restored', 'recover has asked about the names, settings and users');
      return;
    }
    const { manifest } = await cluster.bucket.read();
    const writer = must(manifest.cluster, () => 'The archive has no writer');
    const stored = groupsIn(manifest).filter(
      ({ key, spans }) => key === keyOf(writer, groupOf(key)) && spans.length > 0,
    );
    for (const choice of asked) {
      const proof = this.#proofFor(choice, plan, stored);
      if (proof === null) world.count('recovery: asked without a proof');
      else world.violate('restored', `recover has asked about ${choice.name}, although ${proof}`);
    }
  }

  /** Says why the two sides are known to have one past, or returns null. */
  #proofFor(choice: ArchiveChoice, plan: RecoveryPlan, stored: readonly Keyed[]): string | null {
    const groups = stored
      .filter(({ lineage }) => groupOf(lineage) === Math.abs(choice.archivedLineage))
      .toSorted((one, other) => groupOf(one.key) - groupOf(other.key));
    const last = groups.at(-1);
    // The end of a dropped log is a state too, and the archive may lack it.
    const isComplete = last?.endedMs === null || last?.ending === 'whole';
    if (last !== undefined && isComplete && this.#hasPassed(last))
      return 'the node has passed the last state of the archive';
    const own = stateIn(plan.own.find(({ lineage }) => lineage === choice.lineage));
    const shared = groups.find(({ key }) => groupOf(key) === own?.states[0].group);
    if (shared !== undefined && this.#isPassedBy(shared))
      return 'the archive has passed the last state of the node';
    return null;
  }

  #hasPassed(archived: Keyed): boolean {
    const group = groupOf(archived.key);
    const { end } = must(
      archived.spans.at(-1),
      () => `The archive has no base of ${archived.name}`,
    );
    return this.#reachedIn(group).some(({ digest }) => digest === end.digest);
  }

  #isPassedBy({ key, spans }: Keyed): boolean {
    const last = this.#reachedIn(groupOf(key)).at(-1);
    if (last === undefined) return false;
    return spans.some(({ point, end }) => point.index <= last.index && last.index <= end.index);
  }

  #reachedIn(group: GroupId): Seen[] {
    return this.#scene.states.of(group).filter(({ reachedBy }) => reachedBy.has(this.#clock));
  }

  #savedPlan(): RecoveryPlan {
    const file = must(this.#survivor.disk.find(recoveryPathIn(DATA)), () => 'No recovery is saved');
    const { plan } = JSON.parse(decodeText(file.contents())) as Recovery;
    return must(plan, () => 'The recovery has no plan');
  }
}
