import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { holdingOf } from '../../cluster/catalog/holdings.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { Peers } from '../../cluster/control/peers.ts';
import { noData } from '../../database/requests/no-data.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { CompactionProgress } from '../store/space/compaction.ts';
import type { VolumeStore } from '../store/store.ts';
import { checkVolume } from '../tables/databases.ts';
import type { Attachments } from './tenures/attachments.ts';

/** A step may end with `VACUUM`, and wait for an election before that. */
const STEP_MS = 90_000;

/** Passes each step of `quorlite volume compact` to the node that has mounted the volume. */
export class VolumeCompactions {
  readonly #parts: Parts;
  readonly #stores: ReadonlyMap<string, VolumeStore>;
  readonly #attachments: Attachments;
  readonly #peers: Peers<string>;

  constructor(parts: Parts, stores: ReadonlyMap<string, VolumeStore>, attachments: Attachments) {
    this.#attachments = attachments;
    this.#parts = parts;
    this.#stores = stores;
    this.#peers = new Peers(parts.node, TOPIC.volumeCompaction, async (volume) =>
      encodeText(JSON.stringify(await this.#advanceHere(volume))),
    );
  }

  /** See `MetadataCompaction.advance`. @throws {QuorliteError} */
  async advance(volume: string): Promise<CompactionProgress> {
    const { agent, node } = this.#parts;
    checkVolume(agent, volume);
    const holding = holdingOf(agent.catalog, volume);
    // Attaching a lost volume would end its alert.
    if (holding.isAttached && holding.node === null && !holding.isLost)
      return await this.#advanceFree(volume);
    const holder = holding.node ?? node.id;
    if (holder === node.id) return await this.#advanceHere(volume);
    const answer = await this.#peers.ask(holder, volume, { timeoutMs: STEP_MS });
    return JSON.parse(decodeText(answer)) as CompactionProgress;
  }

  /** Holds the volume for one step only, so that a waiting node gets it soon. */
  async #advanceFree(volume: string): Promise<CompactionProgress> {
    const { node, scope } = this.#parts;
    if (node.isWitness) throw noData(null);
    await using attachment = await this.#attachments.attach(volume, { signal: scope.signal });
    await attachment.store.start();
    return await this.#advanceHere(volume);
  }

  async #advanceHere(volume: string): Promise<CompactionProgress> {
    const store = this.#stores.get(volume);
    const unmounted = new QuorliteError('not-ready', `no node has mounted the volume ${volume}`);
    if (store?.isStarted !== true) throw unmounted;
    return await store.compaction.advance().catch((error: unknown) => {
      throw store.ended.aborted ? unmounted : error;
    });
  }
}
