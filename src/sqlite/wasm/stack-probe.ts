/**
 * An overflow of V8's stack inside SQLite loses all connections of the instance. A caller that may
 * be deep in the stack therefore first makes sure that there is room.
 */

import { functionType, moduleOf, sized, text } from './assembler.ts';
import { compileModule } from './processor.ts';

/** The second type has the most results that V8 allows: 16 kB of vectors. */
const TYPES = ['i:', `:${'v'.repeat(1000)}`];

/** That makes 96 kB. Ordinary statements need little, but V8 needs 40 KiB to compile a callback. */
const FRAMES = 6;

const UNREACHABLE = 0x00;
const IF = [0x04, 0x40];
const END = 0x0b;
const RETURN = 0x0f;
const CALL = 0x10;
const PARAMETER = [0x20, 0];

type Probe = (never: 0) => void;

let probe: Probe | undefined;

/** @throws {RangeError} V8's own, unless the stack has room for a call into SQLite */
export function probeStack(): void {
  probe ??= assemble();
  probe(0);
}

/**
 * The probe is a chain of calls. Each frame has room for the results of a call that never happens.
 * Nothing writes to that room, so the whole takes some tens of nanoseconds. Each function is in an
 * instance of its own, which keeps V8 from merging the frames.
 */
function assemble(): Probe {
  const wide = instantiate(compile({ imports: [], type: 1, code: [UNREACHABLE] }), {});
  const code = [...PARAMETER, ...IF, CALL, 1, RETURN, END, ...PARAMETER, CALL, 0];
  const link = compile({ imports: ['next', 'wide'], type: 0, code });
  let next = instantiate(compile({ imports: [], type: 0, code: [] }), {});
  for (let frame = 0; frame < FRAMES; frame++) next = instantiate(link, { next, wide });
  return next as Probe;
}

/** Compiles one function. `type`, and the place of each import, is an index of `TYPES`. */
function compile(one: { imports: string[]; type: number; code: number[] }): WebAssembly.Module {
  const bytes = moduleOf({
    types: TYPES.map(functionType),
    imports: one.imports.map((name, type) => [...text('env'), ...text(name), 0, type]),
    functions: [[one.type]],
    exports: [[...text('own'), 0, one.imports.length]],
    bodies: [sized([0, ...one.code, END])],
  });
  return compileModule(bytes);
}

function instantiate(module: WebAssembly.Module, env: Record<string, unknown>): unknown {
  return new WebAssembly.Instance(module, { env }).exports['own'];
}
