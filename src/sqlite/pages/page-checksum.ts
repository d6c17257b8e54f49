/**
 * The CRC-32 of a page, at least twice as fast as Node's on x64. A long scan computes one per page.
 *
 * x^300 + x^155 + x^117 + x^89 + 1 is a multiple of the polynomial of CRC-32, and so is its eighth
 * power. Clearing a byte, and adding it to those that lie 145, 183, 211 and 300 further on, thus
 * keeps the checksum (the Chorba algorithm). SIMD folds a page into its last bytes that way, and
 * tables reduce those.
 */

import { checksum } from '../../base/disk/crc.ts';
import { compileModule } from '../wasm/processor.ts';
import { assembleText } from '../wasm/text-format.ts';
import { PAGE_BYTES } from './base-file.ts';

const DISTANCES = [145, 183, 211, 300];
const VECTOR_BYTES = 16;

/** The page is at address 0. From here on, it is too short to be folded. */
const REST_AT = PAGE_BYTES - 19 * VECTOR_BYTES;

/** The bytes that were cleared are kept here, between zeros. */
const CLEARED_AT = 2 * PAGE_BYTES;

/** For each place in a vector, what each value of that byte adds to the checksum. */
const TABLES_AT = 4 * PAGE_BYTES;

let kernel: { readonly bytes: Buffer; readonly run: () => number } | undefined;

/** Returns `checksum(page)` for the `PAGE_BYTES` bytes of a page. */
export function pageChecksum(page: Uint8Array): number {
  kernel ??= makeKernel();
  // `Buffer.copy` is twice as fast as `Uint8Array.set` if the page is in shared memory.
  kernel.bytes.copy.call(page, kernel.bytes);
  return ~kernel.run() >>> 0;
}

function makeKernel(): NonNullable<typeof kernel> {
  const memory = new WebAssembly.Memory({ initial: 1, maximum: 1 });
  const tables = new Int32Array(memory.buffer, TABLES_AT, 256 * VECTOR_BYTES);
  const vector = new Uint8Array(VECTOR_BYTES);
  for (let at = 0; at < tables.length; at++) {
    vector.fill(0)[at >> 8] = at;
    // zlib inverts its seed and its result.
    tables[at] = ~checksum(vector, 0xffff_ffff);
  }
  const source = { name: 'run', signature: ':i', locals: 'at sum zero:v', body: body() };
  const module = compileModule(assembleText({}, [source]));
  const run = new WebAssembly.Instance(module, { env: { memory } }).exports['run'] as () => number;
  return { bytes: Buffer.from(memory.buffer, 0, PAGE_BYTES), run };
}

function body(): string {
  const sumOf = (xor: string, terms: readonly string[]): string =>
    terms.reduce((sum, term) => `(${xor} ${sum} ${term})`);
  const until = (end: number, step: string): string =>
    `(while (i32.lt_u $at ${end}) ${step} (local.set $at (i32.add $at ${VECTOR_BYTES})))`;
  const places = [0, ...DISTANCES.map((distance) => CLEARED_AT - distance)];
  const folded = sumOf(
    'v128.xor',
    places.map((place) => `(v128.load offset=${place} $at)`),
  );
  const lookups = Array.from({ length: VECTOR_BYTES }, (_, place) => {
    const byte = `(i32.load8_u offset=${place} $at)`;
    const mixed =
      place < 4 ? `(i32.and (i32.xor ${byte} (i32.shr_u $sum ${8 * place})) 255)` : byte;
    return `(i32.load offset=${TABLES_AT + 1024 * place} (i32.mul ${mixed} 4))`;
  });
  return `
    ;; The initial value of the checksum.
    (v128.store 0 (v128.xor (v128.load 0) (i32x4.replace_lane 0 $zero -1)))
    ${until(REST_AT, `(v128.store offset=${CLEARED_AT} $at ${folded})`)}
    ${until(PAGE_BYTES, `(v128.store $at ${folded})`)}
    (local.set $at ${REST_AT})
    ;; The terms that depend on the sum come last, so that the others need not wait for it.
    ${until(PAGE_BYTES, `(local.set $sum ${sumOf('i32.xor', lookups.toReversed())})`)}
    $sum`;
}
