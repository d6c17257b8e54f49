/**
 * A `file://` URL can name another directory on each machine, and a node can have wrong keys for a
 * bucket. Neither shows while another node writes, so the writer has all read its newest object.
 */

import { equalBytes, NO_BYTES } from '../../base/pure/bytes.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { isExternal } from '../../base/system/failures.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { Peers } from '../control/peers.ts';
import { folderOfBranch } from './branches/folders.ts';
import type { BranchId } from './branches/records.ts';
import { numbered } from './encrypted-store.ts';
import type { ArchiveStore } from './store.ts';

/** The first bytes of an object have a checksum or a nonce, which no other archive has. */
const SAMPLE = { offset: 0, bytes: 64 };

/** How often a node is asked that sees the archive, and one that does not, or is silent. */
const SHARED_MS = 60_000;
const DOUBTED_MS = 1000;

/** A network drive may show a new file late, so one miss is not reported. */
const MISSES_MIN = 2;

/** The newest log object of the writer. */
interface Newest {
  readonly branch: BranchId;
  readonly number: number;
}

interface Verdict {
  misses: number;
  askAt: number;
}

/** Finds the nodes that cannot read the archive. Every node answers here. */
export class ArchiveSharing {
  readonly #parts: Parts;
  readonly #store: ArchiveStore;
  readonly #peers: Peers<{ readonly object: string }>;
  readonly #verdicts = new Map<NodeId, Verdict>();

  constructor(parts: Parts, store: ArchiveStore) {
    this.#parts = parts;
    this.#store = store;
    this.#peers = new Peers(parts.node, TOPIC.archiveSample, async ({ object }) => {
      if (!/^(branch\/[\da-f]+\/)?(log|index)\/\d+$/.test(object)) return NO_BYTES;
      return (await this.#sampleOf(object).catch(parts.scope.tolerate(isExternal))) ?? NO_BYTES;
    });
  }

  /** The nodes that do not see what this one writes. */
  get unshared(): NodeId[] {
    const isMissing = (id: NodeId): boolean => (this.#verdicts.get(id)?.misses ?? 0) >= MISSES_MIN;
    return this.#peers.others.filter(isMissing).sort();
  }

  /** Names those nodes and the remedy. Null if there are none. */
  get problem(): string | null {
    const { unshared } = this;
    if (unshared.length === 0) return null;
    const symptom = `${unshared.join(', ')} cannot read what ${this.#parts.node.id} writes`;
    if (!this.#store.place.startsWith('file:'))
      return `${symptom}. Give all nodes the same URL, and valid keys for the bucket`;
    const remedy = 'Mount the same network drive on all nodes, or use a bucket';
    return `the nodes do not share this directory: ${symptom}. ${remedy}`;
  }

  /** Asks the nodes that are due. */
  check({ branch, number }: Newest): void {
    const { node, clock, scope } = this.#parts;
    for (const { id, role, incarnation } of node.members) {
      // A replica or a witness never becomes the writer.
      if (id === node.id || role === 'witness' || role === 'replica') continue;
      const verdict = this.#verdicts.get(id) ?? { misses: 0, askAt: 0 };
      this.#verdicts.set(id, verdict);
      // A node may come back with other mounts or keys.
      if (!node.isConnected(incarnation)) verdict.askAt = 0;
      else if (clock.now() >= verdict.askAt)
        scope.spawn(this.#judge(id, verdict, { branch, number }));
    }
  }

  /** Call it when this node no longer writes. */
  forget(): void {
    this.#verdicts.clear();
  }

  async #judge(id: NodeId, verdict: Verdict, newest: Newest): Promise<void> {
    const { clock, scope } = this.#parts;
    verdict.askAt = Infinity;
    // The writer reports the failures of its own store, and a silent node says nothing.
    const isShared = await this.#isShared(id, newest).catch(scope.tolerate(isExternal));
    verdict.askAt = clock.now() + (isShared === true ? SHARED_MS : DOUBTED_MS);
    if (isShared === null) return;
    verdict.misses = isShared ? 0 : verdict.misses + 1;
  }

  /** Returns null if this node cannot read the object either. */
  async #isShared(id: NodeId, { branch, number }: Newest): Promise<boolean | null> {
    const folder = folderOfBranch(branch);
    const log = folder + numbered('log', number);
    // A summary replaces the last log object of an idle archive.
    const object = (await this.#store.has(log)) ? log : folder + numbered('index', number);
    const theirs = await this.#peers.ask(id, { object }, { timeoutMs: STEP_MS });
    const own = await this.#sampleOf(object);
    return own.length === 0 ? null : equalBytes(own, theirs);
  }

  async #sampleOf(object: string): Promise<Uint8Array> {
    return (await this.#store.get(object, SAMPLE)) ?? NO_BYTES;
  }
}
