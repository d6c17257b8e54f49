import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';

import type { Point } from '../api/metrics.ts';
import { formatNumber, formatTime } from './format.ts';

/** The data points of a plot, and which of their fields to draw as lines. */
export interface PlotProps {
  readonly points: readonly Point[];
  readonly lines: readonly (readonly [key: keyof Point, label: string])[];
}

/** The line colors, chosen to be readable on both light and dark backgrounds. */
const COLORS = ['#5b82f0', '#d08a2e'] as const;
const AXIS = { stroke: '#7d8594', grid: { stroke: '#7d859422', width: 1 }, ticks: { show: false } };
const HEIGHT = 190;
const SPAN_SECONDS_MIN = 30;

/**
 * A time series chart with two lines. The legend shows the values under the mouse pointer, or the
 * latest values when the pointer is outside the chart.
 */
export function Plot({ points, lines }: PlotProps): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  useEffect(() => {
    const parent = element.current;
    if (parent === null) return undefined;
    const made = new uPlot(optionsFor(lines.map(([, label]) => label)), [[], [], []], parent);
    const observer = new ResizeObserver(() =>
      made.setSize({ width: parent.clientWidth, height: HEIGHT }),
    );
    observer.observe(parent);
    plot.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, []);
  useEffect(() => {
    plot.current?.setData([
      points.map(({ seconds }) => seconds),
      ...lines.map(([key]) => points.map((point) => point[key])),
    ]);
  }, [points]);
  return <div class="plot" ref={element} />;
}

function optionsFor(labels: readonly string[]): uPlot.Options {
  const series = labels.map((label, at): uPlot.Series => ({
    label,
    stroke: COLORS[at] ?? COLORS[0],
    width: 2,
    points: { show: true, size: 4, fill: COLORS[at] ?? COLORS[0] },
    value: ({ data }, _value, line, index) => {
      const value = data[line]?.[index ?? data[0].length - 1];
      return typeof value === 'number' ? formatNumber(value) : '–';
    },
  }));
  return {
    width: 300,
    height: HEIGHT,
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const end = times.at(-1) ?? Date.now() / 1000;
          return [Math.min(times[0] ?? end, end - SPAN_SECONDS_MIN), end];
        },
      },
      y: { range: (_plot, _min, max) => [0, Math.max(1, max * 1.15)] },
    },
    axes: [
      {
        ...AXIS,
        size: 30,
        space: 90,
        values: (_plot, ticks) => ticks.map((at) => formatTime(at * 1000)),
      },
      {
        ...AXIS,
        values: (_plot, ticks) =>
          ticks.map((at) => at.toLocaleString('en', { notation: 'compact' })),
      },
    ],
    series: [{}, ...series],
  };
}
