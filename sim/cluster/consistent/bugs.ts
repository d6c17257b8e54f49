import type { Bug } from '../bug.ts';

const PINS = 'volume/pin/pins.ts';
const VOLUME_PIN = 'volume/pin/volume-pin.ts';

/** Deliberate bugs of the pin, and of the plan that relies on it, by name. */
export const CONSISTENT_BUGS: Readonly<Record<string, Bug>> = {
  'consistent: a checkpoint passes the pin': {
    story: 'consistent/aimed/checkpoint',
    edits: [[PINS, 'else yield* this.#admitCheckpoint(record, mark);', '']],
  },
  'consistent: a snapshot passes the pin': {
    story: 'consistent/aimed/snapshot',
    seed: 2,
    edits: [[PINS, 'record === undefined || !pin || pin.isGivenUp', 'true']],
  },
  'consistent: a retirement passes the pin': {
    story: 'consistent/aimed/retirement',
    edits: [[PINS, 'if (!this.#upkeep.mayNeed(record)) return retire();', 'return retire();']],
  },
  'consistent: a volume counts as dropped until the node holds its new metadata': {
    story: 'consistent/missed-restore',
    edits: [
      [
        VOLUME_PIN,
        'return this.#records.metadata;',
        'return this.#parts.agent.named.get(metadataDatabaseOf(this.volume))?.record;',
      ],
    ],
  },
  'consistent: the collection of blobs passes the pin': {
    story: 'consistent/aimed/collection',
    edits: [[PINS, 'if (!pin) return;', 'return;']],
  },
  'consistent: the search ignores missing blobs': {
    story: 'consistent/aimed/deleted-blob',
    edits: [['node/recovery/volume-search.ts', 'blobs.filter(isMissing)', '[]']],
  },
  'consistent: the search ignores groups that are set aside': {
    story: 'consistent/aimed/snapshot',
    seed: 2,
    edits: [['node/recovery/kept-groups.ts', 'this.pinned.rows.has(group)', 'false']],
  },
  'consistent: an idle volume gets no note': {
    story: 'consistent/aimed/idle',
    edits: [[VOLUME_PIN, 'if (read === null) return;', 'return;']],
  },
  'consistent: the search ignores the note of a catch-up': {
    story: 'consistent/aimed/unstored',
    edits: [
      [
        'node/recovery/volume-search.ts',
        'this.#kept.pinned.notes.get(record.lineage)',
        'undefined',
      ],
    ],
  },
  'consistent: a database has the time of its files from before a snapshot': {
    story: 'consistent/aimed/installation',
    edits: [['node/recovery/own-subjects.ts', 'found.line.checkpoint.clockMs', '0']],
  },
  'consistent: a recovery keeps as much room free as a node that serves': {
    story: 'consistent/aimed/checkpoint',
    seed: 2,
    edits: [
      ['base/disk/account.ts', 'copy: FREE_BYTES.writes + MARGIN_BYTES', 'copy: FREE_BYTES.growth'],
    ],
  },
  'consistent: groups that are set aside are released without a proof': {
    story: 'consistent/aimed/snapshot',
    seed: 2,
    edits: [
      [
        VOLUME_PIN,
        'if (sample === null || (',
        'if (!this.hasFrozen) await this.setAside.release(); if (sample === null || (',
      ],
    ],
  },
  'consistent: the pin never gives way': {
    story: 'consistent/full-disk/gives-way',
    edits: [['volume/pin/upkeep.ts', 'await this.room.isNeeded(group)', 'false']],
  },
  'consistent: the pin gives way without need': {
    story: 'consistent/full-disk/behind',
    edits: [['volume/pin/upkeep.ts', 'await this.room.isNeeded(group)', 'true']],
  },
  'consistent: the pin gives way to a witness that lacks the entries': {
    story: 'consistent/full-disk/witness-lacks',
    edits: [['volume/pin/room.ts', "state === 'unavailable'", 'false']],
  },
  'consistent: the search skips a noted state': {
    story: 'consistent/aimed/note',
    edits: [['node/recovery/volume-search.ts', 'noted < below', 'false']],
  },
  'consistent: a left-out volume is forked': {
    story: 'consistent/left-out/commands',
    edits: [['volume/service/snapshots.ts', "{ kind: 'copy', only });", "{ kind: 'undo' });"]],
  },
  'consistent: the last state of a left-out volume is restored': {
    story: 'consistent/left-out/commands',
    edits: [['volume/tables/left-out.ts', 'hasPosition || !wasLast', 'true']],
  },
  'consistent: a left-out volume is forked after its drop': {
    story: 'consistent/left-out/commands',
    edits: [['volume/past/from-history.ts', "kind === 'restore' ?", 'true ?']],
  },
  'consistent: an undo ends that a volume is left out': {
    story: 'consistent/left-out/commands',
    edits: [['volume/past/restore-attempt.ts', '...this.#leftOut, ', '']],
  },
  'consistent: a second recovery gives a left-out volume a past': {
    story: 'consistent/left-out/commands',
    edits: [['volume/tables/left-out.ts', "since === 'recovery' && ", '']],
  },
  'consistent: a recovery takes a left-out volume from the archive': {
    story: 'consistent/left-out/recovered',
    edits: [
      ['volume/past/from-archive.ts', "choice.archived.isLeftOut && 'beginning'", 'undefined'],
    ],
  },
  'consistent: a restored cluster mounts a left-out volume': {
    story: 'consistent/left-out/restored',
    edits: [['cluster/archive/restore-cluster.ts', "beginLeftOut(made, 'beginning')", '[]']],
  },
  'consistent: a restored cluster mounts an incomplete volume': {
    story: 'consistent/left-out/incomplete-fork',
    edits: [['volume/past/align-volumes.ts', 'leftOut.add(volume);', '']],
  },
  'consistent: a restore reports its losses after its plan': {
    story: 'consistent/left-out/incomplete-fork',
    edits: [
      [
        'cluster/archive/restore-cluster.ts',
        'for (const warning of warnings) report(warning);',
        'await table.change(changes, STEP_MS); for (const warning of warnings) report(warning);',
      ],
    ],
  },
  'consistent: a recovery goes back to a left-out volume': {
    story: 'consistent/left-out/replaced',
    edits: [['node/recovery/own-subjects.ts', 'allowsUse(leftOut.get(id), past)', 'true']],
  },
  'consistent: a load of the metadata ends that a volume is left out': {
    story: 'consistent/left-out/commands',
    edits: [['cluster/control/operations.ts', '...marks, ', '']],
  },
  'consistent: a left-out volume of plain files has a past': {
    story: 'consistent/left-out/accepted',
    edits: [['volume/past/from-history.ts', 'purpose?.only.length === 0', 'false']],
  },
  'consistent: accepted files keep the positions of a left-out volume': {
    story: 'consistent/left-out/accepted-recovered',
    edits: [['volume/service/manage/accept.ts', 'storePositions(positions), ', '']],
  },
  'consistent: a load on the node hides the other past': {
    story: 'survivor/one-database/forgotten-drop',
    edits: [
      ['cluster/archive/newer.ts', 'survived.newestId || !hasState(id, end)', 'survived.newestId'],
    ],
  },
  'consistent: a load on the node counts as later than the other past': {
    story: 'survivor/one-database/forgotten-load',
    edits: [['node/recovery/pasts.ts', ' && hasState(offered, replacedEnd)', '']],
  },
  'consistent: a group that has left the archive counts as its past': {
    story: 'survivor/two-pasts/expired',
    edits: [['node/recovery/pasts.ts', "isProven ? 'one'", "isProven || offered > group ? 'one'"]],
  },
  'consistent: the longer log wins, whatever its digests': {
    story: 'survivor/two-pasts/node',
    edits: [['node/recovery/pasts.ts', 'archivedEnd.digest === end.digest', 'true']],
  },
};
