import { ofKind } from './causes.ts';
import { type Finding, judge } from './finding.ts';
import type { Observation } from './observe.ts';
import { judgeEqual, runbook } from './rules.ts';

/** The alert `QuorliteArchiveBehind` has the same limit. */
const LAG_MS_MAX = 60_000;

/** Checks the archive, if any node has one. */
export function judgeArchive(nodes: readonly Observation[]): readonly Finding[] {
  const all = nodes.map(({ status }) => ({ id: status.store.node_id, archive: status.archive }));
  if (all.every(({ archive }) => archive === undefined)) return [];
  const urls = all.map(({ id, archive }) => [id, archive?.url ?? 'not set'] as const);
  const settings = judgeEqual('configuration', '--archive', urls);
  const writer = all.find(({ archive }) => archive?.isWriter === true);
  if (writer?.archive === undefined) {
    const advice = `Give --archive to every node. ${runbook('ArchiveBehind')}`;
    return [
      ...settings,
      ofKind(
        'archive-unwritten',
        judge('archive', 'No node writes the archive', [true, 'error', advice]),
      ),
    ];
  }
  const { url, isHealthy, lagMs, error, gaps, losses = 0, restoreLosses = [] } = writer.archive;
  const behind = `is ${Math.round(lagMs / 1000)} s behind`;
  const state = judge(
    'archive',
    `The archive ${url} ${behind}${error === null ? '' : `: ${error}`}`,
    [error !== null || lagMs > LAG_MS_MAX, 'error', runbook('ArchiveBehind')],
    [isHealthy !== true, 'unknown', 'The writer has not checked all of it yet. Try again later.'],
  );
  const past = judge('archive', `The writer has met ${gaps} gap(s) and ${losses} loss(es)`, [
    gaps + losses > 0,
    'warning',
    `Some earlier moments may not be restorable. ${runbook('ArchiveGap')}`,
  ]);
  const restored = judge('archive', `The archive was damaged. ${restoreLosses.join('. ')}`, [
    restoreLosses.length > 0,
    'warning',
    'See "If objects are damaged" in: quorlite help archive.md',
  ]);
  const warnings = [restored, past].filter(({ level }) => level !== 'ok');
  const own = [ofKind('archive-behind', state), ...warnings];
  return [...settings, ...own.map((finding) => ({ ...finding, node: writer.id }))];
}
