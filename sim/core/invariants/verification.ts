import type { NodeId } from '../../../src/base/pure/ids.ts';
import type { Verified } from '../../../src/database/requests/verify.ts';
import type { Index } from '../../../src/replication/raft/entry.ts';
import { Violation } from '../watch.ts';

/**
 * Checks that all nodes report the same database hash for the same log index. This is invariant I16
 * in sim/core/README.md.
 */
export class Comparisons {
  readonly #digests = new Map<Index, string>();
  readonly #contents = new Map<Index, string>();

  /**
   * Throws if the nodes report different database hashes for the same log index. Also throws if
   * there is a hash for a node in `silent`, the set of nodes that were unavailable.
   */
  require({ index, nodes }: Verified, full: boolean, silent: ReadonlySet<NodeId>): void {
    const known = full ? this.#contents : this.#digests;
    for (const { id, hash, error } of nodes) {
      if (hash === null) {
        if (error !== null && error !== '') continue;
        throw new Violation('I16', `${id} reported neither a hash nor an error at index ${index}`);
      }
      if (silent.has(id)) {
        throw new Violation('I16', `${id} was unavailable, but is reported with hash ${hash}`);
      }
      const held = known.get(index) ?? hash;
      known.set(index, held);
      if (held === hash) continue;
      throw new Violation(
        'I16',
        `${id} reports hash ${hash} at index ${index}, but other nodes report ${held}`,
      );
    }
  }
}
