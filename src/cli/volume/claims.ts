/** Finds the volumes that commands name by their claims. Other names cost no request. */

import type { HttpPort } from '../../sdk/remote/http-port.ts';
import { type DatabaseSettings, metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import {
  type ClaimCandidate,
  claimName,
  isClaimName,
  volumeNamed,
} from '../../volume/core/claim-name.ts';
import type { UndropRequest } from '../../volume/service/manage/management.ts';
import type { VolumesStatus } from '../../volume/service/reports.ts';
import { askAny } from '../cluster/members.ts';
import { REPORT_MS } from './status.ts';

/** Returns the volumes among the databases of a cluster or an archive, with their claims. */
export function claimsIn(
  databases: readonly { readonly settings: Partial<DatabaseSettings> }[],
): ClaimCandidate[] {
  return databases.flatMap(({ settings }) => {
    const volume = metadataVolumeOf(settings);
    return volume === null ? [] : { volume, claim: settings.attached?.claim };
  });
}

/** Applies `volumeNamed` to the volumes of a cluster. */
export async function resolveVolume(port: HttpPort, name: string): Promise<string> {
  return isClaimName(name) ? volumeNamed(name, claimsIn(await port.databases.list())) : name;
}

/** Like `resolveVolume`, for several names. A volume that is named twice counts once. */
export async function resolveVolumes(port: HttpPort, names: readonly string[]): Promise<string[]> {
  return [...new Set(await Promise.all(names.map((name) => resolveVolume(port, name))))];
}

/** Applies `volumeNamed` to the dropped volumes. */
export async function resolveDropped(
  port: HttpPort,
  { volume, id }: UndropRequest,
): Promise<string> {
  if (!isClaimName(volume)) return volume;
  const { dropped } = (await askAny(port, '/volumes', REPORT_MS)) as VolumesStatus;
  const candidates = dropped.filter((one) => id === null || one.id === id);
  return volumeNamed(volume, candidates, id === null ? 'dropped volume' : 'selected volume');
}

/** Like `resolveDropped`, but without an id it takes all volumes that a claim's name has had. */
export async function resolveAllDropped(port: HttpPort, request: UndropRequest): Promise<string[]> {
  const { volume, id } = request;
  if (id !== null || !isClaimName(volume)) return [await resolveDropped(port, request)];
  const { dropped } = (await askAny(port, '/volumes', REPORT_MS)) as VolumesStatus;
  const matches = dropped.filter(({ claim }) => claim && claimName(claim) === volume);
  if (matches.length === 0) return [volumeNamed(volume, dropped, 'dropped volume')];
  return [...new Set(matches.map((one) => one.volume))];
}
