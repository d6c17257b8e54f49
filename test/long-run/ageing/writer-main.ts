/** The program of a `WriterProcess`. */
import { messageOf } from '../../../src/base/pure/errors.ts';
import { WriterCalls } from './writer-calls.ts';
import type { WriterReply, WriterRequest } from './writer-process.ts';

const calls = new WriterCalls();
process.on('message', (request: WriterRequest) => {
  // Messages arrive in batches. Each gets its own turn, so that its reply waits for no later call.
  setImmediate(() => void answer(request).then((reply) => process.send?.(reply)));
});

async function answer({ id, name, args }: WriterRequest): Promise<WriterReply> {
  try {
    return { id, value: (await Reflect.apply(calls[name], calls, args)) as unknown };
  } catch (error) {
    return { id, error: messageOf(error) };
  }
}
