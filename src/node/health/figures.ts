/** Condenses the reports of a node's services to the section `figures` of `/status`. */

import type { Application } from '../../application/supervisor/application.ts';
import type { CertificateWatch } from '../../base/net/certificate-watch.ts';
import type { LimitShare, NodeFigures, VolumeFigures } from '../../base/pure/node-figures.ts';
import type { NodeDatabases } from '../../cluster/databases/databases.ts';
import { REPORTED_MAX } from '../../database/requests/report.ts';
import { claimName } from '../../volume/core/claim-name.ts';
import { RESOURCE_KEYS, RESOURCES } from '../../volume/core/figures.ts';
import type { BriefVolumeReport } from '../../volume/service/reports.ts';

/** The services that have the figures. */
export interface FigureSources {
  readonly databases: NodeDatabases;
  readonly application: Application;
  readonly certificates: CertificateWatch;
}

/** Returns null while the node is not a member. */
export function figuresOf(sources: FigureSources): NodeFigures | null {
  const { databases, application, certificates } = sources;
  const report = databases.report();
  if (report === null) return null;
  const { connected, diskFreeBytes, keepFreeBytes, syncs, awake } = report;
  const behind = awake.flatMap((one) => one.behind);
  const lags = [...Map.groupBy(behind, ({ member }) => member)].map(([member, all]) => ({
    member,
    entries: all.reduce((sum, { entries }) => sum + entries, 0),
  }));
  const diskUse = databases.diskUse();
  return {
    connected,
    diskFreeBytes,
    keepFreeBytes,
    ...(diskUse && { diskUse }),
    syncMs: syncs.count === 0 ? null : syncs.sumMs / syncs.count,
    leads: awake.filter(({ role }) => role === 'leader').length,
    lags,
    partial: awake.length >= REPORTED_MAX,
    placement: databases.placement.counts(),
    certificates: certificates.figures,
    volumes: application.volumeReports?.brief.map(volumeFiguresOf) ?? [],
  };
}

/** The result names no file. */
export function volumeFiguresOf(report: BriefVolumeReport): VolumeFigures {
  const { volume, claim, holder, state, commands, room } = report;
  const largestCommits = room?.largestCommits;
  return {
    volume,
    ...(claim && { claim: claimName(claim) }),
    holder,
    lost: state === 'lost',
    shares: sharesOf(report),
    ...(largestCommits && { largestCommits }),
    commands: commands.map((one) => one.state),
  };
}

function sharesOf(report: BriefVolumeReport): LimitShare[] | null {
  const { activity, limits, maxBytes, databaseBytes } = report;
  if (activity === null) return null;
  const { usage } = activity;
  const shares = RESOURCE_KEYS.map((key): LimitShare => ({
    resource: RESOURCES[key],
    percent: Math.floor((100 * usage[key]) / limits[key]),
  }));
  if (maxBytes !== null) {
    const percent = Math.floor((100 * (usage.bytes + databaseBytes)) / maxBytes);
    shares.push({ resource: 'size', percent });
  }
  return shares.sort((a, b) => b.percent - a.percent);
}
