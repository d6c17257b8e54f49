import { Readable } from 'node:stream';

import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { folderDatabaseOf } from '../../cluster/catalog/names.ts';
import type { VolumeSnapshots } from '../../cluster/volume/snapshots.ts';
import { checkPermissions } from '../common/gate.ts';
import type { Handler, Route } from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';
import { decodeName } from './database-routes.ts';

/** What the routes of volumes need. */
export interface VolumeRoutesOptions {
  readonly logger: Logger;
  /** Absent on a server that has no volumes. */
  readonly snapshotOfVolume?: VolumeSnapshots['take'];
}

/** `GET /volumes/NAME`: what `quorlite volume export` unpacks. It has the application's secrets. */
export function volumeRoutes(
  answers: Answers,
  { logger, snapshotOfVolume }: VolumeRoutesOptions,
): Readonly<Record<string, Route>> {
  if (snapshotOfVolume === undefined) return {};
  const send: Handler = async ({ method, response, target, access }) => {
    const volume = decodeName(target.path, '/volumes/');
    checkPermissions(access, ['all'], folderDatabaseOf(volume));
    using snapshot = await snapshotOfVolume(volume);
    const body = Readable.from(method === 'HEAD' ? [] : snapshot.pieces, { objectMode: false });
    try {
      await answers.stream(response, { contentType: 'application/octet-stream' }, body);
    } catch (error) {
      logger.info?.('The export of a volume was interrupted', { reason: messageOf(error) });
    }
  };
  return { '/volumes/*': { permissions: ['all'], methods: { GET: send } } };
}
