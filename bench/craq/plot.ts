/** A line in a plot. Series with the same name have the same style in all panels. */
export interface Series {
  readonly name: string;
  /** One y value for each x value of the panel. */
  readonly values: readonly number[];
}

/** One chart within a plot, with its own axes. The y axis starts at 0. */
export interface Panel {
  readonly title: string;
  readonly xLabel: string;
  readonly xs: readonly number[];
  /** The x values to label. By default, every x value has a label and a marker. */
  readonly ticks?: readonly number[];
  readonly series: readonly Series[];
}

/** Line colors from the Okabe-Ito palette, which color-blind readers can tell apart. */
const COLORS = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#24292f'];
const DASHES = ['none', 'none', '2 3', '9 3', '5 5'];
const WIDTH = 840;
const HEIGHT = 250;
const MARGIN = { left: 48, right: 20, top: 34, bottom: 46 };
const LEGEND_HEIGHT = 32;
const COLUMNS_MAX = 3;

/**
 * Renders panels with a shared legend as SVG. The background is white rather than transparent, so
 * that the plot is also readable on dark pages.
 */
export function plot(panels: readonly Panel[]): string {
  const names = [...new Set(panels.flatMap(({ series }) => series.map(({ name }) => name)))];
  const columns = Math.min(COLUMNS_MAX, panels.length);
  const height = LEGEND_HEIGHT + HEIGHT * Math.ceil(panels.length / columns);
  const width = WIDTH / columns;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}"`,
    ' font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#24292f">',
    `<rect width="${WIDTH}" height="${height}" rx="6" fill="#fff"/>`,
    ...names.map((name, at) => {
      const x = MARGIN.left + 155 * at;
      return line(`${x},18 ${x + 26},18`, at) + text([x + 32, 22], name, 'start');
    }),
    ...panels.flatMap((panel, at) => {
      const top = LEGEND_HEIGHT + HEIGHT * Math.floor(at / columns);
      return [
        `<g transform="translate(${width * (at % columns)} ${top})">`,
        ...draw(panel, names, width),
        '</g>',
      ];
    }),
    '</svg>\n',
  ].join('\n');
}

function draw(
  { title, xLabel, xs, ticks, series }: Panel,
  names: readonly string[],
  width: number,
): readonly string[] {
  const { left, top } = MARGIN;
  const [right, bottom] = [width - MARGIN.right, HEIGHT - MARGIN.bottom];
  const levels = levelsUpTo(Math.max(1, ...series.flatMap(({ values }) => values)));
  const [first, last] = [Math.min(...xs), Math.max(...xs)];
  const x = (value: number): number =>
    Math.round(left + ((right - left) * (value - first)) / (last - first));
  const y = (value: number): number =>
    Math.round(bottom - ((bottom - top) * value) / Math.max(...levels));
  const middle = (left + right) / 2;
  return [
    `<g font-weight="bold">${text([middle, 20], title, 'middle')}</g>`,
    text([middle, bottom + 34], xLabel, 'middle'),
    ...levels.map(
      (level) =>
        `<path d="M${left} ${y(level)}H${right}" stroke="#d8dee4"/>` +
        text([left - 7, y(level) + 4], String(level), 'end'),
    ),
    ...(ticks ?? xs).map((tick) => text([x(tick), bottom + 17], String(tick), 'middle')),
    ...series.flatMap(({ name, values }) => {
      const style = names.indexOf(name);
      const points = values.map((value, at) => [x(xs[at] ?? 0), y(value)]);
      const markers = points.map(
        ([cx, cy]) => `<circle cx="${cx}" cy="${cy}" r="3" fill="${COLORS[style]}"/>`,
      );
      return [line(points.join(' '), style), ...(ticks === undefined ? markers : [])];
    }),
  ];
}

function levelsUpTo(maximum: number): readonly number[] {
  const unit = 10 ** Math.floor(Math.log10(maximum / 5));
  const step = unit * ([1, 2, 5].find((factor) => 5 * factor * unit >= maximum) ?? 10);
  return Array.from({ length: Math.ceil(maximum / step) + 1 }, (_, at) =>
    Number((at * step).toPrecision(3)),
  );
}

function line(points: string, style: number): string {
  const stroke = `stroke="${COLORS[style]}" stroke-width="2" stroke-dasharray="${DASHES[style]}"`;
  return `<polyline points="${points}" fill="none" ${stroke}/>`;
}

function text([x, y]: readonly [number, number], content: string, anchor: string): string {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${content}</text>`;
}
