/** Deliberate bugs in serving claims. */

import type { Bug } from '../bug.ts';

const STEPS = 'volume/kubernetes/claims/next-steps.ts';
const CONTROLLER = 'volume/kubernetes/claims/controller.ts';
const PROVISIONING = 'volume/kubernetes/provisioning.ts';

/** The bugs, by name. */
export const CLAIMS_BUGS: Readonly<Record<string, Bug>> = {
  'claims: an old release drops a volume again': {
    story: 'claims/undo',
    edits: [[STEPS, '!volume.claim || !hasIdOf(persistent, volume)', '!volume.claim']],
  },
  'claims: a late drop takes a volume that has come back': {
    story: 'claims/undo',
    edits: [[PROVISIONING, 'isForced, seen)', 'isForced)']],
  },
  'claims: a claim does not wait for its old volume': {
    story: 'claims/undo',
    edits: [[STEPS, '(asksDeletion(persistent) && !hasIdOf(persistent, volume))', 'false']],
  },
  'claims: a restored volume is never dropped': {
    story: 'claims/undo',
    edits: [[STEPS, 'if (hasIdOf(persistent, volume))', 'if (true)']],
  },
  'claims: a deletion does without its undo': {
    story: 'claims/undo',
    edits: [[PROVISIONING, '!seen.keepsHistory', 'true']],
  },
  'claims: an old PersistentVolume drops a retained volume': {
    story: 'claims/pruned',
    edits: [[STEPS, '!isHarmless && isOutdated(volume, persistent, claim)', 'false']],
  },
  'claims: clones hold up other claims': {
    story: 'claims/clones',
    edits: [[CONTROLLER, 'queueOf(one.step) === queueOf(step)', 'true']],
  },
  'claims: a clone outlasts its claim': {
    story: 'claims/clones',
    edits: [[CONTROLLER, 'this.#cancelUnwanted(watches);', '']],
  },
  'claims: an interrupted clone leaks': {
    story: 'claims/clones',
    edits: [[STEPS, 'volume.holder === null', 'false']],
  },
  'claims: a mount leaves its volume unused': {
    story: 'claims/return',
    edits: [['volume/service/tenures/attachments.ts', "=== 'unused'", "=== 'released'"]],
  },
  'claims: a new claim gets a retained volume': {
    story: 'claims/return',
    edits: [[STEPS, "stored.state === 'released' || stored.isEphemeral", 'stored.isEphemeral']],
  },
  'claims: a new Kubernetes releases the old volumes': {
    story: 'claims/return',
    edits: [[STEPS, 'create({ uid: null })', 'create({})']],
  },
  'claims: a claim is stored before all members have its format': {
    story: 'claims/upgrade',
    edits: [['volume/service/manage/settings-format.ts', 'if (settings.claim)', 'if (false)']],
  },
  'claims: steps trust the caches': {
    story: 'claims',
    seed: 2,
    edits: [[CONTROLLER, 'await watches.reread(due.facts)', 'due.facts']],
  },
};
