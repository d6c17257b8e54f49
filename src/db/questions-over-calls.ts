import { NO_BYTES } from '../base/bytes.ts';
import type { GroupId } from '../base/ids.ts';
import type { Calls } from '../peer/calls.ts';
import type { Answer, Questions } from './questions.ts';

/** Implements `Questions` for one group on top of the node's RPC layer. */
export function questionsOver(calls: Calls, group: GroupId): Questions {
  return {
    ask: ({ to, topic, body, timeoutMs }, done) =>
      calls.call(to, { group, topic, body, timeoutMs }, (result) => {
        if (result.ok) done({ kind: 'answered', error: null, body: result.body });
        else done(judge(result.code, result.message));
      }),
    handle: (topic, handler) => {
      calls.handle(group, topic, handler);
    },
  };
}

/** Classifies a failed call by whether the other node may have executed it. */
function judge(
  code: 'not-connected' | 'overloaded' | 'refused' | 'timeout' | 'disconnected' | 'stopping',
  reason: string,
): Answer {
  switch (code) {
    case 'not-connected':
    case 'overloaded':
      return { kind: 'not-sent', reason };
    case 'timeout':
    case 'disconnected':
    case 'stopping':
      return { kind: 'lost', reason };
    case 'refused':
      return { kind: 'answered', error: reason, body: NO_BYTES };
  }
}
