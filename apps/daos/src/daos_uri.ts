import { isLabelOrUuid } from '@daos/control';
import { UsageError } from '@daos/control/cli';

const SCHEME = 'daos://';

/** Where a `daos://pool[/container[/path]]` points. */
export interface DaosUri {
  readonly pool: string;
  /** Empty when the URI ends with the pool. */
  readonly container: string;
  /** Absolute path inside the container, as byte text; `/` for its root. It may contain `.` and `..`. */
  readonly path: string;
}

/** True when the text is meant as a DAOS URI, well formed or not. */
export function isDaosUri(text: string): boolean {
  return text.startsWith('daos:');
}

/** Parses a DAOS URI. Throws a `UsageError` that says what is wrong with it. */
export function parseDaosUri(text: string): DaosUri {
  const invalid = (reason: string): UsageError => new UsageError(`invalid DAOS path ${JSON.stringify(text)}: ${reason}`);
  if (!text.startsWith(SCHEME)) throw invalid('expected daos://pool/container[/path]');
  const [pool = '', container = '', ...rest] = text.slice(SCHEME.length).split('/');
  if (pool === '' || !isLabelOrUuid(pool)) throw invalid(`${JSON.stringify(pool)} is not a pool label or UUID`);
  if (container !== '' && !isLabelOrUuid(container)) throw invalid(`${JSON.stringify(container)} is not a container label or UUID`);
  return { pool, container, path: `/${rest.filter((part) => part !== '').join('/')}` };
}
