import { BOUNDS_MS, type Histogram } from '../../base/pure/histogram.ts';

/** Prometheus labels: name-value pairs that identify one time series of a metric. */
export type Labels = Readonly<Record<string, string>>;

/** The labels and the current value of one time series. */
export type Sample<Value = number> = readonly [labels: Labels, value: Value];

/** The Prometheus text format: https://prometheus.io/docs/instrumenting/exposition_formats */
export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** Builds Prometheus text output. Metrics without samples still get HELP and TYPE lines. */
export class Exposition {
  #text = '';

  get text(): string {
    return this.#text;
  }

  gauge(name: string, help: string, samples: number | readonly Sample[]): void {
    this.#write('gauge', { name, help }, samples);
  }

  /** Writes a counter, which starts at 0 and only increases. `name` must end in `_total`. */
  counter(name: string, help: string, samples: number | readonly Sample[]): void {
    this.#write('counter', { name, help }, samples);
  }

  /** Writes a histogram, omitting empty series. `name` must end in `_seconds`. */
  histogram(name: string, help: string, samples: readonly Sample<Histogram>[]): void {
    this.#describe('histogram', { name, help });
    for (const [labels, { counts, sumMs }] of samples) {
      let sum = 0;
      const buckets = [...counts].map((count, at): Sample => {
        sum += count;
        const bound = BOUNDS_MS[at];
        return [{ ...labels, le: bound === undefined ? '+Inf' : String(bound / 1000) }, sum];
      });
      if (sum === 0) continue;
      for (const bucket of buckets) this.#sample(`${name}_bucket`, bucket);
      this.#sample(`${name}_sum`, [labels, sumMs / 1000]);
      this.#sample(`${name}_count`, [labels, sum]);
    }
  }

  #write(
    type: string,
    metric: { readonly name: string; readonly help: string },
    samples: number | readonly Sample[],
  ): void {
    this.#describe(type, metric);
    const all = typeof samples === 'number' ? [[{}, samples] as const] : samples;
    for (const sample of all) this.#sample(metric.name, sample);
  }

  #describe(type: string, { name, help }: { readonly name: string; readonly help: string }): void {
    this.#text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
  }

  #sample(name: string, [labels, value]: Sample): void {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`);
    this.#text += `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
  }
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}
