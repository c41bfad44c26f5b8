// What the reader of an open file may get after another client has changed it. The manual's table is made from this.

/** `old`: the content before the change; `new`: that after it; `error`: `ESTALE`, or a response that breaks off. */
export type Outcome = 'old' | 'new' | 'error';

export interface Scenario {
  readonly change: 'append' | 'truncate' | 'overwrite' | 'rename' | 'replace' | 'remove';
  /** Completes "Another client ...". */
  readonly text: string;
  /** Through a library or a mount. */
  readonly file: readonly Outcome[];
  /** Of a `GetObject` that has begun. */
  readonly download: readonly Outcome[];
}

export const SCENARIOS: readonly Scenario[] = [
  { change: 'append', text: 'appends to it', file: ['new'], download: ['old', 'error'] },
  { change: 'truncate', text: 'truncates it', file: ['new'], download: ['old', 'error'] },
  { change: 'overwrite', text: 'overwrites a part', file: ['new'], download: ['old', 'error'] },
  { change: 'rename', text: 'renames it', file: ['old'], download: ['old'] },
  { change: 'replace', text: 'replaces it, by a rename or `PutObject`', file: ['old', 'error'], download: ['old', 'error'] },
  { change: 'remove', text: 'removes it', file: ['old', 'error'], download: ['old', 'error'] },
];

export function manualTable(): string {
  const cell = (outcomes: readonly Outcome[], error: string): string =>
    outcomes.map((outcome) => (outcome === 'error' ? error : `The ${outcome} content`)).join(', or ');
  const rows = SCENARIOS.map(
    ({ text, file, download }) => `| ${text} | ${cell(file, '`ESTALE`')} | ${cell(download, 'the response breaks off')} |`,
  );
  return ['| Another client | TypeScript, C, Python, Go, a mount | S3 `GetObject` |', '|---|---|---|', ...rows].join('\n');
}
