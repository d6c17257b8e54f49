// The package exports this type, so its file imports nothing from an internal layer.

import type { Disk } from '../../base/disk/disk.ts';
import type { Clock } from '../../base/pure/clock.ts';
import type { Random } from '../../base/pure/prng.ts';
import type { TransportFactory } from '../peer/transports.ts';

/** Replacements for the system's clock, random numbers, file system and network. */
export interface SystemPorts {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * A custom file system. The data directory is not locked when this is set, so the caller must
   * ensure that only one node uses it.
   */
  readonly disk: Disk;
  readonly transport: TransportFactory;
}
