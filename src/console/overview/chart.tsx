// A line chart over time, drawn by uPlot.

import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { HISTORY_MS, type HistorySample } from "../../doors/admin-http/console/history.ts";
import { formatTime } from "../format.ts";
import { Card } from "../parts.tsx";

export interface ChartKind {
  readonly title: string;
  readonly format: (value: number) => string;
  /** The top of the axis while there are no values above 0. */
  readonly emptyMax: number;
  /** The distances between the ticks of the axis, if they are not decimal. */
  readonly increments?: number[];
  /** Returns false if the node does not measure these values. */
  readonly isAvailable?: (sample: HistorySample) => boolean;
  /** Reads the value of each line from a sample. Null leaves a gap. */
  readonly lines: Readonly<Record<string, (sample: HistorySample) => number | null>>;
}

const HEIGHT = 150;
/** A time label is centred on its tick, which can be at the right end of the axis. */
const HALF_TIME_LABEL_PX = 28;
const LINE_COLOURS = ["--accent", "--second"];
/** The time axis starts with this span, and grows with the samples. */
const MIN_SPAN_MS = 60_000;

export function Chart({ kind, samples }: { kind: ChartKind; samples: readonly HistorySample[] }) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  useEffect(() => {
    const element = box.current!;
    const chart = new uPlot(optionsOf(kind, element), undefined, element);
    plot.current = chart;
    const sizes = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    sizes.observe(element);
    return () => {
      sizes.disconnect();
      chart.destroy();
    };
  }, [kind]);
  useEffect(() => {
    const values = Object.values(kind.lines).map((read) => samples.map(read));
    plot.current!.setData([samples.map(({ at }) => at), ...values]);
  }, [kind, samples]);
  return (
    <Card title={kind.title}>
      <div ref={box} class="chart" />
    </Card>
  );
}

function optionsOf(kind: ChartKind, element: HTMLElement): uPlot.Options {
  // Colours are read at each drawing, so that the chart follows a change of the theme.
  const colour = (name: string) => () => getComputedStyle(element).getPropertyValue(name);
  const axis = { stroke: colour("--muted"), font: "11px system-ui", ticks: { show: false } };
  /** Makes the legend show the newest sample while the pointer is outside the chart. */
  const legend =
    (format: (value: number) => string): uPlot.Series.Value =>
    (chart, value, line, index) => {
      const shown = index === null ? chart.data[line]?.at(-1) : value;
      return typeof shown === "number" ? format(shown) : "–";
    };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, HALF_TIME_LABEL_PX, 0, 0],
    legend: { markers: { stroke: (_, line) => `var(${LINE_COLOURS[line - 1]})` } },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const end = times?.at(-1) ?? Date.now();
          const span = Math.min(HISTORY_MS, Math.max(MIN_SPAN_MS, end - (times?.[0] ?? end)));
          return [end - span, end];
        },
      },
      y: { range: (_, __, max) => [0, max > 0 ? max * 1.1 : kind.emptyMax] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 70,
        grid: { show: false },
        values: (_, ticks, __, ___, step) =>
          ticks.map((at) => formatTime(at).slice(0, step < 60_000 ? 8 : 5)),
      },
      {
        ...axis,
        size: 58,
        space: 26,
        grid: { stroke: colour("--line"), width: 1 },
        values: (_, ticks) => ticks.map((tick) => (tick === 0 ? "0" : kind.format(tick))),
        ...(kind.increments && { incrs: kind.increments }),
      },
    ],
    series: [
      { label: "At", value: legend(formatTime) },
      ...Object.keys(kind.lines).map((label, i) => ({
        label,
        stroke: colour(LINE_COLOURS[i]!),
        width: 2,
        value: legend(kind.format),
        points: { show: true, size: 3, fill: colour(LINE_COLOURS[i]!) },
      })),
    ],
  };
}
