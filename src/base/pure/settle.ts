import type { QuorliteError } from './errors.ts';

/** The callbacks that complete an asynchronous operation. Exactly one of them is called, once. */
export interface Settle<T> {
  resolve(value: T): void;
  reject(error: QuorliteError): void;
}
