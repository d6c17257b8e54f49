import { type Finding, judge } from './finding.ts';
import { found } from './listed.ts';
import type { Observation } from './observe.ts';

/**
 * Checks that some node writes the archive, if any has one. The writer lists its own problems.
 * Unless `hasSeenAll`, it may be a running node that could not be asked.
 */
export function judgeArchive(seen: readonly Observation[], hasSeenAll: boolean): Finding[] {
  const all = seen.map(({ status }) => status);
  if (all.every(({ archive }) => archive === undefined)) return [];
  const writer = all.find(({ archive }) => archive?.isWriter === true);
  if (writer?.archive === undefined) {
    if (hasSeenAll) return [found({ kind: 'archive-unwritten' })];
    const message = 'No node that could be asked writes the archive';
    return [judge('archive', message, [true, 'unknown', 'Check the other nodes.'])];
  }
  if (writer.problems?.some(({ kind }) => kind === 'archive-behind')) return [];
  const { url, isHealthy, lagMs, error } = writer.archive;
  const node = writer.store.node_id;
  const message = `The archive ${url} is ${Math.round(lagMs / 1000)} s behind`;
  // A writer of release 0.7 has its error only here.
  if (error !== null)
    return [found({ kind: 'archive-behind', message: `${message}: ${error}` }, node)];
  const advice = 'The writer has not checked all of it yet. Try again later.';
  return [{ ...judge('archive', message, [isHealthy !== true, 'unknown', advice]), node }];
}
