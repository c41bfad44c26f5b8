import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';

import type { SimProgram } from '@daos/simulation';

/** The protocols that faults act on, as esbuild names their files in the bundle. */
const WATCHED =
  /^((dtx|object|rebuild|rdb|rsvc)\/dist\/src|(pool|container)\/dist\/src\/ds|vos\/dist\/src\/(dtx|migrate)|dfs\/dist\/src\/vfs)\//;
const FILE_OR_BRANCH = /^\/\/ (?<file>\S+\.js)$|\} catch (\(\w+\) )?\{\n *(?<handler>.*)|(?<thrown>throw new \w+\(\s*.*)/dgm;
/** A branch is rare if at most this share of the seeds reaches it. */
const RARE_SHARE = 0.05;
const TEXT_LENGTH_MAX = 110;

/** A `throw new` or a `catch` block. */
interface Branch {
  readonly file: string;
  readonly text: string;
  readonly offset: number;
  readonly seeds: number[];
}

/** Which seeds reach the error branches of the production code, by V8's block coverage. */
export class RareBranches {
  private branches: Branch[] | undefined;
  private seedCount = 0;

  private constructor(private readonly session: Session) {}

  /** Call it before the program is compiled. */
  static async start(): Promise<RareBranches> {
    const session = new Session();
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
    return new RareBranches(session);
  }

  /** Attributes what has run since the last call to a seed. */
  async collect({ source, filename }: SimProgram, seed: number): Promise<void> {
    const { result } = await this.session.post('Profiler.takePreciseCoverage');
    const ranges = result.filter(({ url }) => url === filename).flatMap(({ functions }) => functions.flatMap((one) => one.ranges));
    this.seedCount++;
    for (const branch of (this.branches ??= branchesOf(source))) if (isReached(ranges, branch.offset)) branch.seeds.push(seed);
  }

  report(): string {
    const { branches = [], seedCount } = this;
    const reached = branches.filter(({ seeds }) => seeds.length > 0);
    const line = ({ file, text, seeds }: Branch): string => `  ${file}: ${text}${seeds.length > 0 ? ` [seeds ${seeds.join(', ')}]` : ''}`;
    return [
      'error branches that no seed has reached:',
      ...branches.filter(({ seeds }) => seeds.length === 0).map(line),
      'rare error branches:',
      ...reached.filter(({ seeds }) => seeds.length <= Math.ceil(RARE_SHARE * seedCount)).map(line),
      `${reached.length} of ${branches.length} error branches were reached`,
    ].join('\n');
  }
}

function branchesOf(source: string): Branch[] {
  const branches: Branch[] = [];
  let file = '';
  for (const { groups = {}, indices } of source.matchAll(FILE_OR_BRANCH)) {
    file = groups['file'] ?? file;
    const [offset] = indices?.groups?.['thrown'] ?? indices?.groups?.['handler'] ?? [];
    if (offset === undefined || !WATCHED.test(file)) continue;
    const text = (groups['thrown'] ?? `catch: ${groups['handler']}`).replace(/\n */, '').slice(0, TEXT_LENGTH_MAX);
    branches.push({ file: file.replace('/dist/', '/').replace(/js$/, 'ts'), text, offset, seeds: [] });
  }
  return branches;
}

/** Ranges nest, and the innermost one counts. */
function isReached(ranges: readonly Profiler.CoverageRange[], offset: number): boolean {
  let inner: Profiler.CoverageRange | undefined;
  for (const range of ranges) {
    if (offset < range.startOffset || offset >= range.endOffset) continue;
    if (!inner || range.endOffset - range.startOffset < inner.endOffset - inner.startOffset) inner = range;
  }
  return (inner?.count ?? 0) > 0;
}
