import type { Bug } from '../bug.ts';

const WATCH = 'cluster/archive/set-back.ts';
const RELAY = 'cluster/control/barrier-relay.ts';

/** Deliberate bugs in the comparison of an archive with its own cluster, by name. */
export const SET_BACK_BUGS: Readonly<Record<string, Bug>> = {
  'set-back: the first write does not wait': {
    story: 'set-back/alone',
    edits: [[WATCH, 'this.isAwaited ? this.#beginWait() : null', 'null']],
  },
  'set-back: writes wait for an unreachable archive': {
    story: 'set-back/diverged',
    edits: [[WATCH, 'scope.after(WAIT_MS[this.#stage],', 'scope.after(1e6,']],
  },
  'set-back: a database that elects before the catalog takes writes': {
    story: 'set-back/late-catalog',
    edits: [[WATCH, "this.#stage === 'minority' && this.#hasMajority", 'false']],
  },
  'set-back: a command passes before the election': {
    story: 'set-back/late-majority',
    edits: [['database/requests/write-barrier.ts', 'admission !== null', 'false']],
  },
  'set-back: a witness without an archive lets writes pass': {
    story: 'set-back/witness',
    edits: [[WATCH, 'isCompared === undefined && ', 'false && ']],
  },
  'set-back: a witness without an archive goes on leading': {
    story: 'set-back/witness',
    edits: [
      [
        'cluster/archive/archiver.ts',
        'isWitnessIn(node.host.config, catalog.leader()?.id)',
        'false',
      ],
    ],
  },
  'set-back: a witness without an archive takes commands': {
    story: 'set-back/unarchived-witness',
    edits: [[RELAY, 'node.isWitness || ', '']],
  },
  'set-back: a replica without an archive takes commands': {
    story: 'set-back/unarchived-replica',
    edits: [[RELAY, "node.host.self.role === 'replica'", 'false']],
  },
  'set-back: a voter that starts counts as an older release': {
    story: 'set-back/starting-voter',
    edits: [[RELAY, ' && format < BARRIER_FORMAT', '']],
  },
  'set-back: a node with --restore-from guards no writes at first': {
    story: 'set-back/restore-option',
    seed: 3,
    edits: [
      [
        'cluster/archive/service.ts',
        'spawn(setBack.run(parts.catalog, this.mayRestore));',
        'spawn(this.#restore(parts, volumes).then(() => setBack.run(parts.catalog, false)));',
      ],
    ],
  },
  'set-back: only the writer refuses': {
    story: 'set-back/refusal',
    edits: [[WATCH, 'await table.change(noted({ ahead }), STEP_MS);', 'return;']],
  },
  'set-back: the writer uploads before it has compared the logs': {
    story: 'set-back/alone-row',
    edits: [[WATCH, 'this.#isCompared && known === null && !this.#isDoubted', 'true']],
  },
  'set-back: users and settings are not compared': {
    story: 'set-back/alone',
    seed: 2,
    edits: [['cluster/archive/ahead.ts', "order === 'archive' || ", '']],
  },
  'set-back: the application runs on': {
    story: 'set-back/unreachable',
    edits: [['cluster/control/held-tenure.ts', 'if (refusal !== null) return refusal;', '']],
  },
  'set-back: the refusal outlasts a recovery': {
    story: 'set-back/alone',
    edits: [
      [WATCH, ' && note.cluster === this.#cluster', ''],
      [WATCH, 'notes.ahead !== undefined', 'false'],
      [WATCH, 'this.#parts.agent.catalog.archiveAhead !== null', 'false'],
    ],
  },
  'set-back: an archive that has lost its end counts as ahead': {
    story: 'set-back/lost-mark',
    edits: [
      [
        'cluster/archive/catalog-order.ts',
        "if (hasMark(noted, newest)) return 'node';",
        "if (hasMark(noted.slice(-1), newest)) return 'node';",
      ],
    ],
  },
  'set-back: clients may read a cluster before its restore': {
    story: 'set-back/early-reads',
    edits: [['node/assemble.ts', 'releases = archive?.mayRestore', 'releases = false']],
  },
  'set-back: a restore forgets the version': {
    story: 'set-back/version',
    edits: [['cluster/archive/app-version.ts', 'appVersion === undefined', 'true']],
  },
};
