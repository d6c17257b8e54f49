/**
 * Type declarations for the part of the WebAssembly API that quorlite uses. Neither TypeScript's
 * `es2024` nor `@types/node` declares it, and the `dom` library would add browser globals.
 * See https://webassembly.github.io/spec/js-api/.
 */
declare global {
  // oxlint-disable-next-line typescript/no-namespace -- the standard defines this namespace
  namespace WebAssembly {
    /** Whether this machine can compile a module. */
    function validate(bytes: Uint8Array): boolean;

    /** Compiled code. It can be posted to other threads, which then do not compile it again. */
    class Module {
      constructor(bytes: Uint8Array);
      static imports(module: Module): { module: string; name: string; kind: string }[];
    }

    /** Running code. Its exports are functions, memories and tables. */
    class Instance {
      constructor(module: Module, imports?: Record<string, Record<string, unknown>>);
      readonly exports: Readonly<Record<string, unknown>>;
    }

    /** Linear memory, sized in 64 KiB pages. If it is shared, `buffer` is a SharedArrayBuffer. */
    class Memory {
      constructor(limits: { initial: number; maximum?: number; shared?: boolean });
      readonly buffer: ArrayBuffer;
      grow(pages: number): number;
    }

    /** Functions that wasm code calls by their index. */
    class Table {
      grow(entries: number): number;
      get(index: number): unknown;
      set(index: number, value: unknown): void;
    }
  }
}

/** Size of a WebAssembly memory page. */
export const WASM_PAGE_BYTES = 65_536;
