/** Draws a run as one HTML page with inline SVG. All charts share the axis of time. */
import { FAULTS } from './faults/all.ts';
import type { FaultPeriod, RunRecord } from './long-run.ts';
import { type Measure, MEASURES } from './samples.ts';
import { labelOf } from './summary.ts';

const NODE_COLORS = [
  '#000000',
  '#0072b2',
  '#d55e00',
  '#009e73',
  '#cc79a7',
  '#e69f00',
  '#56b4e9',
  '#7f3c8d',
  '#808080',
];
const FAULT_COLORS = ['#d62728', '#9467bd', '#1f77b4', '#e6a100', '#2ca02c', '#8c564b', '#17becf'];
const WIDTH = 1200;
const LEFT = 56;
const RIGHT = 16;
const TOP = 8;
const PLOT_HEIGHT = 150;
const AXIS_HEIGHT = 22;
const LANE_HEIGHT = 16;

/** Returns the page. It loads no other file. */
export function renderReport(record: RunRecord, summary: string): string {
  const verdict = record.findings.failures().length === 0 ? 'passed' : 'FAILED';
  const nodes = record.nodes.map((node, at) => swatch(labelOf(node, at), NODE_COLORS[at]));
  const charts = Object.entries(MEASURES).map(
    ([measure, title]) => `<h2>${title} ${nodes.join('')}</h2>${chart(record, measure as Measure)}`,
  );
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><title>quorlite long run: ${verdict}</title>
<style>
body { font: 14px Helvetica, Arial, sans-serif; max-width: ${WIDTH}px; margin: 16px auto; }
h2 { font-size: 15px; margin: 10px 0 2px; }
h2 span { font-weight: normal; font-size: 13px; margin-left: 14px; }
svg { display: block; font-size: 12px; }
pre { white-space: pre-wrap; }
</style>
<h1>quorlite long run: ${verdict}</h1>
<p>Latency is that of the register operations that a node answered, in intervals of five seconds.
A gap in a line means that the node was down, or answered none. Shaded periods are faults.</p>
<h2>faults ${FAULTS.map(({ name }) => swatch(name, colorOf(name))).join('')}</h2>
${lanes(record)}
${charts.join('\n')}
<pre>${escape(summary)}</pre>
</html>
`;
}

/** Draws a row for each node, with the faults that hit it. */
function lanes(record: RunRecord): string {
  const rows = record.nodes.flatMap((node, at) => {
    const y = at * LANE_HEIGHT;
    const own = record.faults.filter(({ nodes }) => nodes.includes(node));
    const shape = `y="${y}" height="${LANE_HEIGHT - 3}"`;
    return [
      label({ x: LEFT - 6, y: y + 11 }, node, 'end'),
      ...own.map((fault) => band(record, fault, shape)),
    ];
  });
  return svg(record, record.nodes.length * LANE_HEIGHT, rows);
}

function chart(record: RunRecord, measure: Measure): string {
  const highest = record.samples.reduce((most, one) => Math.max(most, one[measure] ?? 0), 1);
  const { ticks, share } = measure.endsWith('Ms') ? logarithmic(highest) : linear(highest);
  const yOf = (value: number): number => TOP + PLOT_HEIGHT * (1 - share(value));
  const shape = `y="${TOP}" height="${PLOT_HEIGHT}" opacity="0.13"`;
  const grid = ticks.flatMap((value) => [
    `<path d="M${LEFT} ${yOf(value)}H${WIDTH - RIGHT}" stroke="#ddd"/>`,
    label({ x: LEFT - 6, y: yOf(value) + 4 }, String(value), 'end'),
  ]);
  const lines = record.nodes.map((node, at) => {
    let steps = '';
    let isInLine = false;
    for (const { atS, [measure]: value } of record.samples.filter((one) => one.node === node)) {
      // `h0` draws a dot where a line has a single point.
      if (value !== null)
        steps += `${isInLine ? 'L' : 'M'}${xOf(record, atS).toFixed(1)} ${yOf(value).toFixed(1)}h0`;
      isInLine = value !== null;
    }
    const stroke = `stroke="${NODE_COLORS[at] ?? ''}" stroke-width="1.4" stroke-linecap="round"`;
    return `<path d="${steps}" fill="none" ${stroke} stroke-linejoin="round"/>`;
  });
  const bands = record.faults.map((fault) => band(record, fault, shape));
  return svg(record, TOP + PLOT_HEIGHT, [...bands, ...grid, ...lines.toReversed()]);
}

/** An axis: its labelled values, and the height of a value from 0 to 1. */
interface Scale {
  readonly ticks: readonly number[];
  readonly share: (value: number) => number;
}

function linear(highest: number): Scale {
  const step = roundStep(highest / 5);
  const count = Math.ceil(highest / step);
  const ticks = Array.from({ length: count + 1 }, (_, at) => at * step);
  return { ticks, share: (value) => value / (count * step) };
}

function logarithmic(highest: number): Scale {
  const decades = Math.max(1, Math.ceil(Math.log10(highest)));
  const ticks = Array.from({ length: decades + 1 }, (_, at) => 10 ** at);
  return { ticks, share: (value) => Math.log10(Math.max(1, value)) / decades };
}

/** Returns the first of 1, 2, 5, 10, 20 and so on that is not below `least`. */
function roundStep(least: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.max(1, least)));
  return unit * ([1, 2, 5].find((factor) => factor * unit >= least) ?? 10);
}

/** Wraps `parts`, which are `height` high, and adds the axis of time below them. */
function svg(record: RunRecord, height: number, parts: readonly string[]): string {
  const step = roundStep(record.seconds / 60 / 12);
  const axis = Array.from({ length: Math.floor(record.seconds / 60 / step) + 1 }, (_, at) =>
    label({ x: xOf(record, at * step * 60), y: height + 15 }, `${at * step} min`, 'middle'),
  );
  const box = `0 0 ${WIDTH + RIGHT} ${height + AXIS_HEIGHT}`;
  return `<svg viewBox="${box}">${[...parts, ...axis].join('')}</svg>`;
}

function band(record: RunRecord, fault: FaultPeriod, shape: string): string {
  const x = xOf(record, fault.fromS);
  const width = Math.max(1, xOf(record, fault.toS) - x);
  const { fromS, name, nodes, text } = fault;
  const title = `${Math.round(fromS)} s: ${name} of ${nodes.join(', ')}: ${text}`;
  const place = `x="${x.toFixed(1)}" width="${width.toFixed(1)}" ${shape}`;
  return `<rect ${place} fill="${colorOf(fault.name)}"><title>${escape(title)}</title></rect>`;
}

function xOf({ seconds }: RunRecord, atS: number): number {
  return LEFT + ((WIDTH - LEFT - RIGHT) * atS) / Math.max(1, seconds);
}

function colorOf(fault: string): string {
  return FAULT_COLORS[FAULTS.findIndex(({ name }) => name === fault)] ?? 'gray';
}

function label(
  { x, y }: { readonly x: number; readonly y: number },
  text: string,
  anchor: 'middle' | 'end',
): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${text}</text>`;
}

function swatch(text: string, color = 'gray'): string {
  return `<span><b style="color: ${color}">■</b> ${text}</span>`;
}

function escape(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
