import type { JSX } from 'preact';
import { useState } from 'preact/hooks';

import type { VolumeTimeline } from '../../../src/volume/browse/answers.ts';
import { formatCount, formatDate, formatMoment } from '../../ui/format.ts';
import { momentAfterKey, momentBefore, periodStartMs, shareOf } from './periods.ts';

/** A moment of `Infinity` is the present. */
export interface ChartProps {
  readonly timeline: VolumeTimeline;
  readonly momentMs: number;
  readonly onPick: (momentMs: number) => void;
  readonly onZoom: (direction: 'in' | 'out') => void;
}

const TICKS = [0, 0.25, 0.5, 0.75, 1];

/** Bars of a volume's changes, on which the mouse or the keyboard picks a moment. */
export function Chart({ timeline, momentMs, onPick, onZoom }: ChartProps): JSX.Element {
  const { files, sqlite, restores } = timeline;
  const [pointed, setPointed] = useState<number | null>(null);
  const periodAt = ({ currentTarget, clientX }: MouseEvent): number => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect();
    const period = Math.floor(((clientX - left) / width) * files.length);
    return Math.max(0, Math.min(files.length - 1, period));
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const picked = momentAfterKey(timeline, momentMs, event.key);
    if (picked !== null) onPick(picked);
    else if (['+', '-'].includes(event.key)) onZoom(event.key === '+' ? 'in' : 'out');
    else return;
    event.preventDefault();
  };
  const share = Math.max(0, Math.min(1, shareOf(timeline, momentMs)));
  return (
    <div class="timeline">
      <div
        class="lanes"
        role="slider"
        tabIndex={0}
        aria-label="Changes over time"
        aria-valuenow={Math.round(100 * share)}
        aria-valuetext={momentMs === Infinity ? 'Now' : formatMoment(momentMs)}
        onKeyDown={onKeyDown}
        onClick={(event) => onPick(momentBefore(timeline, periodAt(event)))}
        onDblClick={() => onZoom('in')}
        onMouseMove={(event) => setPointed(periodAt(event))}
        onMouseLeave={() => setPointed(null)}
      >
        <Lane name="files" title="Files" counts={files} pointed={pointed} />
        <Lane name="sqlite" title="SQLite commits" counts={sqlite} pointed={pointed} />
        {restores.map(({ time }) => (
          <div
            class="restored"
            title={`Restore at ${formatDate(time)}`}
            style={{ left: percent(shareOf(timeline, Date.parse(time))) }}
          />
        ))}
        {share < 1 && <div class="since" style={{ left: percent(share) }} />}
      </div>
      <div class="ticks">
        {TICKS.map((tick) => (
          <span>{tickText(timeline, tick * files.length)}</span>
        ))}
      </div>
      <p class="muted">{captionOf(timeline, pointed)}</p>
    </div>
  );
}

/** The scale is a square root, so that one change stays visible beside thousands. */
function Lane({
  name,
  title,
  counts,
  pointed,
}: {
  readonly name: string;
  readonly title: string;
  readonly counts: readonly number[];
  readonly pointed: number | null;
}): JSX.Element {
  const highest = Math.max(...counts);
  return (
    <div class={`lane ${name}`}>
      <span>{title}</span>
      {counts.map((count, period) => (
        <div class={period === pointed ? 'pointed' : undefined}>
          {count > 0 && <i style={{ height: percent(Math.sqrt(count / highest)) }} />}
        </div>
      ))}
    </div>
  );
}

function captionOf(timeline: VolumeTimeline, period: number | null): string {
  if (period === null) return 'Click a bar, or use the arrow keys, to go to the moment before it.';
  const files = formatCount(timeline.files[period] ?? 0, 'change');
  const commits = formatCount(timeline.sqlite[period] ?? 0, 'commit');
  return `From ${tickText(timeline, period)}: ${files} of files, ${commits}`;
}

function tickText(timeline: VolumeTimeline, period: number): string {
  const ms = periodStartMs(timeline, period);
  return timeline.stepMs < 100 ? formatMoment(ms) : formatDate(new Date(ms).toISOString());
}

function percent(share: number): string {
  return `${100 * share}%`;
}
