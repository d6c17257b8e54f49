/** A column of the table in `waits.ts`: a value of `--durability`, or `--gate`. */
export type WaitRule = 'strict' | 'fsync' | 'gate';

/** The rule of the moment. An `fsync` volume that is `behind` is strict, and paces each write. */
export type WaitMode = WaitRule | 'behind';

/** The rule at a tenure's start, and its mode now. Only `fsync` has other modes later. */
export interface WaitSource {
  readonly rule: WaitRule;
  readonly mode: () => WaitMode;
}
