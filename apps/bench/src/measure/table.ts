import Table from 'cli-table3';

/** A table for the terminal. All columns but `textColumns` hold numbers, and are aligned to the right. */
export function terminalTable(head: readonly string[], textColumns: readonly number[] = [0]): Table.Table {
  return new Table({
    head: [...head],
    colAligns: head.map((_, column) => (textColumns.includes(column) ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
}

export function markdownTable(head: readonly string[], rows: readonly (readonly string[])[], textColumns: readonly number[] = [0]): string {
  const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const rule = head.map((_, column) => (textColumns.includes(column) ? '---' : '--:'));
  return [line(head), `|${rule.join('|')}|`, ...rows.map(line)].join('\n');
}

export function thousands(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

/** Three significant digits and at most two decimals, but never 0 for a small cost; empty for what was not measured. */
export function formatFigure(value: number | null | undefined): string {
  if (typeof value !== 'number' || Number.isNaN(value)) return '';
  if (value > 0 && value < 0.01) return value.toLocaleString('en-US', { maximumSignificantDigits: 1 });
  return Number(value.toPrecision(3)).toLocaleString('en-US', { maximumFractionDigits: 2 });
}
