import type { Bug } from '../bug.ts';

const PROOF = 'cluster/archive/older/digest-proof.ts';

/** Deliberate bugs in the examination of a survivor, by name. */
export const SURVIVOR_BUGS: Readonly<Record<string, Bug>> = {
  'survivor: a late archive counts only if the catalog knows it': {
    story: 'survivor/late-archive',
    edits: [['cluster/databases/surviving-data.ts', 'asArchiveOwner(found, cluster)', 'found']],
  },
  'survivor: a late archive counts only if the command reads it': {
    story: 'survivor/late-archive',
    seed: 2,
    edits: [['node/recovery/finish.ts', 'access === null && survived', 'survived']],
  },
  'survivor: a volume and a database with one number are the same': {
    story: 'survivor/two-pasts/same-numbers',
    seed: 3,
    edits: [['node/recovery/strangers.ts', 'settings.volume !== volume', 'false']],
  },
  'survivor: two databases with one number are the same': {
    story: 'survivor/two-pasts/same-numbers',
    edits: [['node/recovery/strangers.ts', "laterCatalog !== 'two pasts'", 'true']],
  },
  'survivor: two databases get one name': {
    story: 'survivor/same-names/node',
    edits: [['node/recovery/names.ts', '!kept.has(planned.name)', 'true']],
  },
  'survivor: two volumes get one name': {
    story: 'survivor/same-names/node',
    edits: [['node/recovery/names.ts', 'made === undefined', "made?.kind !== 'database'"]],
  },
  'survivor: the archive takes a drop back without a question': {
    story: 'survivor/one-database/forgotten-drop',
    edits: [['node/recovery/compare.ts', "this.#node.laterCatalog === 'node'", 'false']],
  },
  "survivor: another past's drop takes a left-out volume": {
    story: 'survivor/left-out-drop/node',
    edits: [['node/recovery/compare.ts', 'rival?.remains', 'undefined']],
  },
  'survivor: a sleeping log of the same length is the same': {
    story: 'survivor/one-database/same-length',
    edits: [
      [
        'cluster/archive/ahead.ts',
        'contains(ancestryOf(known), ancestryInArchive(archived))',
        'known.index >= lastSpanOf(archived).end.index',
      ],
    ],
  },
  'survivor: a group that begins after the archive ends has a gap': {
    story: 'survivor/one-database/same-number-later',
    edits: [
      [PROOF, 'if (end.index < begins) return false;', 'if (end.index < begins) return true;'],
    ],
  },
  'survivor: what the archive has after a seal changes nothing': {
    story: 'survivor/one-database/early-seal',
    seed: 2,
    edits: [[PROOF, "rest !== 'ended' || blocks.length > 0", 'true']],
  },
  'survivor: a gap hides a set-back': {
    story: 'survivor/one-database/forgotten-writes',
    edits: [[PROOF, "return rest !== 'gap';", 'return true;']],
  },
  'survivor: a late archive is foreign after an interruption': {
    story: 'src/replication/host/recover.test.ts',
    edits: [['replication/host/recover.ts', 'directory.rememberLostCluster();', '']],
  },
  'survivor: the examination saves entries that may not be committed': {
    story: 'recovery/volume',
    edits: [['database/machine/machine.ts', 'this.#isBroken = true;\n    try {', 'try {']],
  },
};
