import type { GroupId } from '../../base/pure/ids.ts';
import { drawDigits, type SqlPort } from '../../database/open.ts';
import { RUN_ID_BYTES, RUNS_FORMAT } from '../../database/state/entry.ts';
import type { RunSource } from '../../database/state/sequence.ts';

/** What a `RunSource` asks of its node when it makes an entry. */
interface RunningNode {
  readonly thresholds: SqlPort;
  readonly host: { readonly leastFormat: number };
}

/** Remembers what this process has last written to each log, also while its database sleeps. */
export class RunSources {
  readonly #sources = new Map<GroupId, RunSource>();
  readonly #abilities: Omit<RunSource, 'lastDigest'>;

  constructor(node: RunningNode) {
    this.#abilities = {
      isSupported: () => node.host.leastFormat >= RUNS_FORMAT,
      drawId: () => drawDigits(node.thresholds, RUN_ID_BYTES),
    };
  }

  of(group: GroupId): RunSource {
    const source = this.#sources.get(group) ?? { ...this.#abilities, lastDigest: null };
    this.#sources.set(group, source);
    return source;
  }

  /** Call it when the group leaves this node. */
  forget(group: GroupId): void {
    this.#sources.delete(group);
  }
}
