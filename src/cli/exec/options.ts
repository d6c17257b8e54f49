/** Options of `quorlite exec`. */
export interface ExecOptions {
  readonly data: string;
  readonly ifActive: boolean;
  readonly ifRunning: boolean;
  /** In milliseconds. */
  readonly wait: number;
}
