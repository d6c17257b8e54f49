import { messageOf, QuorliteError } from '../base/pure/errors.ts';
import { addressSpaceLimit } from './obstacles.ts';
import { visible } from './shell/cell.ts';

const FREE_SPACE = 'Free some space and start again; no acknowledged writes were lost';

const NO_MEMORY = /allocation failed|(?:could not|cannot) allocate|out of memory/i;

/** Formats a fatal error as one line, and adds advice if the disk or address space is full. */
export function describeFailure(error: unknown): string {
  const message = visible(messageOf(error).replaceAll(/\s*\n\s*/g, ' '));
  const limit = NO_MEMORY.test(message) ? addressSpaceLimit() : null;
  if (limit !== null) return `${message}. ${limit.problem}. ${limit.remedy}`;
  const full = error instanceof QuorliteError && error.code === 'disk-full';
  return full ? `${message}. ${FREE_SPACE}` : message;
}

/** Returns `error`, with `remedy` after its message if `applies`. */
export function withRemedy(error: unknown, applies: boolean, remedy: string): unknown {
  if (!applies || !(error instanceof QuorliteError)) return error;
  const text = `${error.message.replace(/\.$/, '')}. ${remedy}`;
  return new QuorliteError(error.code, text, { cause: error });
}
