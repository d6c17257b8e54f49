/**
 * Assembles the part of WebAssembly's text format that our own modules use: folded instructions
 * (https://webassembly.github.io/spec/core/text/). There are two abbreviations: an operand `$x` is
 * `(local.get $x)`, and an operand `7` is `(i32.const 7)`.
 */

import { must } from '../../base/pure/assert.ts';
import { functionType, leb, moduleOf, sized, text, VALUE_TYPES, vector } from './assembler.ts';

type Form = string | readonly Form[];

/** A function of a module. `signature` is as in `Signatures`. */
export interface TextFunction {
  readonly name: string;
  readonly signature: string;
  /** The names of the parameters, and then of the other locals. Each has its type: `sum:d`. */
  readonly locals: string;
  readonly body: string;
}

const PLAIN = table(`return 0f select 1b i32.eqz 45 i32.eq 46 i32.ne 47 i32.lt_u 49 i32.gt_u 4b
  f64.eq 61 f64.lt 63 i32.popcnt 69 i32.add 6a i32.sub 6b i32.mul 6c i32.and 71 i32.or 72
  i32.xor 73 i32.shr_u 76 i64.popcnt 7b i64.xor 85 f32.add 92 f64.sqrt 9f f64.add a0 f64.sub a1
  f64.mul a2 f64.div a3 i32.wrap_i64 a7 f32.demote_f64 b6 f64.convert_i32_u b8 f64.promote_f32 bb`);
const LOADS = table('i32.load 28 i64.load 29 i32.load8_u 2d');

/** Vector instructions follow the prefix `SIMD`. None is "relaxed", so all are deterministic. */
const SIMD = 0xfd;
const SIMD_PLAIN = table(`i8x16.splat 0f i8x16.eq 23 v128.and 4e v128.or 50 v128.xor 51
  v128.any_true 53 i16x8.extend_low_i8x16_s 87
  i16x8.extend_low_i8x16_u 89 i32x4.extend_low_i16x8_s a7 f32x4.abs e0 f32x4.add e4 f32x4.sub e5
  f32x4.mul e6 f64x2.add f0 f64x2.sub f1 f64x2.mul f2 f32x4.convert_i32x4_s fa`);
const SIMD_MEMORY = table(`v128.load 00 v128.load8_splat 07 v128.load32_splat 09 v128.store 0b
  v128.load32_zero 5c v128.load64_zero 5d`);
const SIMD_LANES = table('i32x4.replace_lane 1c f32x4.extract_lane 1f f64x2.extract_lane 21');

const NO_RESULT = 0x40;
const END = 0x0b;

/**
 * Returns the bytes of a module that exports `functions`. From the namespace `env` it imports
 * `memory`, and the functions whose signatures are in `imports`.
 */
export function assembleText(
  imports: Readonly<Record<string, string>>,
  functions: readonly TextFunction[],
): Uint8Array {
  const imported = Object.keys(imports);
  const names = [...imported, ...functions.map(({ name }) => name)];
  const signatures = [...Object.values(imports), ...functions.map(({ signature }) => signature)];
  const memory = [...text('env'), ...text('memory'), 2, 0, 0];
  return moduleOf({
    types: signatures.map(functionType),
    imports: [...imported.map((name, at) => [...text('env'), ...text(name), 0, at]), memory],
    functions: functions.map((_, at) => leb(imported.length + at)),
    exports: functions.map(({ name }, at) => [...text(name), 0, ...leb(imported.length + at)]),
    bodies: functions.map((one) => sized(bodyOf(one, names))),
  });
}

function bodyOf({ signature, locals, body }: TextFunction, functions: readonly string[]): number[] {
  const declared = locals.split(' ').map((local) => local.split(':'));
  const names = declared.map(([name = '']) => name);
  const all = (forms: readonly Form[]): number[] => forms.flatMap(encode);
  const encode = (form: Form): number[] => {
    if (typeof form === 'string')
      return form.startsWith('$') ? [0x20, placeIn(names, form)] : [0x41, ...signed(Number(form))];
    const [name, first = '', ...rest] = form as readonly [string, ...Form[]];
    if (name === 'local.set') return [...all(rest), 0x21, placeIn(names, first)];
    if (name === 'call') return [...all(rest), 0x10, placeIn(functions, first)];
    if (name === 'f64.const')
      return [0x44, ...new Uint8Array(Float64Array.of(Number(first)).buffer)];
    if (name === 'if') return [...encode(first), 0x04, NO_RESULT, ...all(rest), END];
    // (while C B) abbreviates (loop (if C B (br 1))).
    if (name === 'while')
      return [0x03, NO_RESULT, ...encode(first), 0x04, NO_RESULT, ...all(rest), 0x0c, 1, END, END];
    const lane = SIMD_LANES.get(name);
    if (lane !== undefined) return [...all(rest), SIMD, lane, Number(first)];
    const [, offset] = /^offset=(\d+)$/.exec(typeof first === 'string' ? first : '') ?? [];
    return [
      ...all(offset === undefined ? form.slice(1) : rest),
      ...opcodeOf(name, Number(offset ?? 0)),
    ];
  };
  const others = declared.slice(signature.indexOf(':'));
  const types = others.map(([, type = 'i']) => [1, VALUE_TYPES[type] ?? 0]);
  return [...vector(types), ...all(parse(body)), END];
}

/** A load or store promises no alignment, and has an offset. */
function opcodeOf(name: string, offset: number): number[] {
  const [plain, load, simdLoad] = [PLAIN.get(name), LOADS.get(name), SIMD_MEMORY.get(name)];
  if (plain !== undefined) return [plain];
  if (load !== undefined) return [load, 0, ...leb(offset)];
  if (simdLoad !== undefined) return [SIMD, simdLoad, 0, ...leb(offset)];
  return [SIMD, ...leb(must(SIMD_PLAIN.get(name), () => `Unknown instruction ${name}`))];
}

function placeIn(names: readonly string[], form: Form): number {
  const place = names.findIndex((name) => `$${name}` === form);
  return must(place < 0 ? undefined : place, () => `Unknown name ${JSON.stringify(form)}`);
}

function parse(source: string): Form[] {
  const open: Form[][] = [[]];
  for (const [token] of source.replaceAll(/;;.*/g, '').matchAll(/[()]|[^\s()]+/g)) {
    if (token === '(') open.push([]);
    else {
      const form = token === ')' ? (open.pop() ?? []) : token;
      open.at(-1)?.push(form);
    }
  }
  return must(open.length === 1 ? open[0] : undefined, () => 'Unbalanced parentheses');
}

/** Encodes a signed integer as LEB128. */
function signed(value: number): number[] {
  const [low, rest] = [value & 127, value >> 7];
  return rest === (low < 64 ? 0 : -1) ? [low] : [low | 128, ...signed(rest)];
}

function table(pairs: string): ReadonlyMap<string, number> {
  const found = [...pairs.matchAll(/(\S+)\s+(\S+)/g)];
  return new Map(found.map(([, name = '', code = '']) => [name, Number.parseInt(code, 16)]));
}
