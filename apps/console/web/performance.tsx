import { useEffect, useRef, useState, type ReactNode } from 'react';
import uPlot from 'uplot';

import type { ActivityReport, IoRate, IoSample } from '../src/reports';
import { formatBytes, formatLatency, formatRate, formatTime } from './format';
import { Section } from './widgets';

/** A canvas does not follow the theme, so these colors have enough contrast on both. */
const SERIES = [
  { direction: 'read', label: 'Read', color: '#3b86f0' },
  { direction: 'write', label: 'Write', color: '#d9691f' },
] as const;
const AXIS: uPlot.Axis = { stroke: '#7d8795', font: '11px system-ui, sans-serif', ticks: { show: false } };
const HEIGHT_PX = 132;
const WINDOW_SECONDS_MIN = 60;

interface Quantity {
  readonly title: string;
  readonly field: keyof IoRate;
  readonly format: (value: number) => string;
  /** The top of an idle chart. */
  readonly scaleMin: number;
}

const QUANTITIES: readonly Quantity[] = [
  { title: 'IOPS', field: 'opsPerSecond', format: formatRate, scaleMin: 10 },
  { title: 'Throughput', field: 'bytesPerSecond', format: (value) => `${formatBytes(value)}/s`, scaleMin: 1e5 },
  { title: 'Mean latency', field: 'latencyUs', format: formatLatency, scaleMin: 100 },
];
const NO_SAMPLES: readonly IoSample[] = [];

export function Performance({ activity }: { readonly activity: ActivityReport | undefined }): ReactNode {
  return (
    <Section title="Performance" note="client requests, measured in the engines">
      <div className="tiles">
        {QUANTITIES.map((quantity) => (
          <Chart key={quantity.title} quantity={quantity} samples={activity?.samples ?? NO_SAMPLES} />
        ))}
      </div>
      {activity?.failures.map((failure) => (
        <p key={failure} className="warn toned note">
          No metrics or events from {failure}
        </p>
      ))}
    </Section>
  );
}

function Chart({ quantity, samples }: { readonly quantity: Quantity; readonly samples: readonly IoSample[] }): ReactNode {
  const { title, field, format } = quantity;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [cursor, setCursor] = useState<number>();
  useEffect(() => {
    const element = container.current;
    if (!element) return undefined;
    const created = new uPlot(optionsOf(quantity, element.clientWidth, setCursor), [[], [], []], element);
    plot.current = created;
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT_PX }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [quantity]);
  useEffect(() => {
    const values = SERIES.map(({ direction }) => samples.map(({ rates }) => rates?.[direction][field] ?? null));
    plot.current?.setData([samples.map(({ timeMs }) => timeMs / 1000), ...values]);
  }, [samples, field]);
  const shown = samples.at(cursor ?? -1);
  return (
    <section className="card chart" aria-label={title}>
      <div className="heading">
        <h3>{cursor !== undefined && shown ? formatTime(shown.timeMs) : title}</h3>
        <dl>
          {SERIES.map(({ direction, label, color }) => {
            const value = shown?.rates?.[direction][field];
            return (
              <div key={direction}>
                <dt className="muted" style={{ borderColor: color }}>
                  {label}
                </dt>
                <dd>{value === undefined ? '–' : format(value)}</dd>
              </div>
            );
          })}
        </dl>
      </div>
      <div ref={container} aria-hidden />
    </section>
  );
}

function optionsOf({ format, scaleMin }: Quantity, width: number, onCursor: (index: number | undefined) => void): uPlot.Options {
  return {
    width,
    height: HEIGHT_PX,
    padding: [10, 6, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)] },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const last = times[times.length - 1] ?? Date.now() / 1000;
          return [Math.min(times[0] ?? last, last - WINDOW_SECONDS_MIN), last];
        },
      },
      y: { range: (_plot, _min, max) => [0, Math.max(scaleMin, max * 1.1)] },
    },
    axes: [
      { ...AXIS, size: 22, space: 90, grid: { show: false }, values: (_plot, ticks) => ticks.map((tick) => formatTime(tick * 1000)) },
      { ...AXIS, size: 62, space: 20, grid: { stroke: '#7d879530', width: 1 }, values: (_plot, ticks) => ticks.map(format) },
    ],
    series: [{}, ...SERIES.map(({ color }) => ({ stroke: color, fill: `${color}1c`, width: 1.5, points: { show: false } }))],
  };
}
