import { Histogram } from '../../base/pure/histogram.ts';

/** The outcome of a request: success, client error (4xx) or server error. */
export type Outcome = 'ok' | 'refused' | 'failed';

/** The request durations of one route, by outcome. */
export type Durations = Readonly<Record<Outcome, Histogram>>;

/** Request metrics of a server. Label values are fixed in the code, never taken from requests. */
export class RequestMeasures {
  readonly #routes = new Map<string, Durations>();
  /** Counts of error responses, by status and code. */
  readonly #errors = new Map<string, number>();
  /** The number of connections rejected because of the connection limit. */
  connectionsRefused = 0;

  /** Returns the duration histograms of a route, such as `/db/execute`. */
  of(route: string): Durations {
    const known = this.#routes.get(route);
    if (known !== undefined) return known;
    const made = { ok: new Histogram(), refused: new Histogram(), failed: new Histogram() };
    this.#routes.set(route, made);
    return made;
  }

  /** How many requests a route has answered. */
  count(route: string): number {
    const { ok, refused, failed } = this.of(route);
    return ok.count + refused.count + failed.count;
  }

  /** Counts an error response. `code` is empty if there is no quorlite error code. */
  countError(status: number, code: string): void {
    const key = `${status} ${code}`;
    this.#errors.set(key, (this.#errors.get(key) ?? 0) + 1);
  }

  get routes(): ReadonlyMap<string, Durations> {
    return this.#routes;
  }

  get errors(): readonly {
    readonly status: string;
    readonly code: string;
    readonly count: number;
  }[] {
    return [...this.#errors].map(([key, count]) => {
      const [status = '', code = ''] = key.split(' ');
      return { status, code, count };
    });
  }
}

/** Classifies a request by its response. */
export function outcomeOf({
  statusCode: status,
  isError = false,
}: {
  readonly statusCode: number;
  readonly isError?: boolean;
}): Outcome {
  if (!isError) return 'ok';
  return status >= 400 && status < 500 ? 'refused' : 'failed';
}
