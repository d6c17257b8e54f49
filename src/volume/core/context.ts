import type { Allowance } from './allowance.ts';
import type { HostNameWatch } from './host-name-watch.ts';
import type { OpenFiles } from './open-files.ts';
import type { Outbox } from './outbox.ts';
import type { Pauses } from './pauses.ts';
import type { VolumePorts } from './ports.ts';
import type { DatabaseToken, Usage, VolumeLimits } from './protocol.ts';

/** What the parts of one volume share. */
export interface VolumeContext extends VolumePorts {
  readonly outbox: Outbox;
  readonly pauses: Pauses;
  readonly allowance: Allowance;
  readonly files: OpenFiles;
  readonly hostNames: HostNameWatch;
  readonly limits: VolumeLimits;
  /** What the store holds. */
  readonly usage: { -readonly [K in keyof Usage]: number };
  readonly newToken: () => DatabaseToken;
}
