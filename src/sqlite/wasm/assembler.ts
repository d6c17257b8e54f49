/**
 * Builds small WebAssembly modules that forward calls and convert between 64-bit integers and
 * doubles. Without the conversion, JavaScript would receive each 64-bit integer as a BigInt, which
 * costs an allocation. Doubles represent integers exactly up to 2^53.
 *
 * For the binary format, see https://webassembly.github.io/spec/core/binary/.
 */

import './webassembly.ts';

/**
 * C signatures by function name, written as `parameters:result` with one letter per type: `i` is a
 * 32-bit integer or an address, `j` a 64-bit integer passed as a double, `J` a 64-bit integer
 * passed as a BigInt, and `d` a double. Example: `xRead: 'iiij:i'`.
 */
export type Signatures = Readonly<Record<string, string>>;

const MAGIC_AND_VERSION = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
const SECTIONS = { types: 1, imports: 2, functions: 3, exports: 7, bodies: 10 } as const;

/** The code of each type of `Signatures`, and of `v`, a vector of 128 bits. */
export const VALUE_TYPES: Readonly<Record<string, number>> = {
  i: 0x7f,
  j: 0x7e,
  J: 0x7e,
  d: 0x7c,
  v: 0x7b,
};

const F64_FROM_I64 = [0xb9];
/** Opcode that converts a double to a 64-bit integer. It clamps to the range; NaN becomes 0. */
const I64_FROM_F64 = [0xfc, 0x06];
const LOCAL_GET = 0x20;
const CALL = 0x10;
const END = 0x0b;

/**
 * Assembles a module that imports functions from the namespace `functions` and exports a wrapper
 * for each under the same name. The wrappers convert between 64-bit integers and doubles. `doubles`
 * says which side uses doubles: the imported functions or the exported wrappers.
 */
export function assembleAdapter(
  signatures: Signatures,
  doubles: 'imports' | 'exports',
): WebAssembly.Module {
  const entries = Object.entries(signatures);
  const types = entries.flatMap(([, signature]) => {
    const converted = signature.replaceAll('j', 'd');
    const sides = doubles === 'imports' ? [converted, signature] : [signature, converted];
    return sides.map(functionType);
  });
  const imports = entries.map(([name], i) => [
    ...text('functions'),
    ...text(name),
    0,
    ...leb(2 * i),
  ]);
  const functions = entries.map((_, i) => leb(2 * i + 1));
  const exports = entries.map(([name], i) => [...text(name), 0, ...leb(entries.length + i)]);
  const bodies = entries.map(([, signature], i) => sized(passOn(signature, i, doubles)));
  return new WebAssembly.Module(moduleOf({ types, imports, functions, exports, bodies }));
}

/** Returns the bytes of a module, given the encoded items of each section. */
export function moduleOf(
  items: Record<keyof typeof SECTIONS, readonly (readonly number[])[]>,
): Uint8Array {
  const names = Object.keys(SECTIONS) as (keyof typeof SECTIONS)[];
  const sections = names.flatMap((name) => [SECTIONS[name], ...sized(vector(items[name]))]);
  return Uint8Array.from([...MAGIC_AND_VERSION, ...sections]);
}

/**
 * Returns the bytecode of a wrapper that forwards its arguments to the imported function number
 * `index`, and converts between 64-bit integers and doubles.
 */
function passOn(signature: string, index: number, doubles: 'imports' | 'exports'): number[] {
  const [inward, outward] =
    doubles === 'imports' ? [F64_FROM_I64, I64_FROM_F64] : [I64_FROM_F64, F64_FROM_I64];
  const [parameters = '', result = ''] = signature.split(':');
  const code = [0];
  parameters.split('').forEach((type, i) => {
    code.push(LOCAL_GET, i);
    if (type === 'j') code.push(...inward);
  });
  code.push(CALL, ...leb(index));
  if (result === 'j') code.push(...outward);
  code.push(END);
  return code;
}

/** Encodes a signature. */
export function functionType(signature: string): number[] {
  const [parameters = '', result = ''] = signature.split(':');
  const typesOf = (letters: string) =>
    letters.split('').map((letter) => [VALUE_TYPES[letter] ?? 0]);
  return [0x60, ...vector(typesOf(parameters)), ...vector(typesOf(result))];
}

/** Encodes an unsigned integer as LEB128. */
export function leb(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  while (rest > 127) {
    bytes.push((rest & 127) | 128);
    rest >>>= 7;
  }
  return [...bytes, rest];
}

/** Encodes a list: its length, then its items. */
export function vector(items: readonly (readonly number[])[]): number[] {
  return [...leb(items.length), ...items.flat()];
}

/** Puts the number of bytes before them. */
export function sized(bytes: readonly number[]): number[] {
  return [...leb(bytes.length), ...bytes];
}

/** Encodes a name. */
export function text(characters: string): number[] {
  return sized([...Buffer.from(characters)]);
}
