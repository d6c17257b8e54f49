/** Creates, grows and deletes volumes for Kubernetes. Any node may repeat any call. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import { SerialByKey } from '../../base/system/serial.ts';
import { VOLUME_BYTES_MIN } from '../../sqlite/request/volume-setting-types.ts';
import type { SeenVolume } from '../service/manage/listing.ts';
import type { VolumeManagement } from '../service/manage/management.ts';
import type { VolumeSettings } from '../service/manage/settings.ts';

/** Asks for an empty volume, or for a clone. */
export interface ProvisionRequest {
  readonly volume: string;
  /** With null, an empty volume has no limit, and a clone has that of its source. */
  readonly bytes: number | null;
  /** `at` is a time or a log index, or null for the present. */
  readonly source: { readonly volume: string; readonly at: string | null } | null;
  readonly settings: Partial<VolumeSettings>;
}

/** A volume that is ready for a mount. */
export interface Provisioned {
  readonly maxBytes: number | null;
  /** Only the call that has made the volume gets them. */
  readonly warnings: readonly string[];
}

/** The calls that the claims' controller and CSI share. All throw a `QuorliteError`. */
export class Provisioning {
  readonly #management: VolumeManagement;
  readonly #creations = new SerialByKey<string>();

  constructor(management: VolumeManagement) {
    this.#management = management;
  }

  /** Returns an existing volume as it is. A repeated call waits for the first one. */
  create(request: ProvisionRequest & { readonly signal: AbortSignal }): Promise<Provisioned> {
    const { volume, signal } = request;
    return this.#creations.run(volume, async () => {
      signal.throwIfAborted();
      const found = await this.#find(volume);
      if (found !== null && found.claim?.uid !== request.settings.claim?.uid)
        throw new QuorliteError(
          'name-taken',
          `Cannot create the volume ${volume}: another has that name. Create the claim again`,
        );
      if (found !== null && found.state !== 'unfinished')
        return { maxBytes: found.maxBytes, warnings: [] };
      const warnings = await this.#make(request, signal);
      const { maxBytes } = await this.#get(volume);
      return { maxBytes, warnings };
    });
  }

  /** Raises the size limit to at least `bytes`, and returns the limit. */
  async grow(volume: string, bytes: number): Promise<number | null> {
    const seen = await this.#get(volume);
    const maxBytes = grownLimit(seen, bytes);
    if (maxBytes !== seen.maxBytes) await this.#management.set(volume, { maxBytes }, seen);
    return maxBytes;
  }

  /** Like `drop`, for whichever volume has the name. Succeeds if there is none. */
  async delete(volume: string): Promise<void> {
    const seen = await this.#find(volume);
    if (seen !== null) await this.drop(seen);
  }

  /** Fails if the volume has changed, or has a history and the disk is too full for its undo. */
  async drop(seen: SeenVolume): Promise<void> {
    const isForced = !seen.keepsHistory;
    await this.#management.drop(seen.volume, isForced, seen).catch(nullIf('unknown-database'));
  }

  /** Asks a majority. Fails with `unknown-database`, or with `not-ready` during a restore. */
  async #get(volume: string): Promise<SeenVolume> {
    const seen = await this.#find(volume);
    if (seen !== null) return seen;
    throw new QuorliteError(
      'unknown-database',
      `there is no volume ${JSON.stringify(volume.slice(0, 128))}. See: quorlite volume list`,
    );
  }

  /** Returns the warnings. */
  async #make(request: ProvisionRequest, signal: AbortSignal): Promise<readonly string[]> {
    const { volume, bytes, source } = request;
    const settings = { ...request.settings, ...(bytes !== null && { maxBytes: limitFor(bytes) }) };
    if (source === null)
      return (await this.#management.create({ volume, settings, source, signal })).warnings;
    const { warnings, omitted } = await this.#management.fork({
      volume: source.volume,
      copy: volume,
      moment: source.at === null ? { kind: 'now' } : { kind: 'time', at: source.at },
      settings,
      signal,
    });
    if (omitted === undefined) return warnings;
    return [`The clone lacks ${omitted} damaged files. See: quorlite doctor`, ...warnings];
  }

  async #find(volume: string): Promise<SeenVolume | null> {
    const { volumes, isComplete } = await this.#management.currentInventory();
    if (isComplete) return volumes.find((seen) => seen.volume === volume) ?? null;
    throw new QuorliteError('not-ready', 'the volumes are still being restored from the archive');
  }
}

/** Returns the size limit of a new volume that must hold `bytes`. */
export function limitFor(bytes: number): number {
  return Math.max(bytes, VOLUME_BYTES_MIN);
}

/** Returns the limit that lets a volume hold `bytes`. Growth never lowers or adds a limit. */
export function grownLimit({ maxBytes }: VolumeSettings, bytes: number): number | null {
  return maxBytes === null ? null : Math.max(maxBytes, bytes);
}
