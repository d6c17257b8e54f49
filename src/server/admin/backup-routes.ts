import { Readable } from 'node:stream';

import { messageOf } from '../../base/pure/errors.ts';
import { positionId } from '../../base/pure/stream-position.ts';
import type { Handler, Route } from '../http/exchange.ts';
import { type ClusterRoutesOptions, redirects } from './cluster-routes.ts';

/** `GET /db/backup` */
export function backupRoutes(
  options: Pick<ClusterRoutesOptions, 'answers' | 'logger'>,
): Readonly<Record<string, Route>> {
  const methods = { GET: backupHandler(options) };
  return { '/db/backup*': { permissions: ['backup'], methods } };
}

function backupHandler({
  answers,
  logger,
}: Pick<ClusterRoutesOptions, 'answers' | 'logger'>): Handler {
  return async (exchange) => {
    const { method, parameters, response, database } = exchange;
    const { backup: content, noLeader, timeoutMs } = parameters;
    if (!noLeader && (await redirects(answers, exchange))) return;
    const level = noLeader ? 'none' : 'linearizable';
    const request = { content, level, timeoutMs, caller: response } as const;
    const { index, generation = 0, servedBy, pieces } = await database.backup(request);
    // As `since`, 0 would mean the oldest change that is kept.
    const position = positionId(generation, Math.max(1, index));
    if (method === 'HEAD') pieces.destroy();
    const contentType = content.format === 'sql' ? 'application/sql' : 'application/octet-stream';
    const body = method === 'HEAD' ? Readable.from([]) : pieces;
    try {
      await answers.stream(response, { contentType, servedBy, index, position }, body);
    } catch (error) {
      logger.info?.('A backup was interrupted', { reason: messageOf(error) });
    }
  };
}
