/**
 * Requests on one node wait for their volumes side by side, because each may wait for something
 * else. When one of them claims a volume, the others that want it begin anew, and share its mount.
 */

/** One try of a request to attach and mount its volumes. */
export interface MountAttempt extends Disposable {
  /** Aborted when another attempt claims one of the volumes. */
  readonly overtaken: AbortSignal;
  readonly onClaim: () => void;
  readonly onClaimFailed: () => void;
}

interface AttemptState {
  readonly volumes: readonly string[];
  readonly overtaken: AbortController;
  claim: PromiseWithResolvers<void> | null;
}

/** The attempts of one node. */
export class MountAttempts {
  readonly #attempts = new Set<AttemptState>();

  /** If an attempt has claimed any of the volumes, resolves when it has mounted them or failed. */
  claimOf(volumes: readonly string[]): Promise<void> | null {
    return this.#wanting(volumes).find(({ claim }) => claim !== null)?.claim?.promise ?? null;
  }

  /** Call it only while `claimOf` returns null. */
  begin(volumes: readonly string[]): MountAttempt {
    const own: AttemptState = { volumes, overtaken: new AbortController(), claim: null };
    const endClaim = (): void => {
      own.claim?.resolve();
      own.claim = null;
    };
    this.#attempts.add(own);
    return {
      overtaken: own.overtaken.signal,
      onClaim: () => {
        own.claim = Promise.withResolvers();
        for (const other of this.#wanting(volumes)) if (other !== own) other.overtaken.abort();
      },
      onClaimFailed: endClaim,
      [Symbol.dispose]: () => {
        this.#attempts.delete(own);
        endClaim();
      },
    };
  }

  #wanting(volumes: readonly string[]): AttemptState[] {
    return [...this.#attempts].filter((one) => one.volumes.some((name) => volumes.includes(name)));
  }
}
