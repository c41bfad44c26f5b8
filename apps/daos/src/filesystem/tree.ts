import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { DfsDirectory } from '@daos/dfs';

import { resolvePlace } from '../place.js';
import { counted } from './counted.js';
import { entriesOf, entryFor, entryJson, humanSize, openFolder, shown, type Entry } from './entries.js';
import { failPlace, forEachWord } from './failure.js';
import { withMounts } from './mounts.js';
import { wordsOf } from './words.js';

interface TreeJson extends Record<string, unknown> {
  contents?: TreeJson[];
}

/** `daos filesystem tree`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const json: TreeJson[] = [];
  const drawing = new Drawing(context);
  await withMounts(context, 'ro', (mounts) =>
    forEachWord(context, words, async (word) => {
      const place = resolvePlace(word, 'target');
      const files = await mounts.at(place);
      await using folder = await entryFor(files, place, 'target').then(openFolder).catch(failPlace(word));
      context.io.print(`${shown(word)}\n`);
      json.push({ name: word, type: 'folder', contents: await drawing.below(folder, '', 1).catch(failPlace(word)) });
    }),
  );
  context.io.print(`\n${counted(drawing.folders, 'directory', 'directories')}, ${counted(drawing.files, 'file', 'files')}\n`);
  return { json };
}

class Drawing {
  folders = 0;
  files = 0;

  constructor(private readonly context: VerbContext) {}

  async below(folder: DfsDirectory, margin: string, depth: number): Promise<TreeJson[]> {
    const { all, level, directoriesOnly } = this.context.options;
    this.context.signal.throwIfAborted();
    const entries = (await entriesOf(folder)).filter(
      ({ name, stat }) => (all === true || !name.startsWith('.')) && (directoriesOnly !== true || stat.isDirectory()),
    );
    const json: TreeJson[] = [];
    for (const [i, entry] of entries.entries()) {
      const isLast = i === entries.length - 1;
      this.context.io.print(`${margin}${isLast ? '└── ' : '├── '}${this.label(entry)}\n`);
      const shownEntry: TreeJson = entryJson(entry);
      json.push(shownEntry);
      if (!entry.stat.isDirectory()) {
        this.files++;
        continue;
      }
      this.folders++;
      if (typeof level === 'number' && depth >= level) continue;
      const child = openFolder(entry);
      try {
        shownEntry.contents = await this.below(child, `${margin}${isLast ? '    ' : '│   '}`, depth + 1);
      } finally {
        await child.close();
      }
    }
    return json;
  }

  private label({ name, stat, target }: Entry): string {
    const size = this.context.options.humanReadable === true && stat.isFile() ? `[${humanSize(stat.size).padStart(4)}]  ` : '';
    return `${size}${shown(name)}${target === undefined ? '' : ` -> ${shown(target)}`}`;
  }
}
