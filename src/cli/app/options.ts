import type { AccessOptions } from '../options/access.ts';
import type { Format } from '../output.ts';

/** Options of the commands that give an order. `wait` is in milliseconds. */
export interface OrderOptions extends AccessOptions, Format {
  readonly wait: number;
}

/** Options of those that start a copy. */
export interface StartingOptions extends OrderOptions {
  readonly allowOlder: boolean;
}
