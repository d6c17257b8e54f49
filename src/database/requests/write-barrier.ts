import { QuorliteError } from '../../base/pure/errors.ts';

/** The beginning of the message of each refusal. */
export const BARRED = 'store not ready: writes are refused, because ';

/** Returns a refusal. All releases know its code, and keep a queued write after it. */
export function barred(reason: string): QuorliteError {
  return new QuorliteError('not-ready', BARRED + reason);
}

/**
 * Lets a node hold back or refuse all that clients and applications would change. The leader of a
 * database asks it before each write, and so does each command that changes the catalog.
 */
export class WriteBarrier {
  /** A replaceable callback for what a write must wait for first, or null. It must not reject. */
  delay: () => Promise<void> | null = () => null;
  /** A replaceable callback for the error of a write that has waited, or null. */
  refusal: () => QuorliteError | null = () => null;

  /** A replaceable callback for what a change of the catalog waits for, or null. May reject. */
  admission: (timeoutMs: number) => Promise<void> | null = () => null;

  get isOpen(): boolean {
    return this.delay() === null && this.refusal() === null;
  }

  /**
   * Resolves when a change of the catalog may begin.
   *
   * @throws {QuorliteError} the refusal, or that the catalog has no leader after `timeoutMs`
   */
  async pass(timeoutMs: number): Promise<void> {
    const admission = this.admission(timeoutMs);
    if (admission !== null) await admission;
    await this.delay();
    const refusal = this.refusal();
    if (refusal !== null) throw refusal;
  }
}
