/**
 * A cluster that `quorlite recover --separate` has made of a clone often runs with the options of
 * its original. Its catalog records what belongs to the original, so that no node writes there.
 */

import type { ClusterId } from '../../base/pure/ids.ts';
import type { Origin } from '../local/registry.ts';
import { noted, readNotes, withoutNotes } from './archive-notes.ts';
import type { Change } from './ask.ts';
import type { CatalogTable } from './table.ts';

/** Returns the statements that give up the archive and remove all sinks. They can be repeated. */
export function separatedFrom(clusters: readonly ClusterId[]): Change[] {
  const noteSink = `REPLACE INTO archive SELECT 'originSink', value ->> 'url' AS url
    FROM databases, json_each(settings, '$.sinks')
    WHERE value ->> 'fromCommandLine' AND url NOT LIKE 'file:%' AND url NOT LIKE 'stdout%'`;
  // A sink implies that changes are recorded, and the header of its database still says so.
  const removeSinks = (table: string): Change => [
    `UPDATE ${table} SET settings = json_patch(settings, '{"sinks":null,"changes":true}')
     WHERE EXISTS (SELECT 1 FROM json_each(settings, '$.sinks'))`,
  ];
  return [
    ...noted({ origins: clusters.join() }),
    ...withoutNotes('cluster', 'number', 'keys', 'reserved', 'next', 'predecessors', 'reported'),
    [noteSink],
    removeSinks('databases'),
    removeSinks('retired'),
  ];
}

/** Reads the origin from this node's catalog. */
export async function readOrigin(table: CatalogTable): Promise<Origin> {
  const { origins, originSink } = await readNotes(table);
  return {
    clusters: origins === undefined ? [] : origins.split(','),
    sinks: originSink === undefined ? [] : [originSink],
  };
}
