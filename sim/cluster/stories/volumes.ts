/** The stories of an application on a volume. */

import type { Draw } from '../../common/random.ts';
import { drawHabits } from '../../volume/programs.ts';
import { CLUSTERS, drawFaults, drawPaced, faultAt, voters } from '../draw-plan.ts';
import { FAULT_KINDS, PHASES, type Plan } from '../plan.ts';
import { type Story, variant } from '../story.ts';
import { tellGaps } from '../volume/gaps.ts';
import { tellKept } from '../volume/kept.ts';
import { tellLateCreation, tellLateRevival, tellOrphan } from '../volume/late-databases.ts';
import { tellWhole } from '../volume/whole.ts';
import { tellColdStart, tellRepeatedTime, tellSlowClock } from '../volume/wrong-clocks.ts';
import { tellWork } from '../work.ts';

const BASE = { plan: drawVolume, script: tellWork };

const ARCHIVED_PAST: Partial<Plan> = {
  hasArchive: true,
  retentionMs: 3_600_000,
  restores: { skewMs: 0 },
};

/** Calls that do not wait do more in less time. */
const GATED: Partial<Plan> = { proxy: 'gate', workMs: 10_000 };

const FSYNC: Partial<Plan> = { durability: 'fsync', hasServer: true, workMs: 6000 };
const SHORT: Partial<Plan> = { workMs: 3000 };

const WRITERS: Partial<Plan> = { hasWriters: true, workMs: 10_000 };

const LARGE: Partial<Plan> = { hasLargeCommits: true, workMs: 4000 };

/** Only the faults that the application aims at its own calls. */
const BRIEF: Partial<Plan> = { roles: voters(3), workMs: 8000, hasArchive: false };
const ALONE: Partial<Plan> = { ...BRIEF, roles: voters(1), isScripted: true };

/** The stories with all faults, and short ones with a single subject. */
export const VOLUME_STORIES: readonly Story[] = [
  { ...variant(BASE, 'volume', underFaults), weight: 50 },
  { ...variant(BASE, 'volume/hold', { proxy: 'hold' }, underFaults), weight: 25 },
  { ...variant(BASE, 'volume/gate', GATED, underFaults), weight: 50 },
  { ...variant(BASE, 'volume/restores', { workMs: 10_000 }, underFaults, restoring), weight: 25 },
  { ...variant(BASE, 'volume/starved', starving), weight: 10 },
  { ...variant(BASE, 'volume/writers', WRITERS, drawUse, underFaults), weight: 25 },
  { ...variant(BASE, 'volume/large', LARGE, drawUse, underFaults), weight: 25 },
  { ...variant(BASE, 'volume/large-restores', LARGE, underFaults, restoring), weight: 10 },
  variant(BASE, 'volume/large-brief', BRIEF, LARGE),
  variant(BASE, 'volume/large-gate', GATED, ALONE, LARGE),
  variant(BASE, 'volume/large-fsync', FSYNC, BRIEF, LARGE),
  variant(BASE, 'volume/large-past', ALONE, LARGE, { restores: { skewMs: 0 }, hasArchive: true }),
  { ...variant(BASE, 'volume/fsync', FSYNC, drawFsyncUse, underFaults), weight: 50 },
  { ...variant(BASE, 'volume/fsync-restores', FSYNC, underFaults, restoring), weight: 25 },
  variant(BASE, 'volume/fsync-wal', FSYNC, ALONE, SHORT, journals('WAL')),
  variant(BASE, 'volume/fsync-journals', ALONE, SHORT, journals('DELETE', 'TRUNCATE', 'PERSIST'), {
    durability: 'fsync',
  }),
  variant(BASE, 'volume/server-gate', GATED, ALONE, SHORT, { hasServer: true }),
  variant(BASE, 'volume/writers-alone', WRITERS, ALONE),
  variant(BASE, 'volume/writers-gate', WRITERS, GATED, ALONE),
  variant(BASE, 'volume/wal', ALONE, journals('WAL')),
  variant(BASE, 'volume/journals', ALONE, journals('DELETE', 'TRUNCATE', 'PERSIST')),
  variant(BASE, 'volume/no-journal', ALONE, journals('WAL', 'MEMORY', 'OFF')),
  variant(BASE, 'volume/brief', BRIEF),
  variant(BASE, 'volume/brief-hold', BRIEF, { proxy: 'hold' }),
  variant(BASE, 'volume/brief-gate', GATED, BRIEF),
  variant(BASE, 'volume/gate-alone', GATED, ALONE),
  variant(BASE, 'volume/restores-alone', ALONE, journals('WAL'), { restores: { skewMs: 0 } }),
  variant(BASE, 'volume/restores-archive', ALONE, journals('WAL'), {
    restores: { skewMs: 0 },
    hasArchive: true,
  }),
  variant(BASE, 'volume/restores-skewed', BRIEF, journals('WAL'), {
    restores: { skewMs: 700 },
    isScripted: true,
  }),
  variant({ ...BASE, script: tellGaps }, 'volume/gaps', ALONE, {
    hasArchive: true,
    retentionMs: 3_600_000,
    historyBytesMax: 800_000,
  }),
  variant({ ...BASE, script: tellWhole }, 'volume/whole', BRIEF, {
    restores: { skewMs: 0 },
    hasArchive: true,
    retentionMs: 20_000,
  }),
  variant({ ...BASE, script: tellKept }, 'volume/kept', BRIEF, { restores: { skewMs: 0 } }),
  variant({ ...BASE, script: tellLateCreation }, 'volume/late-creation', BRIEF, {
    restores: { skewMs: 0 },
  }),
  variant({ ...BASE, script: tellOrphan }, 'volume/orphan', BRIEF, { restores: { skewMs: 0 } }),
  variant({ ...BASE, script: tellColdStart }, 'volume/cold-start', BRIEF, ARCHIVED_PAST),
  variant({ ...BASE, script: tellRepeatedTime }, 'volume/repeated-time', BRIEF, ARCHIVED_PAST),
  variant({ ...BASE, script: tellSlowClock }, 'volume/slow-clock', BRIEF, ARCHIVED_PAST),
  variant({ ...BASE, script: tellLateRevival }, 'volume/late-revival', BRIEF, {
    restores: { skewMs: 0 },
  }),
];

function drawVolume(seed: number, draw: Draw): Plan {
  return {
    ...drawPaced(seed, draw),
    roles: draw.pick(CLUSTERS),
    thinkMs: 100,
    hasArchive: draw.percent(20),
    volume: drawHabits(draw),
  };
}

function underFaults(draw: Draw, { workMs }: Plan): Partial<Plan> {
  const kinds = [...draw.shuffle(FAULT_KINDS).slice(0, draw.between(2, 8)), 'blackout'] as const;
  const faults = drawFaults(draw, kinds, { count: draw.between(1, 6), untilMs: workMs });
  const crash = draw.pick(['kill', 'power', 'blackout'] as const);
  // This one meets the move into the volume.
  if (draw.percent(40))
    faults.unshift(faultAt(draw, crash, { atMs: draw.below(150), forMs: 1000 }));
  const phases = PHASES.filter((phase) => /^(?:drop|rename|configure)/.test(phase));
  return { faults, aim: draw.percent(50) ? draw.pick(phases) : null };
}

function restoring(draw: Draw): Partial<Plan> {
  return {
    hasArchive: draw.percent(40),
    aim: draw.percent(60) ? draw.pick(PHASES.filter((phase) => phase.startsWith('load'))) : null,
    // The nodes correct only clocks that differ by two seconds.
    restores: { skewMs: draw.pick([0, 0, 30, 700]) },
  };
}

function drawUse(draw: Draw): Partial<Plan> {
  return draw.pick<Partial<Plan>>([{}, GATED, { proxy: 'hold' }, { restores: { skewMs: 0 } }]);
}

function drawFsyncUse(draw: Draw): Partial<Plan> {
  return draw.pick<Partial<Plan>>([{}, { proxy: 'hold' }, { proxy: 'hold' }, WRITERS]);
}

function starving(draw: Draw): Partial<Plan> {
  return { ...drawUse(draw), ...BRIEF, starvesVolume: true };
}

function journals(...journalModes: string[]): Partial<Plan> {
  return { volume: { journalModes, handlesFiles: true } };
}
