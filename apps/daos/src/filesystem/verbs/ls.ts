import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { DfsDirectory } from '@daos/dfs';

import { entriesOf, entryJson, humanSize, leafAt, modeText, openFolder, shown, timeText, type Entry } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { groupName, userName } from '../names.js';
import { parsePlace, placeBelow, withMounts, type Mounts } from '../place.js';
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
    const place = parsePlace(word);
    const files = await mounts.at(place);
    const { long, directory } = this.context.options;
    const { entry } = await leafAt(files, place.path);
    // A link to a folder is shown as the folder, unless its details are asked for.
    const isFollowed =
      entry.target !== undefined && long !== true && (await files.stat(place.path).catch(() => undefined))?.isDirectory() === true;
    if (directory === true || !(entry.stat.isDirectory() || isFollowed)) {
      this.json.push({ ...entryJson(entry), path: word });
      this.context.io.print(this.lines([{ ...entry, name: word }]));
      return;
    }
    await this.showFolder(await files.directory(place.path), word);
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
      const child = await openFolder(folder, entry);
      try {
        await this.showFolder(child, placeBelow(title, entry.name));
      } finally {
        await child.close();
      }
    }
  }

  /** Names alone need no question per entry. */
  private async showNames(folder: DfsDirectory, title: string): Promise<void> {
    const names: string[] = [];
    for await (const { name } of folder.readdir()) if (this.isShown(name)) names.push(name);
    names.sort(byBytes);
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
      cells: [modeText(stat.mode), '1', userName(stat.uid), groupName(stat.gid), sizeText(stat.size)],
      rest: `${timeText(stat.mtimeNs)} ${shown(name)}${target === undefined ? '' : ` -> ${shown(target)}`}`,
    }));
    const widths = [0, 1, 2, 3, 4].map((column) => Math.max(0, ...rows.map(({ cells }) => cells[column]?.length ?? 0)));
    return rows
      .map(({ cells, rest }) => {
        const padded = cells.map((cell, column) => (column === 4 ? cell.padStart(widths[column] ?? 0) : cell.padEnd(widths[column] ?? 0)));
        return `${padded.join(' ')} ${rest}\n`;
      })
      .join('');
  }
}

function compare(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function byBytes(a: string, b: string): number {
  return Buffer.from(a).compare(Buffer.from(b));
}
