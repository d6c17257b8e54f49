import type { OrderRequest } from '../../application/supervisor/next-orders.ts';
import {
  type ApplicationReport,
  applicationText,
  copyNotes,
  type HostReport,
  instanceStateText,
} from '../../base/pure/application-report.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { connectTo } from '../connect.ts';
import type { AccessOptions } from '../options/access.ts';
import { columnLines, type Format, print } from '../output.ts';
import type { OrderOptions } from './options.ts';

/** The node's own answer to a timeout must arrive before this command gives up. */
const ANSWER_MS = 30_000;

/** `quorlite app status` */
export async function showApplication(options: AccessOptions & Format): Promise<number> {
  await using port = await connectTo({ ...options, discover: false });
  const report = (await port.administration.get('/application')) as ApplicationReport;
  print(options, report, applicationLines(report));
  return report.state === 'serving' ? 0 : 1;
}

/** `quorlite app move`, `restart`, `stop` and `start` */
export async function giveOrder(options: OrderOptions, request: OrderRequest): Promise<number> {
  if (request.node === '')
    throw new QuorliteError('configuration', "Cannot move the application: the node's id is empty");
  await using port = await connectTo({ ...options, discover: false });
  const query = new URLSearchParams({ timeout: `${options.wait}ms` });
  if (request.node !== null) query.set('node', request.node);
  if (request.allowsOlder) query.set('allow_older', '');
  const target = `/application/${request.kind}?${query.toString()}`;
  const report = (await port.administration.postOnce(
    target,
    options.wait + ANSWER_MS,
  )) as ApplicationReport;
  print(options, report, [`${applicationText(report)}.`]);
  return 0;
}

function applicationLines(report: ApplicationReport): readonly string[] {
  const { state, nodes, unreachable, databases } = report;
  const headline = `${applicationText(report)}.`;
  if (state === 'none') return [headline];
  const rows = [
    ['NODE', 'STATE', 'INSTALLED', 'FAILURES'],
    ...nodes.map((one) => [
      one.id,
      instanceStateText(one),
      one.version ?? '-',
      String(one.failures),
    ]),
    ...unreachable.map((id) => [id, 'UNREACHABLE', '-', '-']),
  ];
  const host = nodes.find(({ id }) => id === report.node) ?? nodes[0];
  const more = databases.count - databases.names.length;
  const protection = [
    ['Protected folders:', host?.volumes.map(({ path }) => path).join(', ') || 'none'],
    [
      'Protected databases:',
      [...databases.names, ...(more > 0 ? [`${more} more`] : [])].join(', ') || 'none',
    ],
    [
      'Not protected:',
      [...(host?.excluded ?? []), ...(host?.caches ?? []), 'all other files'].join(', '),
    ],
  ];
  const notes = nodes.flatMap((one) => notesOf(one).map((note) => `${one.id}: ${note}.`));
  const parts = [columnLines(rows), columnLines(protection), notes];
  return [headline, ...parts.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines]))];
}

function notesOf(host: HostReport): string[] {
  return [
    ...copyNotes(host),
    ...host.unprotected.map(({ path, reason }) => `${path} is not protected: ${reason}`),
  ];
}
