import { TYPE } from '../result/row-source.ts';
import type { Connection } from './connection.ts';
import type { Instance } from './instance.ts';
import type { Statement } from './statement.ts';

/** Test values: every type, both signs, integers over 32 and 53 bits, static and computed texts. */
export const VALUES = `SELECT NULL, 1, -1, 4294967296, -9007199254740993, 0.5, -1e300, '', 'text',
  'ü€', x'', x'00ff', zeroblob(3), 'a' || 'b', printf('%100d', 7), abs(-2), 1 + 0.5`;

/**
 * Checks that reading a row directly from the heap (`value-layout.ts`) returns the same values as
 * the public API. Stores the result in `instance.valuesAreReadable`.
 */
export function testValueLayout(instance: Instance, connection: Connection): void {
  const { statement } = connection.prepare(VALUES);
  const [expected, found] = [false, true].map((readable) => {
    instance.valuesAreReadable = readable;
    return statement?.step() === true ? readRow(instance, statement) : null;
  });
  instance.valuesAreReadable = expected === found;
}

function readRow(instance: Instance, statement: Statement): string {
  const values = Array.from({ length: statement.columnCount }, (_, i) => {
    const type = statement.typeOf(i);
    if (type === TYPE.null) return 'null';
    if (type === TYPE.integer) return `integer ${statement.integer(i)}`;
    if (type === TYPE.real) return `real ${statement.real(i)}`;
    statement.locate(i);
    const { start, length } = statement;
    return `${type} ${instance.heap.buffer.toString('hex', start, start + length)}`;
  });
  statement.reset();
  return values.join();
}
