import { drawPaced, voters } from '../draw-plan.ts';
import type { Plan } from '../plan.ts';
import { type Story, variant } from '../story.ts';
import { tellLaggingSurvivor } from './databases.ts';
import { tellLateStamp } from './late-stamp.ts';
import { tellRepeatedRecovery } from './repeated.ts';
import { tellLaggingMetadata, tellTornVolume } from './volume.ts';

/** A drop that has expired in the archive would leave its database on the survivor. */
const THREE: Partial<Plan> = {
  roles: voters(3),
  clients: [],
  hasArchive: true,
  retentionMs: 3_600_000,
};

const VOLUME: Partial<Plan> = {
  volume: { journalModes: [], handlesFiles: false },
  restores: { skewMs: 0 },
};

const TORN = { plan: drawPaced, script: tellTornVolume };

/** The stories in which the survivor of a cluster lacks changes. */
export const RECOVERY_STORIES: readonly Story[] = [
  variant({ plan: drawPaced, script: tellLaggingSurvivor }, 'recovery/databases', THREE),
  variant({ plan: drawPaced, script: tellRepeatedRecovery }, 'recovery/repeated', THREE, {
    hasArchive: false,
  }),
  variant(TORN, 'recovery/volume', THREE, VOLUME, { hasArchive: false }),
  variant({ ...TORN, script: tellLaggingMetadata }, 'recovery/lagging-metadata', THREE, VOLUME, {
    hasArchive: false,
  }),
  variant(TORN, 'recovery/archived-volume', THREE, VOLUME),
  ...(['upkeep', 'failover'] as const).map((later) =>
    variant(
      { plan: drawPaced, script: (cluster, states) => tellLateStamp(cluster, states, later) },
      `recovery/late-stamp/${later}`,
      THREE,
      VOLUME,
      { hasArchive: false },
    ),
  ),
];
