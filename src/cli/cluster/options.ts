import type { AccessOptions } from '../options/access.ts';
import type { Format } from '../output.ts';

/** Options of `quorlite status` and `quorlite cluster list`. The timeout is in milliseconds. */
export interface ViewOptions extends AccessOptions, Format {
  readonly timeout: number;
}

/** Options of `quorlite cluster remove`. `wait` is in milliseconds. */
export interface RemoveOptions extends AccessOptions {
  readonly yes: boolean;
  readonly acceptLoss: boolean;
  readonly wait: number;
}

/** Options of `quorlite cluster transfer`. */
export interface TransferOptions extends AccessOptions {
  readonly db: string;
}
