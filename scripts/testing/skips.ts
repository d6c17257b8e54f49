/** A test that did not run. */
export interface Skip {
  readonly file: string;
  readonly name: string;
  readonly reason: string;
}

/** Whether CI accepts a skip. It can install programs, but not change its kernel or registry. */
export function isExcused({ reason }: Skip): boolean {
  return reason.startsWith('the kernel lacks ') || reason.startsWith('the registry refuses ');
}

/** Returns the line that reports a skip. */
export function describeSkip({ file, name, reason }: Skip): string {
  return `${name} (${file}) was skipped: ${reason}`;
}
