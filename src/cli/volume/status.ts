import { QuorliteError } from '../../base/pure/errors.ts';
import { leftOutRemedy } from '../../cluster/catalog/left-out.ts';
import { claimLabel, volumeNamed } from '../../volume/core/claim-name.ts';
import { CALL_KINDS, RESOURCE_KEYS, type ResourceAmounts } from '../../volume/core/figures.ts';
import type { VolumesStatus, VolumeStatus } from '../../volume/service/reports.ts';
import type { Waiting } from '../../volume/store/waiting-paths.ts';
import { askAny } from '../cluster/members.ts';
import { connectTo } from '../connect.ts';
import { bytesText, columnLines, countText, print } from '../output.ts';
import { commitLimitsText, diskUseText } from '../space-text.ts';
import type { VolumeStatusOptions } from './options.ts';

type MountStatus = NonNullable<VolumeStatus['mount']>;

/** The node first waits for those that are silent. */
export const REPORT_MS = 15_000;

const TITLES: Readonly<Record<keyof ResourceAmounts, readonly [string, typeof bytesText]>> = {
  bytes: ['Size of files:', bytesText],
  inodes: ['Files:', countText],
  databases: ['Databases:', countText],
  xattrBytes: ['Attributes:', bytesText],
};

const UNMOUNTED: Readonly<Partial<Record<VolumeStatus['state'], string>>> = {
  lost: ' Its holder was lost, and no node has taken over.',
  unfinished: ' Its creation has not finished.',
};

/** `quorlite volume status`: resolves with the exit code. */
export async function showVolumes(options: VolumeStatusOptions): Promise<number> {
  await using port = await connectTo(options);
  const { volumes: all, unanswered } = (await askAny(port, '/volumes', REPORT_MS)) as VolumesStatus;
  const names = options.volume?.map((name) => volumeNamed(name, all));
  const volumes = all.filter(({ volume }) => names === undefined || names.includes(volume));
  const unknown = names?.find((name) => !all.some(({ volume }) => volume === name));
  if (unknown !== undefined)
    throw new QuorliteError(
      'unknown-database',
      `There is no volume ${JSON.stringify(unknown)}. Leave out the name to see all`,
    );
  const blocks =
    volumes.length === 0 ? [['The cluster has no volume.']] : volumes.flatMap(blocksOf);
  if (unanswered.length > 0)
    blocks.push([`No report from ${unanswered.join(', ')}: down, cut off, or older than 0.6.`]);
  print(options, { volumes, unanswered }, blocks.flatMap((lines) => ['', ...lines]).slice(1));
  return 0;
}

function blocksOf(status: VolumeStatus): string[][] {
  const { volume, historyFrom, mount } = status;
  const history = historyFrom === null ? 'none known' : `back to ${historyFrom}`;
  const rows = [...limitRows(status), ...usageRows(status), ...excludedRows(status)];
  rows.push(['History:', history]);
  if (status.claim) rows.unshift(['Claim:', claimLabel(status.claim)]);
  if (typeof status.appVersion === 'string') rows.push(['Version:', status.appVersion]);
  rows.push(...durabilityRows(status), ...roomRows(status));
  if (mount === null)
    return [
      [`No node reports a mount of the volume ${volume}.${whyUnmounted(status)}`],
      columnLines(rows),
      ...commandBlocks(status),
    ];
  const { bytes, transactions, ageMs } = mount.backlog;
  const queued = `${bytesText(bytes)} in ${transactions} transaction(s), for ${secondsText(ageMs)}`;
  const age = `${countText(Math.round(mount.mountedMs / 1000))} s`;
  return [
    [`The volume ${volume} has been mounted on ${mount.node} for ${age}.`, ...warningLines(status)],
    columnLines([...rows, ['Backlog:', bytes + transactions === 0 ? 'none' : queued]]),
    ...commandBlocks(status),
    callLines(mount),
    pathLines(mount),
  ];
}

function whyUnmounted({ volume, state, isLeftOut }: VolumeStatus): string {
  if (isLeftOut === true) return ` A recovery has left it out. ${leftOutRemedy(volume)}`;
  return UNMOUNTED[state] ?? '';
}

function warningLines({ kind, mount }: VolumeStatus): string[] {
  const path = mount?.pathWithHostName ?? null;
  if (path === null) return [];
  const remedy = kind === 'attached' ? 'a container with a fixed host name' : '--hostname';
  return [`Warning: ${path} has the host name, which a failover changes. Use ${remedy}.`];
}

function commandBlocks({ commands = [] }: VolumeStatus): string[][] {
  const rows = commands.map((one) => [one.node, one.state, one.version ?? '-', one.problem ?? '-']);
  if (rows.length === 0) return [];
  return [columnLines([['NODE', 'COMMAND', 'VERSION', 'PROBLEM'], ...rows])];
}

function durabilityRows({ kind, durability, mount }: VolumeStatus): string[][] {
  if (mount?.durability === 'gate') return [['Durability:', 'only answers wait (--gate)']];
  if (durability !== 'fsync') return [];
  if (mount?.durability !== 'strict') return [['Durability:', 'fsync']];
  const unless = kind === 'application' ? ', unless "run" has --durability strict' : '';
  return [['Durability:', `fsync from the next mount${unless}`]];
}

function roomRows({ room, diskUse }: VolumeStatus): string[][] {
  if (room === null) return [];
  const rows = [['Room:', `${bytesText(room.bytes)}, on ${room.node}`]];
  if (room.largestCommits) rows.push(['Commits:', commitLimitsText(room.largestCommits)]);
  if (diskUse) rows.push(['Disk:', diskUseText(room.node, diskUse)]);
  return rows;
}

function limitRows({ sizeBytes, maxBytes }: VolumeStatus): string[][] {
  if (sizeBytes === null || maxBytes === null) return [];
  const percent = Math.floor((100 * sizeBytes) / maxBytes);
  return [['Size limit:', `${bytesText(sizeBytes)} of ${bytesText(maxBytes)} (${percent} %)`]];
}

function excludedRows({ excludedFiles = [] }: VolumeStatus): string[][] {
  const sizes = excludedFiles.map(({ node, bytes }) => `${bytesText(bytes)} on ${node}`);
  return sizes.length === 0 ? [] : [['Excluded files:', sizes.join(', ')]];
}

function usageRows({ usage, limits }: VolumeStatus): string[][] {
  if (usage === null) return [['Size:', 'unknown while it moves in, or without a majority']];
  return RESOURCE_KEYS.map((key) => {
    const [title, textOf] = TITLES[key];
    const percent = Math.floor((100 * usage[key]) / limits[key]);
    return [title, `${textOf(usage[key])} of ${textOf(limits[key])} (${percent} %)`];
  });
}

function callLines({ calls, waiting }: MountStatus): string[] {
  const counts: Readonly<Record<string, number>> = calls;
  const rows = ([...CALL_KINDS, 'answer', 'backlog'] as const)
    .filter((kind) => (counts[kind] ?? 0) > 0 || kind in waiting)
    .map((kind) => [kind, countText(counts[kind] ?? null), ...waitingCells(waiting[kind])]);
  return columnLines([['KIND', 'CALLS', 'WAITS', 'WAITED'], ...rows]);
}

function pathLines({ paths }: MountStatus): string[] {
  if (paths === null) return ['Only a user who may read the volume sees its paths.'];
  const rows = paths.map((one) => [...waitingCells(one), one.path]);
  return columnLines([['WAITS', 'WAITED', 'PATH'], ...rows]);
}

function waitingCells(waiting: Waiting | undefined): string[] {
  return waiting === undefined
    ? ['-', '-']
    : [countText(waiting.waits), secondsText(waiting.waitedMs)];
}

function secondsText(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}
