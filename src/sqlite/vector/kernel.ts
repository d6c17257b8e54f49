/**
 * The source of the WebAssembly module that computes distances. SQLite calls it directly, and it
 * reads the vectors in SQLite's heap. It calls JavaScript only to parse a text, and if there is no
 * finite result.
 *
 * Results may be stored in indexes, so the order of the additions must never change: element i is
 * added to lane i mod 4 (mod 2 for float64), those that fill no group to lane 0, and then the lanes
 * from first to last.
 */

import { TYPE } from '../result/row-source.ts';
import { assembleText, type TextFunction } from '../wasm/text-format.ts';
import { DIMENSIONS_MAX, VECTOR_TYPE } from './format.ts';

/** The low bits of the user data of a distance function. */
export const METRIC = { cosine: 0, l2: 1, l1: 2, hamming: 3 } as const;

/** A bit of the user data. It says that the arguments have the formats of sqlite-vec. */
export const SQLITE_VEC = 4;

/** The subtypes by which sqlite-vec's functions tell each other the type of a BLOB. */
export const SUBTYPE = { float32: 223, bit: 224, int8: 225 } as const;

const IMPORTS = {
  sqlite3_user_data: 'i:i',
  sqlite3_value_type: 'i:i',
  sqlite3_value_subtype: 'i:i',
  sqlite3_value_blob: 'i:i',
  sqlite3_value_bytes: 'i:i',
  sqlite3_get_auxdata: 'ii:i',
  sqlite3_result_double: 'id:',
  sqlite3_result_blob: 'iiii:',
  sqlite3_result_subtype: 'ii:',
  /** Returns the address of the length and bytes of an argument's BLOB, or 0 after an error. */
  parse: 'iii:i',
  /** Sets the error or the result of a call that has no finite distance. */
  explain: 'iid:',
  /** Handles a call of `tag` whose argument is not a BLOB. */
  tagText: 'ii:',
} as const;

/** How to read the elements at `$i` of the vector `$a` or `$b`. */
interface Reader {
  readonly shape: 'f32x4' | 'f64x2';
  /** Fills all lanes. */
  readonly group: (vector: string) => string;
  /** Fills the first lane, and makes the others zero. */
  readonly single: (vector: string) => string;
  readonly setUp?: string;
}

/** Assembles the kernel. It exports the SQL functions `distance` and `tag`. */
export function assembleKernel(): Uint8Array {
  const float32 = floats('f32x4', 4);
  const float64 = floats('f64x2', 8);
  const int8 = bytes('s', (numbers) => numbers);
  const float8: Reader = {
    ...bytes('u', (numbers, v) => `(f32x4.add (f32x4.mul ${numbers} ${v}Scale) ${v}Shift)`),
    setUp: ['$a', '$b']
      .map((v) => {
        const end = `(i32.add ${v} (i32.and (i32.add $count 3) -4))`;
        return `(local.set ${v}Scale (v128.load32_splat ${end}))
          (local.set ${v}Shift (v128.load32_splat (i32.add ${end} 4)))`;
      })
      .join(''),
  };
  const loops = [
    loop('float32', 'cosine', float32),
    loop('float32', 'l2', float32),
    loop('float32', 'l1', float32),
    loop('float64', 'cosine', float64),
    loop('float64', 'l2', float64),
    loop('float8', 'cosine', float8),
    loop('float8', 'l2', float8),
    loop('int8', 'cosine', int8),
    loop('int8', 'l2', int8),
    loop('int8', 'l1', int8),
    hamming('1bit', 'cosine'),
    hamming('bit', 'hamming'),
  ];
  return assembleText(IMPORTS, [distance(loops), tag(), typeOf(), countOf(), ...loops]);
}

interface Loop extends TextFunction {
  readonly type: number;
  readonly metric: number;
}

function distance(loops: readonly Loop[]): TextFunction {
  const argument = (v: string, place: number): string => `
    (local.set $value (i32.load (i32.add $values ${4 * place})))
    (local.set $isBlob (i32.eq (call $sqlite3_value_type $value) ${TYPE.blob}))
    (if $isBlob
      (local.set ${v} (call $sqlite3_value_blob $value))
      (local.set $bytes (call $sqlite3_value_bytes $value)))
    (if (i32.eqz $isBlob)
      ;; SQLite keeps the parsed form of a constant for the whole statement.
      (local.set ${v} (call $sqlite3_get_auxdata $context ${place}))
      (if (i32.eqz ${v}) (local.set ${v} (call $parse $context $values ${place})))
      (if (i32.eqz ${v}) (return))
      (local.set $bytes (i32.load ${v}))
      (local.set ${v} (i32.add ${v} 4)))
    (local.set ${v}Type (call $typeOf ${v} $bytes $value $mode))
    (local.set ${v}Count (call $countOf ${v} $bytes ${v}Type))`;
  const cases = loops.map(
    ({ name, type, metric }) =>
      `(if (i32.eq $case ${4 * type + metric}) (local.set $result (call $${name} $a $b $aCount)))`,
  );
  return {
    name: 'distance',
    signature: 'iii:',
    locals:
      'context arity values mode value isBlob bytes a aType aCount b bType bCount case result:d',
    body: `
      (local.set $mode (call $sqlite3_user_data $context))
      ${argument('$a', 0)}
      ${argument('$b', 1)}
      (local.set $result (f64.const NaN))
      (if (i32.and (i32.and (i32.eq $aType $bType) (i32.eq $aCount $bCount))
                   (i32.lt_u $aCount ${DIMENSIONS_MAX + 1}))
        (local.set $case (i32.add (i32.mul $aType 4) (i32.and $mode 3)))
        ${cases.join('\n')})
      (if (f64.eq (f64.sub $result $result) (f64.const 0))
        (call $sqlite3_result_double $context $result)
        (return))
      (call $explain $context $values $result)`,
  };
}

/** Returns its BLOB with the subtype that is the function's user data. */
function tag(): TextFunction {
  return {
    name: 'tag',
    signature: 'iii:',
    locals: 'context arity values value blob',
    body: `
      (local.set $value (i32.load $values))
      (if (i32.eq (call $sqlite3_value_type $value) ${TYPE.blob})
        (local.set $blob (call $sqlite3_value_blob $value)))
      (if (i32.eqz $blob) (call $tagText $context $values) (return))
      (call $sqlite3_result_blob $context $blob (call $sqlite3_value_bytes $value) -1)
      (call $sqlite3_result_subtype $context (call $sqlite3_user_data $context))`,
  };
}

/** Returns a code of `VECTOR_TYPE`, or 0 if the BLOB is malformed. */
function typeOf(): TextFunction {
  return {
    name: 'typeOf',
    signature: 'iiii:i',
    locals: 'blob bytes value mode type',
    body: `
      (if (i32.and $mode ${SQLITE_VEC})
        (local.set $type (call $sqlite3_value_subtype $value))
        (if (i32.eq $type ${SUBTYPE.bit}) (return ${VECTOR_TYPE.bit}))
        (if (i32.eq $type ${SUBTYPE.int8}) (return ${VECTOR_TYPE.int8}))
        (return (select 0 ${VECTOR_TYPE.float32} (i32.and $bytes 3))))
      (if (i32.eqz (i32.and $bytes 1)) (return ${VECTOR_TYPE.float32}))
      (local.set $type (i32.load8_u (i32.add $blob (i32.sub $bytes 1))))
      (select 0 $type (i32.gt_u $type ${VECTOR_TYPE.float8}))`,
  };
}

/** Returns the number of dimensions, all of which lie inside the BLOB, or a negative number. */
function countOf(): TextFunction {
  return {
    name: 'countOf',
    signature: 'iii:i',
    locals: 'blob bytes type unused',
    body: `
      (if (i32.gt_u $bytes ${8 * DIMENSIONS_MAX + 1}) (return -1))
      (if (i32.eq $type ${VECTOR_TYPE.float32})
        (return (select -1 (i32.shr_u $bytes 2) (i32.and $bytes 2))))
      (if (i32.eq $type ${VECTOR_TYPE.float64})
        (return (select -1 (i32.shr_u $bytes 3) (i32.and $bytes 6))))
      (if (i32.eq $type ${VECTOR_TYPE.bit}) (return (i32.mul $bytes 8)))
      (if (i32.eq $type ${VECTOR_TYPE.int8}) (return $bytes))
      (if (i32.lt_u $bytes 3) (return -1))
      (local.set $unused (i32.load8_u (i32.add $blob (i32.sub $bytes 2))))
      (if (i32.eq $type ${VECTOR_TYPE['1bit']})
        (return (select -1 (i32.sub (i32.mul (i32.sub $bytes 1) 8) $unused) (i32.lt_u $unused 8))))
      (select (i32.sub (i32.sub $bytes 11) $unused) -1
        (i32.and (i32.lt_u $unused 4) (i32.eq (i32.and $bytes 3) 3)))`,
  };
}

function loop(
  type: keyof typeof VECTOR_TYPE,
  metric: 'cosine' | 'l2' | 'l1',
  reader: Reader,
): Loop {
  const { shape, group, single, setUp = '' } = reader;
  const lanes = shape === 'f32x4' ? 4 : 2;
  const add = (sum: string, term: string): string =>
    `(local.set ${sum} (${shape}.add ${sum} ${term}))`;
  const addProduct = (sum: string, factors: string): string =>
    add(sum, `(${shape}.mul ${factors})`);
  const subtract = `(local.set $x (${shape}.sub $x $y))`;
  const step = {
    cosine: addProduct('$sum', '$x $y') + addProduct('$xx', '$x $x') + addProduct('$yy', '$y $y'),
    l2: subtract + addProduct('$sum', '$x $x'),
    l1: subtract + add('$sum', `(${shape}.abs $x)`),
  }[metric];
  const pass = (read: Reader['group'], end: string, stride: number): string => `
    (while (i32.lt_u $i ${end})
      (local.set $x ${read('$a')})
      (local.set $y ${read('$b')})
      ${step}
      (local.set $i (i32.add $i ${stride})))`;
  const total = (sum: string): string => {
    const lane = (at: number): string => `(${shape}.extract_lane ${at} ${sum})`;
    if (lanes === 2) return `(f64.add ${lane(0)} ${lane(1)})`;
    const first = `(f32.add (f32.add ${lane(0)} ${lane(1)}) ${lane(2)})`;
    return `(f64.promote_f32 (f32.add ${first} ${lane(3)}))`;
  };
  // libSQL rounds the product of the norms to 32 bits. That is right only within their range.
  const roundNorms = `
    (if (i32.and (f64.lt (f64.const 1e-37) $norms) (f64.lt $norms (f64.const 1e38)))
      (local.set $norms (f64.promote_f32 (f32.demote_f64 $norms))))`;
  const result = {
    // The difference of the norms from themselves makes the result NaN if they have overflowed.
    cosine: `
      (local.set $norms (f64.mul ${total('$xx')} ${total('$yy')}))
      ${lanes === 4 ? roundNorms : ''}
      (f64.sub (f64.add (f64.const 1) (f64.sub $norms $norms))
        (f64.div ${total('$sum')} (f64.sqrt $norms)))`,
    l2: `(f64.sqrt ${total('$sum')})`,
    l1: total('$sum'),
  }[metric];
  return {
    name: `${type}_${metric}`,
    type: VECTOR_TYPE[type],
    metric: METRIC[metric],
    signature: 'iii:d',
    locals:
      'a b count i norms:d x:v y:v sum:v xx:v yy:v zero:v aScale:v aShift:v bScale:v bShift:v',
    body: `
      ${setUp}
      ${pass(group, `(i32.and $count ${-lanes})`, lanes)}
      ${pass(single, '$count', 1)}
      (f64.promote_f32 (f32.demote_f64 ${result}))`,
  };
}

function hamming(type: '1bit' | 'bit', metric: 'cosine' | 'hamming'): Loop {
  const both = (load: string): string => `(${load} (i32.add $a $i)) (${load} (i32.add $b $i))`;
  return {
    name: `${type}_${metric}`,
    type: VECTOR_TYPE[type],
    metric: METRIC[metric],
    signature: 'iii:d',
    locals: 'a b count i bytes sum',
    body: `
      (local.set $bytes (i32.shr_u (i32.add $count 7) 3))
      (while (i32.lt_u $i (i32.and $bytes -8))
        (local.set $sum (i32.add $sum (i32.wrap_i64 (i64.popcnt (i64.xor ${both('i64.load')})))))
        (local.set $i (i32.add $i 8)))
      (while (i32.lt_u $i $bytes)
        (local.set $sum (i32.add $sum (i32.popcnt (i32.xor ${both('i32.load8_u')}))))
        (local.set $i (i32.add $i 1)))
      (f64.convert_i32_u $sum)`,
  };
}

function floats(shape: Reader['shape'], size: number): Reader {
  const at = (v: string): string => `(i32.add ${v} (i32.mul $i ${size}))`;
  return {
    shape,
    group: (v) => `(v128.load ${at(v)})`,
    single: (v) => `(v128.load${8 * size}_zero ${at(v)})`,
  };
}

function bytes(sign: 's' | 'u', scale: (numbers: string, vector: string) => string): Reader {
  const read = (load: string, v: string): string => {
    const wide = `(i16x8.extend_low_i8x16_${sign} (${load} (i32.add ${v} $i)))`;
    return scale(`(f32x4.convert_i32x4_s (i32x4.extend_low_i16x8_s ${wide}))`, v);
  };
  return {
    shape: 'f32x4',
    group: (v) => read('v128.load32_zero', v),
    single: (v) => `(v128.and ${read('v128.load8_splat', v)} (i32x4.replace_lane 0 $zero -1))`,
  };
}
