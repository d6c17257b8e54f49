/**
 * What must happen in seed 1 of some stories together. A story in which its subject no longer
 * happens would pass without checking anything. This table does not decide which stories run.
 */

/** Events that some stories must count. A text stands for each count whose name contains it. */
export interface ExpectedCounts {
  /** The stories, as `--story` takes them. */
  readonly stories: string;
  /** Events that happen at least once. */
  readonly some?: readonly string[];
  /** Events that happen exactly so often. */
  readonly exactly?: Readonly<Record<string, number>>;
}

const FAULTS_ON_A_VOLUME = ['fault ', 'volume compared'];

/** The rows of the table. */
export const EXPECTED_COUNTS: readonly ExpectedCounts[] = [
  { stories: 'mixed,eras,teams,lifecycle', some: ['app move done', 'histories of names judged'] },
  { stories: 'absence/', exactly: { 'volumes compared': 14 } },
  { stories: 'attach/', some: ['attach: ENOSPC', 'attach: locked', 'attach: undrop done'] },
  {
    stories: 'background/sinks,background/kill',
    some: ['progress checked after a restart', 'checked while a team is down'],
  },
  { stories: 'blobs/', some: ['blobs: damage', 'blobs: freed', 'volume undo done'] },
  {
    stories: 'branches/',
    some: [
      'branches: deletions interrupted',
      'branches: dismissals of archive-branch',
      'branches: no room for',
      'branches: only the last branch left',
      'branches: plain restores refused',
      'branches: times with a gap',
      'branches: times with a state',
    ],
  },
  { stories: 'checkpoints/', some: ['checkpoints: interrupted'] },
  { stories: 'claims/', some: ['Kubernetes replaced', 'deletions undone'] },
  {
    stories: 'consistent/',
    some: [
      'consistent: copies while behind',
      'consistent: volumes whose pin gave way',
      'consistent: refusals of a left-out volume',
    ],
  },
  {
    stories: 'disks/hang-leader,disks/crawl-application,disks/crawl-all',
    some: ['crawl of all', 'crawl of application', 'hang of leader'],
  },
  { stories: 'failover/', some: ['failover: grace 0', 'failover: grace 1'] },
  {
    stories: 'full-disks/',
    some: [
      'full disks: history kept',
      'full disks: load done',
      'full disks: nodes behind',
      'full disks: volume changes',
      'full disks: write disk-full',
      'full disks: writes without room',
    ],
  },
  { stories: 'keep-free/', some: ['given way'] },
  {
    stories: 'manage,manage/backups,manage/races,manage/guards,manage/copied-files,manage/witness',
    some: ['fault ', 'guards met', 'restores side by side'],
  },
  {
    stories: 'checkpoints/spilled',
    some: ['checkpoints: WAL in the temporary file', 'checkpoints: interrupted'],
  },
  { stories: 'memory/bulk', some: ['bulk change done', 'bulk read done', 'fault power'] },
  {
    stories: 'objects/',
    some: ['archive objects repaired', 'archive lies judged', 'archives left alone'],
  },
  { stories: 'joint/', some: ['joint batches'] },
  { stories: 'recovery/', some: ['recoveries'] },
  { stories: 'redundancy/', some: ['redundancy: reports'] },
  { stories: 'rescue/', some: ['copies refused', 'past kept', 'undos gone'] },
  { stories: 'script/cut-backlog', some: ['volume backlogs cut'] },
  { stories: 'script/', some: ['crash in restore staging'] },
  {
    stories: 'scrub,scrub/alone,scrub/lost,scrub/removal,scrub/stopped,scrub/leave',
    some: ['scrub: everything read', 'scrub: loss ended'],
  },
  { stories: 'set-back/', some: ['set-backs ended', 'other branches reported'] },
  { stories: 'script/newer-archive', some: ['earlier branches judged'] },
  {
    stories: 'survival/decayed-blobs,survival/decayed-entries,survival/decayed-base',
    exactly: { 'alarms raised': 2 },
  },
  {
    stories: ['slow', 'asleep', 'restarts', 'in-turn', 'handover', 'restore', 'five']
      .map((name) => `survival/${name}`)
      .join(),
    some: ['fork done', 'load done', 'restore done'],
    exactly: { 'volumes compared': 7 },
  },
  {
    stories: 'survival/small-slow,survival/small-stopped,survival/small-fork,survival/warned-files',
    some: ['databases excused', 'databases read'],
    exactly: { 'alarms raised': 2, shrunk: 2 },
  },
  { stories: 'survivor/,scrub/resume', some: ['recoveries'] },
  { stories: 'volume,volume/hold,volume/gate', some: FAULTS_ON_A_VOLUME },
  {
    stories: 'volume/cold-start,volume/repeated-time,volume/slow-clock',
    some: ['volume time refused'],
  },
  { stories: 'volume/fsync,volume/fsync-restores,volume/large-fsync', some: FAULTS_ON_A_VOLUME },
  {
    stories: 'volume/gaps,volume/kept,volume/browse',
    some: ['export refused', 'volume undo done'],
  },
  { stories: 'volume/large', some: ['volume commit during a large one'] },
  { stories: 'volume/late-creation,volume/late-revival', some: ['volume restore done'] },
  { stories: 'volume/orphan', some: ['volume restore done'] },
  { stories: 'volume/restores', some: FAULTS_ON_A_VOLUME },
  { stories: 'volume/two-faults,volume/two-faults-loss', some: FAULTS_ON_A_VOLUME },
  { stories: 'volume/whole', some: ['clusters restored'] },
  { stories: 'volume/writers', some: ['volume writers'] },
];
