import { TYPE } from '../result/row-source.ts';
import type { Connection } from './connection.ts';
import type { Instance } from './instance.ts';
import type { Statement } from './statement.ts';

/**
 * A query that returns test values of every SQLite type. They include negative numbers, integers
 * that need more than 32 and more than 53 bits, and both literal and computed strings.
 */
export const VALUES = `SELECT NULL, 1, -1, 4294967296, -9007199254740993, 0.5, -1e300, '', 'text',
  'ü€', x'', x'00ff', zeroblob(3), 'a' || 'b', printf('%100d', 7), abs(-2), 1 + 0.5`;

/**
 * Checks that reading a row directly from SQLite's memory gives the same values as calling SQLite's
 * public API. Sets `instance.valuesAreReadable` to true if the values match.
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
