import { UsageError, type VerbContext, type VerbResult } from '@daos/control/cli';
import type { DfsDirectory } from '@daos/dfs';

import { pathBelow, resolvePlace, type PathUse } from '../../place.js';
import {
  entriesOf,
  entryFor,
  entryJson,
  humanSize,
  modeText,
  namesIn,
  openFolder,
  orMissing,
  shown,
  timeText,
  type Entry,
} from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { withMounts, type Mounts } from '../mounts.js';
import { groupName, userName } from '../names.js';
import { wordsOf } from '../words.js';

/** `daos filesystem ls`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const words = wordsOf(context);
  const listing = new Listing(context, words.length > 1 || context.options.recursive === true);
  await withMounts(context, 'ro', (mounts) => forEachWord(context, words, (word) => listing.show(mounts, word).catch(failPlace(word))));
  return { json: listing.json };
}

class Listing {
  readonly json: unknown[] = [];
  private isFirst = true;

  constructor(
    private readonly context: VerbContext,
    private readonly hasTitles: boolean,
  ) {}

  async show(mounts: Mounts, word: string): Promise<void> {
    const { long, directory } = this.context.options;
    const find = async (use: PathUse): Promise<Entry> => {
      const place = resolvePlace(word, use);
      return entryFor(await mounts.at(place), place, use);
    };
    const named = await find('entry');
    // A symlink to a directory is shown as the directory, unless its details are asked for.
    const isFollowed = named.target !== undefined && long !== true && directory !== true;
    const entry = isFollowed
      ? await find('target').catch((error: unknown) => (error instanceof UsageError ? undefined : orMissing(error)))
      : named;
    if (directory === true || !entry?.stat.isDirectory()) {
      this.json.push({ ...entryJson({ ...named, name: named.name === '.' ? '/' : named.name }), path: word });
      this.context.io.print(this.lines([{ ...named, name: word }]));
      return;
    }
    await using folder = openFolder(entry);
    await this.showFolder(folder, word);
  }

  private async showFolder(folder: DfsDirectory, title: string): Promise<void> {
    const { context } = this;
    context.signal.throwIfAborted();
    const isPlain = !context.json && !['long', 'recursive', 'time', 'size'].some((name) => context.options[name] === true);
    if (isPlain) {
      await this.showNames(folder, title);
      return;
    }
    const entries = this.sorted((await entriesOf(folder)).filter(({ name }) => this.isShown(name)));
    this.title(title);
    this.json.push({ path: title, entries: entries.map(entryJson) });
    context.io.print(this.lines(entries));
    if (context.options.recursive !== true) return;
    for (const entry of entries.filter(({ stat }) => stat.isDirectory())) {
      const child = openFolder(entry);
      try {
        await this.showFolder(child, pathBelow(title, entry.name));
      } finally {
        await child.close();
      }
    }
  }

  /** Names alone need no question per entry. */
  private async showNames(folder: DfsDirectory, title: string): Promise<void> {
    const names = (await namesIn(folder)).filter((name) => this.isShown(name));
    if (this.context.options.reverse === true) names.reverse();
    this.title(title);
    this.context.io.print(names.map((name) => `${shown(name)}\n`).join(''));
  }

  private title(text: string): void {
    if (this.hasTitles) this.context.io.print(`${this.isFirst ? '' : '\n'}${shown(text)}:\n`);
    this.isFirst = false;
  }

  private isShown(name: string): boolean {
    const { all, almostAll } = this.context.options;
    return all === true || almostAll === true || !name.startsWith('.');
  }

  private sorted(entries: Entry[]): Entry[] {
    const { time, size, reverse } = this.context.options;
    if (time === true) entries.sort((a, b) => compare(b.stat.mtimeNs, a.stat.mtimeNs));
    else if (size === true) entries.sort((a, b) => compare(b.stat.size, a.stat.size));
    return reverse === true ? entries.reverse() : entries;
  }

  private lines(entries: readonly Entry[]): string {
    if (this.context.options.long !== true) return entries.map(({ name }) => `${shown(name)}\n`).join('');
    const sizeText = (size: bigint): string => (this.context.options.humanReadable === true ? humanSize(size) : String(size));
    const rows = entries.map(({ name, stat, target }) => ({
      cells: [modeText(stat.mode), String(stat.nlink), userName(stat.uid), groupName(stat.gid), sizeText(stat.size)],
      rest: `${timeText(stat.mtimeNs)} ${shown(name)}${target === undefined ? '' : ` -> ${shown(target)}`}`,
    }));
    const widths = [0, 1, 2, 3, 4].map((column) => Math.max(0, ...rows.map(({ cells }) => cells[column]?.length ?? 0)));
    return rows
      .map(({ cells, rest }) => {
        const padded = cells.map((cell, column) =>
          column === 1 || column === 4 ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0),
        );
        return `${padded.join(' ')} ${rest}\n`;
      })
      .join('');
  }
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
