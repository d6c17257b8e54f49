// A quiet reporter for node:test. It prints failures as they happen, followed by the output of the
// failing file. It sends a `Report` to the parent process.

import { relative, resolve } from 'node:path';
import type { EventData } from 'node:test';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';

import type { Counts } from './counts.ts';
import type { Skip } from './skips.ts';
import { cpuMsWithChildren } from './times.ts';

/** What the reporter sends to the parent process when the tests have ended. */
export interface Report {
  readonly counts: Counts;
  readonly skips: readonly Skip[];
  /** The time that the tests of each file took. */
  readonly fileMs: Readonly<Record<string, number>>;
  readonly cpuMs: number | null;
}

/** Read once, because a test that shares this process may change its directory for a while. */
const DIRECTORY = process.cwd();

/** If the process is still running this long after its tests end, we assume a leaked handle. */
const LEAK_AFTER_MS = 120_000;

/** How much of a file's output is kept, to be printed if the file fails. */
const OUTPUT_CHARACTERS_MAX = 20_000;

/** The reporter for `node --test-reporter`. It turns test events into the text to print. */
// oxlint-disable-next-line import/no-default-export -- node:test requires a default export
export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const outputs = new Map<string, string>();
  const skips: Skip[] = [];
  const fileMs: Record<string, number> = {};
  const running = new Set<string>();
  // Report no leaked handle before the first test starts, because files may still be loading.
  let hasStarted = false;
  const leak = setTimeout(() => {
    if (hasStarted && running.size === 0) failOnLeak();
    else leak.refresh();
  }, LEAK_AFTER_MS).unref();

  for await (const event of events) {
    leak.refresh();
    switch (event.type) {
      case 'test:dequeue':
        hasStarted = true;
        running.add(keyOf(event.data));
        break;
      case 'test:complete':
        running.delete(keyOf(event.data));
        if (event.data.nesting === 0) {
          const file = shortName(event.data.file ?? '');
          fileMs[file] = (fileMs[file] ?? 0) + event.data.details.duration_ms;
        }
        break;
      case 'test:pass':
        skips.push(...skipsOf(event.data));
        break;
      case 'test:fail':
        skips.push(...skipsOf(event.data));
        yield describeFailure(event.data);
        // A crashed test file emits no summary event, so print its output now.
        if ('exitCode' in event.data.details.error) {
          yield describeOutput(event.data.file ?? '', outputs);
        }
        break;
      case 'test:stdout':
      case 'test:stderr': {
        const file = shortName(event.data.file);
        const output = (outputs.get(file) ?? '') + event.data.message;
        outputs.set(file, output.slice(-OUTPUT_CHARACTERS_MAX));
        break;
      }
      case 'test:summary':
        if (event.data.file === undefined) {
          // Node's type declarations lack the field `failed`.
          const counts = event.data.counts as unknown as Counts;
          process.send?.({ counts, skips, fileMs, cpuMs: cpuMsWithChildren() } satisfies Report);
        } else if (!event.data.success) yield describeOutput(event.data.file, outputs);
        break;
      default:
        break;
    }
  }
  clearTimeout(leak);
}

/** Returns a unique key for a test. Ids alone can repeat across processes. */
function keyOf(test: { readonly file?: string; readonly testId: number }): string {
  return `${test.file ?? ''}#${test.testId}`;
}

/** A test that is marked as to-do counts as skipped, because its failure is ignored. */
function skipsOf({ name, skip, todo, file }: EventData.TestPass | EventData.TestFail): Skip[] {
  const mark = skip ?? todo ?? false;
  if (mark === false) return [];
  return [{ file: shortName(file ?? ''), name, reason: mark === true ? 'no reason given' : mark }];
}

function describeFailure(failure: EventData.TestFail): string {
  const { error } = failure.details;
  const expected = failure.todo !== undefined && failure.todo !== false;
  // Skip a suite that failed only because of a subtest, which was already reported.
  const echo = 'failureType' in error && error.failureType === 'subtestsFailed';
  if (expected || echo) return '';
  const place = `${shortName(failure.file ?? '')}:${failure.line ?? 1}`;
  const reason: unknown = error.cause ?? error;
  const text = typeof reason === 'string' ? reason : inspect(reason);
  return `✖ ${failure.name} (${place})\n${indent(text)}\n\n`;
}

function describeOutput(file: string, outputs: ReadonlyMap<string, string>): string {
  const name = shortName(file);
  const output = outputs.get(name);
  if (output === undefined) return '';
  return `What ${name} printed:\n${indent(output.trimEnd())}\n\n`;
}

function failOnLeak(): void {
  const held = [...new Set(process.getActiveResourcesInfo())].join(', ');
  process.stderr.write(`✖ All tests ended, but something keeps the process alive: ${held}\n`);
  process.exit(1);
}

/** Normalizes a path, because events use both absolute and relative paths for the same file. */
function shortName(file: string): string {
  return relative(DIRECTORY, resolve(DIRECTORY, file));
}

function indent(text: string): string {
  return text.replaceAll(/^/gm, '  ');
}
