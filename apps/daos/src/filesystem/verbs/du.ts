import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { DfsDirectory } from '@daos/dfs';

import { entriesOf, humanSize, leafAt, openFolder, shown } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { parsePlace, placeBelow, withMounts } from '../place.js';
import { wordsOf } from '../words.js';

const KIB = 1024n;

/** `daos filesystem du`: sizes of files as they are read; copies that the container keeps are not counted. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const usage = new Usage(context);
  await withMounts(context, 'ro', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = parsePlace(word);
      const files = await mounts.at(place);
      const { entry } = await leafAt(files, place.path).catch(failPlace(word));
      if (!entry.stat.isDirectory()) usage.tell(entry.stat.size, word, 0);
      else await usage.ofFolder(await files.directory(place.path), word, 0).catch(failPlace(word));
    }),
  );
  if (context.options.total === true) usage.tell(usage.total, 'total', 0);
  return { json: usage.json };
}

class Usage {
  readonly json: { path: string; size: bigint }[] = [];
  total = 0n;

  constructor(private readonly context: VerbContext) {}

  /** Bytes of all files below a folder; tells of each folder after what it holds. */
  async ofFolder(folder: DfsDirectory, text: string, depth: number): Promise<bigint> {
    this.context.signal.throwIfAborted();
    let bytes = 0n;
    for (const entry of await entriesOf(folder)) {
      const path = placeBelow(text, entry.name);
      if (!entry.stat.isDirectory()) {
        bytes += entry.stat.size;
        if (this.context.options.all === true) this.tell(entry.stat.size, path, depth + 1, false);
        continue;
      }
      const child = await openFolder(folder, entry);
      try {
        bytes += await this.ofFolder(child, path, depth + 1);
      } finally {
        await child.close();
      }
    }
    this.tell(bytes, text, depth);
    return bytes;
  }

  tell(bytes: bigint, path: string, depth: number, isCounted = depth === 0): void {
    const { summarize, maxDepth, humanReadable, bytes: inBytes } = this.context.options;
    if (isCounted) this.total += bytes;
    if (depth > (summarize === true ? 0 : typeof maxDepth === 'number' ? maxDepth : Number.POSITIVE_INFINITY)) return;
    this.json.push({ path, size: bytes });
    const size = humanReadable === true ? humanSize(bytes) : String(inBytes === true ? bytes : (bytes + KIB - 1n) / KIB);
    this.context.io.print(`${size}\t${shown(path)}\n`);
  }
}
