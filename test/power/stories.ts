import { shellWord } from '../../src/base/pure/shell-word.ts';
import { MAIN } from '../cluster/program.ts';
import type { PowerCut } from './cuts.ts';
import type { PowerMachine } from './machine.ts';

/** Something that a machine does while its power may fail. */
export interface PowerStory {
  /** Its share of the cuts. */
  readonly weight: number;
  /** Prepares the disk, calls `beginCuts`, and runs the story to its end. */
  readonly play: (machine: PowerMachine) => Promise<void>;
  /** Returns what the operator runs after a cut. The application must do one more step. */
  readonly restart: (cut: PowerCut) => string;
  /** Whether the application may find so many steps. By default, it needs all acknowledged ones. */
  readonly allows?: (found: number, cut: PowerCut) => boolean;
}

const NODE = shellWord(process.execPath);
/** The command for scripts. */
export const QUORLITE: string = `${NODE} ${shellWord(MAIN)}`;
const APPLICATION = `${NODE} ${shellWord(`${import.meta.dirname}/application.ts`)}`;
const ARCHIVE_URL = 'file://$disk/archive';
const ARCHIVE = `--archive ${ARCHIVE_URL}`;
const FROM_ARCHIVE = `${ARCHIVE} --restore-from ${ARCHIVE_URL}`;
const NO_HISTORY = '--history-size 0 --trailing-bytes 0';
const RECOVER = `${QUORLITE} recover --yes --data $disk/lib/1/data && report recovered`;
const CACHE = '$disk/srv/1/state/cache';

/** The stories in which nothing may be lost. */
export const STORIES: Readonly<Record<string, PowerStory>> = {
  writes: {
    weight: 4,
    play: (machine) => cutDuring(machine, node(12)),
    restart: () => node(1),
  },
  collection: {
    weight: 4,
    async play(machine) {
      await prepare(machine, node(0, NO_HISTORY));
      await cutDuring(machine, `POWER_DELETIONS=/blobs/ ${node(24, NO_HISTORY)}`);
      await machine.until('the deletion of a blob', () =>
        machine.cuts.some(({ event }) => event === 'deletion'),
      );
    },
    restart: () => node(1, NO_HISTORY),
  },
  excluded: {
    weight: 4,
    async play(machine) {
      await prepare(machine, node(0));
      await cutDuring(machine, nodeWithCache(8));
    },
    restart: () => nodeWithCache(1),
  },
  'move-in': {
    weight: 3,
    async play(machine) {
      await prepare(machine, `${APPLICATION} 6 $disk/srv/1/state ${CACHE}`);
      await cutDuring(machine, nodeWithCache(0));
    },
    restart: () => nodeWithCache(1),
  },
  restore: {
    weight: 3,
    async play(machine) {
      await prepare(machine, node(3));
      const restore = `${QUORLITE} volume restore --at ${new Date().toISOString()}`;
      await prepare(machine, node(5));
      await machine.runUntil('idle', node(0));
      await cutDuring(machine, `${restore} && report restored`);
      await machine.until('the end of the restore', () => machine.report.includes('restored'));
    },
    restart: () => node(1),
    allows: (found, { reportBefore }) =>
      found === 3 || (found === 8 && !/restored|acknowledged 8.*found 3/s.test(reportBefore)),
  },
  recover: {
    weight: 2,
    // The surviving node is older than the archive.
    async play(machine) {
      await prepare(machine, `mkdir $disk/archive && ${node(2, ARCHIVE)}`, archived(2));
      await prepare(machine, `cp -a $disk/lib $disk/old && ${node(3, ARCHIVE)}`, archived(5));
      await prepare(machine, 'rm -r $disk/lib && mv $disk/old $disk/lib && report idle');
      await cutDuring(machine, `${RECOVER} && ${node(1, ARCHIVE)}`);
    },
    restart: ({ reportBefore }) =>
      reportBefore.includes('recovered') ? node(1, ARCHIVE) : `${RECOVER} && ${node(1, ARCHIVE)}`,
  },
  'restore-from': {
    weight: 2,
    async play(machine) {
      await prepare(machine, `mkdir $disk/archive && ${node(5, ARCHIVE)}`, archived(5));
      await prepare(machine, 'rm -r $disk/lib $disk/srv && report idle');
      await cutDuring(machine, node(1, FROM_ARCHIVE));
    },
    restart: () => node(1, FROM_ARCHIVE),
  },
  'three-nodes': {
    weight: 1,
    play: (machine) => cutDuring(machine, threeNodes(8)),
    restart: () => threeNodes(1),
  },
};

/** The node's syncs do nothing here. If that loses no data, the cuts prove nothing. */
export const CONTROL: PowerStory = {
  weight: 0,
  async play(machine) {
    await prepare(machine, node(1));
    await cutDuring(machine, `POWER_SKIPS_SYNCS=1 ${node(4)}`);
  },
  restart: () => node(1),
};

/** Starts each script when the one before is idle, and then kills all. */
async function prepare(machine: PowerMachine, ...scripts: readonly string[]): Promise<void> {
  for (const script of scripts) await machine.runUntil('idle', script);
  await machine.kill();
}

async function cutDuring(machine: PowerMachine, script: string): Promise<void> {
  machine.beginCuts();
  await machine.runUntil('idle', script);
}

/** Returns the script of a node. Its small log lets a few steps pass many checkpoints. */
export function node(steps: number, options = '', id = 1): string {
  const folder = `$disk/srv/${id}/state`;
  return `${QUORLITE} run --id n${id} --data $disk/lib/${id}/data --volume ${folder} \
    --http 127.0.0.1:400${id} --peer 127.0.0.1:500${id} --compact-bytes 64KiB --cut-off 5m \
    ${options} -- ${APPLICATION} ${steps} ${folder}`;
}

function nodeWithCache(steps: number): string {
  return `${node(steps, `--exclude ${CACHE}`)} ${CACHE}`;
}

/** The nodes share the disk, so that all lose their power at once. */
function threeNodes(steps: number): string {
  const ids = [1, 2, 3];
  const options = `--bootstrap-expect 3 --join ${ids.map((id) => `127.0.0.1:500${id}`).join()}`;
  return ids.map((id) => `{ ${node(steps, options, id)} || report failed: n${id}; }`).join(' & ');
}

/** Returns a script that waits until the archive has so many steps. */
function archived(steps: number): string {
  return `until [ -e export/idle-after-${steps} ]; do
      sleep 1; rm -rf export; ${QUORLITE} volume export --from ${ARCHIVE_URL} export
    done; report idle`;
}
