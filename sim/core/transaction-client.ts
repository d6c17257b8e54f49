/** Runs operations as multi-request transactions, as an application would. */
import { QuorliteError } from '../../src/base/pure/errors.ts';
import type { Settle } from '../../src/base/pure/settle.ts';
import type {
  OutgoingWrite,
  WriteService,
  WrittenReply,
} from '../../src/database/requests/write.ts';
import type { Steps } from './machine-kind.ts';
import type { Op } from './model.ts';
import { type Step, workOfStep } from './work-encoding.ts';

/**
 * Runs the operation `op` as a transaction. `steps` yields the SQL of each request. `settle`
 * receives the response to the last request, or the first error.
 */
export function runTransaction(
  writes: WriteService,
  { steps, op }: { readonly steps: Steps; readonly op: Op },
  time: Pick<OutgoingWrite, 'deadline' | 'leaderDeadline'>,
  settle: Settle<WrittenReply>,
): void {
  const go = (body: Uint8Array, transaction: string | null): void => {
    const next = steps.next(body);
    if (next.done === true)
      throw new Error(`The transaction for ${op.kind} ran out of requests before it ended`);
    const isLast = next.value.some((text) => text === 'COMMIT' || text === 'ROLLBACK');
    const step: Step = { texts: next.value, op: isLast ? op : null };
    const work = workOfStep(step);
    writes.write(
      { ...time, work, transaction, mayStayOpen: true, forward: true, key: null },
      {
        reject: (error) => {
          settle.reject(error);
        },
        resolve: (reply) => {
          if (isLast) settle.resolve(reply);
          else if (reply.transaction !== null) go(reply.body, reply.transaction);
          else settle.reject(new QuorliteError('sql', 'The transaction did not begin'));
        },
      },
    );
  };
  go(new Uint8Array(), null);
}
