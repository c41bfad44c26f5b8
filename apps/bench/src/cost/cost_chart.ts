import { formatFigure } from '../measure/table.js';
import { PEER_TITLES, settingsOf, type CostRecord, type PeerName } from './cost_record.js';
import { comparisonsOf, type Comparison } from './cost_table.js';

/** Lengths in pixels. */
const MARGIN = 20;
const HEADER_HEIGHT = 68;
const LEGEND_ENTRY_WIDTH = 84;
const PANEL = { width: 420, titleHeight: 20, gap: 14 };
const BAR = { height: 11, pitch: 13, classGap: 6, left: 56, widthMax: 290 };
const PANEL_COLUMNS = 2;

/** The chart has its own background, because the theme of the page can differ from the one that the browser reports to an image. */
const STYLE = `
svg { font: 12px system-ui, sans-serif }
text { fill: #1f2328 } .page { fill: #ffffff } .note, .value { fill: #59636e }
.title { font-size: 15px; font-weight: 600 } .panel { font-size: 13px; font-weight: 600 } .value { font-size: 11px }
.daos { fill: #0969da } .rados { fill: #e08a1e } .disk { fill: #8c959f }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc } .page { fill: #0d1117 } .note, .value { fill: #9198a1 }
  .daos { fill: #4493f8 } .rados { fill: #f0a742 } .disk { fill: #6e7681 }
}`;

interface Drawing {
  readonly elements: readonly string[];
  readonly height: number;
}

/** An SVG bar chart of the rates: one panel per workload, each with its own linear scale from zero. */
export function costChart(records: readonly CostRecord[]): string {
  const comparisons = comparisonsOf(records);
  const workloads = [...new Set(comparisons.map(({ workload }) => workload))];
  const panels = workloads.map(({ name, title }) =>
    panelOf(
      title,
      comparisons.filter(({ workload }) => workload.name === name),
    ),
  );
  const elements = headerOf(records);
  let top = HEADER_HEIGHT;
  for (let first = 0; first < panels.length; first += PANEL_COLUMNS) {
    const row = panels.slice(first, first + PANEL_COLUMNS);
    for (const [column, panel] of row.entries()) {
      elements.push(`<g transform="translate(${MARGIN + column * PANEL.width} ${top})">`, ...panel.elements, '</g>');
    }
    top += Math.max(...row.map(({ height }) => height)) + PANEL.gap;
  }
  const width = 2 * MARGIN + PANEL_COLUMNS * PANEL.width;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${top}" viewBox="0 0 ${width} ${top}" role="img">`,
    '<title>Operations per second, by workload and redundancy</title>',
    `<style>${STYLE}\n</style>`,
    `<rect class="page" width="${width}" height="${top}" rx="6"/>`,
    ...elements,
    '</svg>\n',
  ].join('\n');
}

function headerOf(records: readonly CostRecord[]): string[] {
  const peers = peersIn((peer) => records.some((record) => record.peer === peer));
  const legend = peers.flatMap((peer, i) => {
    const x = MARGIN + PANEL_COLUMNS * PANEL.width - (peers.length - i) * LEGEND_ENTRY_WIDTH;
    return [
      `<rect class="${peer}" x="${x}" y="18" width="${BAR.height}" height="${BAR.height}"/>`,
      text('', x + 16, 28, PEER_TITLES[peer]),
    ];
  });
  const settings = [...new Set(records.map(settingsOf))].join('; ');
  return [
    text('title', MARGIN, 29, 'Operations per second'),
    text('note', MARGIN, 48, `${settings}. Each panel has its own scale.`),
    ...legend,
  ];
}

function panelOf(title: string, comparisons: readonly Comparison[]): Drawing {
  const rateMax = Math.max(...comparisons.flatMap(({ peers }) => Object.values(peers).map((record) => record.ops_per_s)));
  const elements = [text('panel', 0, 12, title)];
  let y = PANEL.titleHeight;
  for (const { className, peers } of comparisons) {
    const records = peersIn((peer) => peer in peers).flatMap((peer) => peers[peer] ?? []);
    elements.push(text('', 0, y + (records.length * BAR.pitch) / 2 + 3, className));
    for (const { peer, ops_per_s: rate } of records) {
      const width = Math.round((10 * BAR.widthMax * rate) / rateMax) / 10;
      elements.push(
        `<rect class="bar ${peer}" x="${BAR.left}" y="${y}" width="${width}" height="${BAR.height}"/>`,
        text('value', Math.round(BAR.left + width + 5), y + BAR.height - 1.5, formatFigure(rate)),
      );
      y += BAR.pitch;
    }
    y += BAR.classGap;
  }
  return { elements, height: y };
}

function peersIn(isPresent: (peer: PeerName) => boolean): PeerName[] {
  return (Object.keys(PEER_TITLES) as PeerName[]).filter(isPresent);
}

function text(className: string, x: number, y: number, content: string): string {
  return `<text${className && ` class="${className}"`} x="${x}" y="${y}">${content}</text>`;
}
