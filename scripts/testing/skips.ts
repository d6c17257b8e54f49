/** A test that did not run. */
export interface Skip {
  readonly file: string;
  readonly name: string;
  readonly reason: string;
}

/** Whether CI accepts a skip. It can install every program, but cannot change its kernel. */
export function isExcused({ reason }: Skip): boolean {
  return reason.startsWith('the kernel lacks ');
}

/** Returns the line that reports a skip. */
export function describeSkip({ file, name, reason }: Skip): string {
  return `${name} (${file}) was skipped: ${reason}`;
}
