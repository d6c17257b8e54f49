import { BOUNDS_MS, type Histogram } from '../../base/pure/histogram.ts';
import { type MetricName, METRICS } from './table.ts';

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

  /** Writes a gauge, or a counter, which starts at 0 and only increases. */
  write(name: MetricName<'counter' | 'gauge'>, samples: number | readonly Sample[]): void {
    this.#describe(name);
    const all = typeof samples === 'number' ? [[{}, samples] as const] : samples;
    for (const sample of all) this.#sample(name, sample);
  }

  /** Writes a histogram in seconds, omitting empty series. */
  histogram(name: MetricName<'histogram'>, samples: readonly Sample<Histogram>[]): void {
    this.#describe(name);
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

  #describe(name: MetricName): void {
    const [type, help] = METRICS[name];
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
