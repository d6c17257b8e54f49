import type { SupervisionOptions } from '../../run-command/options.ts';

/** Options of `quorlite volume unmount`. */
export interface UnmountOptions {
  readonly data: string;
  readonly force: boolean;
}

/** Options of `quorlite volume mount`. */
export interface MountOptions
  extends UnmountOptions, Pick<SupervisionOptions, 'cutOff' | 'stopSignal' | 'stopTimeout'> {
  readonly wait: boolean;
}
