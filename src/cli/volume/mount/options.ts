import type { LifecycleOptions } from '../../run-command/lifecycle-options.ts';
import type { SupervisionOptions } from '../../run-command/options.ts';
import type { ProxyOptions } from '../../run-command/proxy-options.ts';

/** Options of `quorlite volume unmount`. */
export interface UnmountOptions {
  readonly data: string;
  readonly force: boolean;
}

/** Options of `quorlite volume mount`. */
export interface MountOptions
  extends
    UnmountOptions,
    LifecycleOptions,
    Omit<ProxyOptions, 'gate'>,
    Pick<SupervisionOptions, 'cutOff' | 'stopSignal' | 'stopTimeout'> {
  readonly volume: readonly string[];
  readonly wait: boolean;
}
