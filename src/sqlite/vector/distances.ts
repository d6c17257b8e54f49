/** Connects the kernel to an instance of SQLite, and does what the kernel leaves to JavaScript. */

import type { Value } from '../../base/pure/value.ts';
import type { Caller } from '../wasm/caller.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { giveResult, readArguments } from '../wasm/function-values.ts';
import type { Instance } from '../wasm/instance.ts';
import { answer, type NativeFunction } from '../wasm/own-functions.ts';
import { compileModule } from '../wasm/processor.ts';
import { invalid, readElements, readVector, type Vector, writeVector } from './format.ts';
import { assembleKernel, METRIC, SQLITE_VEC, SUBTYPE } from './kernel.ts';

/** The functions that the kernel implements. */
export const KERNEL_FUNCTIONS: readonly NativeFunction[] = [
  distance('vector_distance_cos', METRIC.cosine),
  distance('vector_distance_l2', METRIC.l2),
  distance('vec_distance_cosine', METRIC.cosine | SQLITE_VEC),
  distance('vec_distance_l2', METRIC.l2 | SQLITE_VEC),
  distance('vec_distance_l1', METRIC.l1 | SQLITE_VEC),
  distance('vec_distance_hamming', METRIC.hamming | SQLITE_VEC),
  { name: 'vec_f32', arity: 1, entry: 'tag', data: SUBTYPE.float32 },
  { name: 'vec_int8', arity: 1, entry: 'tag', data: SUBTYPE.int8 },
  { name: 'vec_bit', arity: 1, entry: 'tag', data: SUBTYPE.bit },
];

let compiled: WebAssembly.Module | undefined;

/** Returns the exports of a kernel that works on the heap of `instance`. */
export function linkKernel(
  instance: Instance,
  callerOf: (context: number) => Caller,
): Readonly<Record<string, unknown>> {
  const { c, heap } = instance;
  const free = instance.addFunction(c.free);
  const valueAt = (values: number): Value =>
    readArguments(instance, { count: 1, values })[0] ?? null;
  const vectorAt = (context: number, values: number): Vector => {
    const value = valueAt(values);
    callerOf(context).chargeFor(value);
    if ((c.sqlite3_user_data(context) & SQLITE_VEC) === 0 || typeof value === 'string')
      return readVector(value);
    const subtype = c.sqlite3_value_subtype(heap.word(values));
    if (subtype === SUBTYPE.bit) return readElements(value, 'bit');
    return readElements(value, subtype === SUBTYPE.int8 ? 'int8' : 'float32');
  };
  const own = {
    parse: (context: number, values: number, place: number): number => {
      answer(instance, context, () => {
        const blob = writeVector(vectorAt(context, values + 4 * place), 'float32');
        const address = instance.allocate(4 + blob.length);
        heap.int32[address >> 2] = blob.length;
        heap.bytes.set(blob, address + 4);
        c.sqlite3_set_auxdata(context, place, address, free);
        if (c.sqlite3_get_auxdata(context, place) === 0)
          throw new SqliteError(RESULT.nomem, 'out of memory');
      });
      return c.sqlite3_get_auxdata(context, place);
    },
    explain: (context: number, values: number, result: number): void => {
      answer(instance, context, () => {
        const metric = c.sqlite3_user_data(context) & ~SQLITE_VEC;
        checkPair(vectorAt(context, values), vectorAt(context, values + 4), metric);
        // A vector of zeros has no direction. An infinite cosine comes from an underflow.
        c.sqlite3_result_double(context, metric === METRIC.cosine ? NaN : result);
      });
    },
    tagText: (context: number, values: number): void => {
      answer(instance, context, () => {
        const subtype = c.sqlite3_user_data(context);
        const value = valueAt(values);
        callerOf(context).chargeFor(value);
        giveResult(instance, context, elementsOf(value, subtype));
        c.sqlite3_result_subtype(context, subtype);
      });
    },
  };
  compiled ??= compileModule(assembleKernel());
  return new WebAssembly.Instance(compiled, { env: { ...c, ...own, memory: heap.memory } }).exports;
}

function distance(name: string, data: number): NativeFunction {
  return { name, arity: 2, entry: 'distance', data };
}

function checkPair(left: Vector, right: Vector, metric: number): void {
  const fail = (reason: string): never => {
    throw new SqliteError(RESULT.error, `vector_distance: ${reason}`);
  };
  const [one, other] = [left.elements.length, right.elements.length];
  if (left.type !== right.type)
    fail(`vectors must have the same type: ${left.type} != ${right.type}`);
  if (one !== other) fail(`vectors must have the same length: ${one} != ${other}`);
  if (left.type === '1bit' && metric === METRIC.l2)
    fail('l2 distance is not supported for float1bit vectors; use vector_distance_cos');
  if ((left.type === 'bit') !== (metric === METRIC.hamming))
    fail('vec_distance_hamming takes vectors from vec_bit(), and no other function does');
}

function elementsOf(value: Value, subtype: number): Uint8Array {
  if (subtype === SUBTYPE.bit) throw invalid('vec_bit() takes a BLOB that is not empty');
  const vector = readVector(value);
  if (vector.elements.length === 0) throw invalid('the vector is empty');
  if (subtype === SUBTYPE.float32) return writeVector(vector, 'float32');
  const bytes = new Int8Array(vector.elements);
  if (bytes.some((byte, at) => byte !== vector.elements[at]))
    throw invalid('vec_int8() takes integers from -128 to 127');
  return new Uint8Array(bytes.buffer);
}
