import type { ApplicationControl } from '../../application/supervisor/control.ts';
import { APPLICATION_ORDERS, type ApplicationOrder } from '../../base/pure/application-report.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Handler, Route } from '../http/exchange.ts';
import type { Answers } from '../http/response.ts';

/** Returns the control of the application, or throws while the node has none. */
export type ApplicationSource = () => Pick<ApplicationControl, 'report' | 'order' | 'evacuate'>;

/** `/application` (quorlite extension). An order responds with the report once it is done. */
export function applicationRoutes(
  answers: Answers,
  control: ApplicationSource | undefined,
): Readonly<Record<string, Route>> {
  if (control === undefined) return {};
  const report: Handler = async ({ response, parameters }) => {
    answers.json(response, await control().report(), parameters.pretty);
  };
  const routeOf = (kind: ApplicationOrder): [string, Route] => {
    const order: Handler = async ({ response, parameters }) => {
      const { node, allowsOlder, timeoutMs, pretty } = parameters;
      if (node !== '' && kind !== 'move')
        throw new QuorliteError(
          'invalid-request',
          `Cannot ${kind} the application: only a move takes a node`,
        );
      const outcome = await control().order({ kind, node: node || null, allowsOlder }, timeoutMs);
      answers.json(response, outcome, pretty);
    };
    return [`/application/${kind}`, { permissions: ['all'], methods: { POST: order } }];
  };
  return {
    '/application': { permissions: ['status'], methods: { GET: report } },
    ...Object.fromEntries(APPLICATION_ORDERS.map(routeOf)),
  };
}
