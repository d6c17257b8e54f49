import type { Draw } from '../../sim/common/random.ts';

/** Edge cases: the int64 limits, an integer that a double cannot hold, and Unix timestamps. */
const INTEGERS = [
  '0',
  '1',
  '-1',
  '255',
  '9007199254740993',
  '9223372036854775807',
  '-9223372036854775808',
  '1700000000',
  '1700000000123',
];
const REALS = [
  '1.0',
  '0.1',
  '-0.0',
  '1e21',
  '1e-7',
  '2.5e10',
  '123456789.125',
  '1e300',
  '100000.0',
];
const TEXTS = [
  '',
  'Oslo',
  "it's",
  '"quoted"',
  '<b>&</b>',
  'Tromsø',
  '日本',
  '🙂',
  'a\tb\nc\\d',
  '12',
  '1.50',
  'true',
  '2004-02-14',
  '2004-02-14 07:15:00',
  '2004-02-14T07:15:00.250Z',
  '2004-02-14 07:15:00+02:00',
  '{"a":[1,2,{"b":null}]}',
];
const BLOBS = ['', '00', 'ff', '48656c6c6f', 'c3a9', '00010203040506070809'];

/** Generates a random SQL literal. */
export function literalOf(draw: Draw): string {
  switch (draw.below(12)) {
    case 0:
      return 'NULL';
    case 1:
    case 2:
      return draw.pick(REALS);
    case 3:
      return `x'${draw.pick(BLOBS)}'`;
    case 4:
    case 5:
    case 6:
      return `'${draw.pick(TEXTS).replaceAll("'", "''")}'`;
    case 7:
      return draw.pick(INTEGERS);
    default:
      return String(draw.below(20));
  }
}

/** Generates a random parameter value as JSON text. */
export function parameterOf(draw: Draw): string {
  // Occasionally generate a blob. rqlite 8.26 does not support blob parameters, so `differences.ts`
  // lists the resulting mismatch as expected.
  if (draw.percent(3)) {
    const bytes = draw.pick(BLOBS);
    return draw.pick([
      JSON.stringify(`${draw.pick(['x', 'X'])}'${bytes}'`),
      `[${Buffer.from(bytes, 'hex').join(',')}]`,
      '[256]',
      '["a"]',
      '[1,null]',
    ]);
  }
  switch (draw.below(14)) {
    case 0:
      return 'null';
    case 1:
      return draw.pick(['true', 'false']);
    case 2:
    case 3:
      return draw.pick(REALS);
    case 6:
    case 7:
    case 8:
      return JSON.stringify(draw.pick(TEXTS));
    case 9:
      return draw.pick(INTEGERS);
    case 10:
      return '10000000000000000000';
    default:
      return String(draw.below(20));
  }
}
