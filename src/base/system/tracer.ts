/**
 * OpenTelemetry tracing. `@opentelemetry/api` is an optional peer dependency; without it,
 * `loadTracer` returns null. Its types are used only in this file, so that quorlite's own types
 * work without the package.
 */

import { createRequire } from 'node:module';

import type * as Api from '@opentelemetry/api';

import { isError } from '../pure/realms.ts';
import { VERSION } from '../pure/version.ts';

/** The HTTP headers that identify a request's trace: https://www.w3.org/TR/trace-context */
export interface TraceFields {
  readonly traceparent: string;
  readonly tracestate: string;
}

/** Span attributes, named according to the OpenTelemetry semantic conventions. */
export type Attributes = Readonly<Record<string, string | number>>;

/** A timed operation in a trace. */
export interface Span {
  /** Runs `work` with this span active, so that spans it starts become children of this one. */
  run<T>(work: () => T): T;
  /** Ends the span. `failure` is an error type, such as `timeout`, or null on success. */
  end(failure: string | null, attributes?: Attributes): void;
}

/** The API's own provider has this method, which finds nothing until another is registered. */
type Provider = Api.TracerProvider & { getDelegateTracer?: (name: string) => unknown };

/** All copies of version 1 of the API share this global, which the first registration creates. */
const REGISTRATIONS = Symbol.for('opentelemetry.js.api.1');

/**
 * Creates spans with the tracer provider that the application has registered. The API has dozens of
 * files, so it is loaded only for a span, or after the application has registered something.
 */
export class Tracer {
  readonly #loadApi: () => typeof Api;
  #loadedApi: typeof Api | null = null;
  #tracer: Api.Tracer | null = null;

  constructor(loadApi: () => typeof Api) {
    this.#loadApi = loadApi;
  }

  /** Whether the application has registered a tracer provider. Other spans are not recorded. */
  get isOn(): boolean {
    if (!(REGISTRATIONS in globalThis)) return false;
    const provider: Provider = this.#api.trace.getTracerProvider();
    return provider.getDelegateTracer === undefined || !!provider.getDelegateTracer('quorlite');
  }

  /** Starts a client span for a request to a database. */
  client(name: string, attributes: Attributes): Span {
    const { SpanKind, context } = this.#api;
    return this.#begin(name, { kind: SpanKind.CLIENT, attributes }, context.active());
  }

  /** Starts a server span. It continues the trace in `fields`, or starts a new trace if null. */
  server(name: string, attributes: Attributes, fields: TraceFields | null): Span {
    const { SpanKind, propagation, ROOT_CONTEXT } = this.#api;
    const parent = fields === null ? ROOT_CONTEXT : propagation.extract(ROOT_CONTEXT, fields);
    return this.#begin(name, { kind: SpanKind.SERVER, attributes }, parent);
  }

  /** The headers that propagate the active span to another process. */
  get fields(): Readonly<Record<string, string>> {
    const fields = {};
    if (!(REGISTRATIONS in globalThis)) return fields;
    this.#api.propagation.inject(this.#api.context.active(), fields);
    return fields;
  }

  get #api(): typeof Api {
    this.#loadedApi ??= this.#loadApi();
    return this.#loadedApi;
  }

  #begin(name: string, options: Api.SpanOptions, parent: Api.Context): Span {
    const { context, trace, SpanStatusCode } = this.#api;
    this.#tracer ??= trace.getTracer('quorlite', VERSION);
    const span = this.#tracer.startSpan(name, options, parent);
    const inside = trace.setSpan(parent, span);
    return {
      run: (work) => context.with(inside, work),
      end: (failure, attributes = {}) => {
        span.setAttributes(attributes);
        if (failure !== null) {
          span.setAttribute('error.type', failure);
          span.setStatus({ code: SpanStatusCode.ERROR });
        }
        span.end();
      },
    };
  }
}

let loaded: { readonly tracer: Tracer | null } | null = null;

/** Returns the shared tracer, or null if `@opentelemetry/api` is not installed. */
export function loadTracer(): Tracer | null {
  loaded ??= { tracer: load() };
  return loaded.tracer;
}

function load(): Tracer | null {
  // A CommonJS bundle has no `import.meta.url`.
  const from = (import.meta.url as string | undefined) ?? __filename;
  try {
    createRequire(from).resolve('@opentelemetry/api');
    return new Tracer(() => createRequire(from)('@opentelemetry/api') as typeof Api);
  } catch (error) {
    if (isError(error) && 'code' in error && error.code === 'MODULE_NOT_FOUND') return null;
    throw error;
  }
}
