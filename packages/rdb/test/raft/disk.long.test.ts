import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { runSeeds, seedsTimeoutMs, type Scenario, type SimProcess } from '@daos/simulation';

import { checkpointOfNew, type RaftCheckpoint } from '../../src/raft/disk/checkpoint.js';
import { logFilesOf } from '../../src/raft/disk/files.js';
import { RaftDisk } from '../../src/raft/disk/raft_disk.js';
import type { RaftBase, RaftEntry, RaftHardState, RaftWrite } from '../../src/raft/types.js';
import { simLogFolder } from '../sim/sim_log_folder.js';

const entry = (index: number, term: number, text: string): RaftEntry => ({ index, term, kind: 'data', data: Buffer.from(text) });
const NOTHING: RaftWrite = { hardState: undefined, truncateFrom: undefined, entries: [], base: undefined };

/** What a log should hold. */
interface Model {
  readonly hardState: RaftHardState;
  readonly base: RaftBase;
  readonly entries: readonly RaftEntry[];
}

function after(model: Model, { hardState, truncateFrom = Infinity, entries, base }: RaftWrite): Model {
  return {
    hardState: hardState ?? model.hardState,
    base: base ?? model.base,
    entries: [...model.entries.filter(({ index }) => index < truncateFrom), ...entries],
  };
}

/** Writes what a replica could write, crashes, and looks whether all is there that was acknowledged. */
class Writer {
  crashes = 0;
  private stored = checkpointOfNew(['a'], { next: () => 0.5, below: () => 7, bytes: () => Buffer.alloc(0) });
  private acknowledged: Model = { hardState: { term: 0, vote: undefined }, base: this.stored.base, entries: [] };
  private written: Model | undefined;

  async run(process: SimProcess<unknown>): Promise<void> {
    const disk = await RaftDisk.open({ folder: simLogFolder(process.disk), prefix: 'log.', segmentBytes: 2048 }, this.stored);
    this.check(disk);
    for (;;) {
      if (process.random.below(30) === 0) await this.reset(disk);
      const write = this.next(process);
      this.written = after(this.acknowledged, write);
      await disk.write(write);
      if (disk.wantsCheckpoint) await this.store(disk, disk.checkpoint());
      this.acknowledged = this.written;
      this.written = undefined;
    }
  }

  private next({ random }: SimProcess<unknown>): RaftWrite {
    const { base, entries, hardState } = this.acknowledged;
    const last = entries.at(-1)?.index ?? base.index;
    const term = hardState.term + random.below(2);
    const from = Math.max(base.index, last - random.below(3)) + 1;
    const added = Array.from({ length: random.below(4) }, (_, i) => entry(from + i, term, 'x'.repeat(random.below(900))));
    const cut = base.index + random.below(3);
    return {
      hardState: term > hardState.term ? { term, vote: random.below(2) === 0 ? 'a' : undefined } : undefined,
      truncateFrom: from <= last ? from : undefined,
      entries: added,
      base: cut > base.index && cut < from ? { index: cut, term, members: ['a'] } : undefined,
    };
  }

  private async reset(disk: RaftDisk): Promise<void> {
    const { base, entries, hardState } = this.acknowledged;
    const next = { index: (entries.at(-1)?.index ?? base.index) + 5, term: hardState.term, members: ['a', 'b'] };
    await this.store(disk, await disk.reset(next), { hardState, base: next, entries: [] });
  }

  private async store(disk: RaftDisk, checkpoint: RaftCheckpoint, model?: Model): Promise<void> {
    this.stored = checkpoint;
    this.acknowledged = model ?? this.acknowledged;
    await disk.checkpointed(checkpoint);
  }

  private check(disk: RaftDisk): void {
    const found = disk.load(0);
    const fits = [this.acknowledged, this.written].find(
      (model) => model && textOf(found, model.base.index) === textOf(model, model.base.index),
    );
    if (!fits)
      throw new Error(
        `found ${textOf(found, this.acknowledged.base.index)}, not ${textOf(this.acknowledged, this.acknowledged.base.index)}`,
      );
    // The base may go back to that of the checkpoint: more entries are there then.
    this.acknowledged = { ...found, base: fits.base, entries: fits.entries };
    this.written = undefined;
  }
}

function textOf({ hardState, entries }: Omit<Model, 'base'>, base: number): string {
  const texts = entries.filter(({ index }) => index > base).map(({ index, term, data }) => `${index}/${term}/${data.length}`);
  return `${hardState.term} ${hardState.vote} ${texts.join(' ')}`;
}

describe('log of a replica on disk', () => {
  const crashing: Scenario<unknown> = {
    name: 'raft log',
    async run(simulation) {
      const writer = new Writer();
      const process = simulation.process('a', (self) => self.task(() => writer.run(self)));
      for (let crash = 0; crash < 12; crash++) {
        await simulation.runAsync(simulation.nowMs + simulation.random.next() * 30);
        process.crash();
        process.restart();
      }
    },
  };

  it(
    'holds all that was acknowledged, wherever power fails',
    async () => {
      await runSeeds({ scenario: crashing, seeds: 60 });
    },
    seedsTimeoutMs(),
  );

  describe('whose files were changed', () => {
    let dir: string;
    let checkpoint: RaftCheckpoint;
    const options = (): ReturnType<typeof logFilesOf> => ({ ...logFilesOf(join(dir, 'db')), segmentBytes: 2048 });
    const file = (number: number): string => join(dir, `db-log.${number}`);
    const flip = (path: string, at: number): void => {
      const bytes = readFileSync(path);
      bytes[at]! ^= 1;
      writeFileSync(path, bytes);
    };
    const indexes = async (): Promise<number[]> => {
      const disk = await RaftDisk.open(options(), checkpoint);
      await disk.close();
      return disk.load(0).entries.map(({ index }) => index);
    };

    beforeEach(async () => {
      dir = mkdtempSync(join(tmpdir(), 'raft-disk-'));
      checkpoint = checkpointOfNew(['a']);
      const disk = new RaftDisk(options(), checkpoint);
      for (let index = 1; index <= 6; index++) {
        await disk.write({ ...NOTHING, entries: [entry(index, 1, `text ${index}`)] });
        if (!disk.wantsCheckpoint) continue;
        checkpoint = disk.checkpoint();
        await disk.checkpointed(checkpoint);
      }
      await disk.close();
    });
    afterEach(() => rmSync(dir, { recursive: true, force: true }));

    it('ends before a last record that a crash tore', async () => {
      expect(readdirSync(dir).sort()).toEqual(['db-log.0', 'db-log.1', 'db-log.2']);
      expect(await indexes()).toEqual([1, 2, 3, 4, 5, 6]);
      flip(file(2), 512 + 30);
      expect(await indexes()).toEqual([1, 2, 3, 4, 5]);
    });

    it.each([
      ['a record before others', () => flip(file(1), 512 + 30)],
      ['the last record of a file before others', () => flip(file(1), 3 * 512 + 30)],
      ['a record that a checkpoint knows', () => flip(file(2), 30)],
      ['a file', () => rmSync(file(1))],
      ['the last file', () => rmSync(file(2))],
    ])('is refused with DER_IO when %s is lost', async (_what, damage) => {
      damage();
      await expect(indexes()).rejects.toMatchObject({ der: 'IO' });
    });

    it('is refused when it is of another replica', async () => {
      checkpoint = { ...checkpoint, salt: (checkpoint.salt ^ 1) >>> 0 };
      await expect(indexes()).rejects.toMatchObject({ der: 'IO' });
    });

    it('gives up files that its checkpoint does not need, and keeps one to use again', async () => {
      const disk = await RaftDisk.open(options(), checkpoint);
      for (let index = 7; index <= 40; index++) {
        await disk.write({ ...NOTHING, entries: [entry(index, 1, '')], base: { index: index - 2, term: 1, members: ['a'] } });
        if (disk.wantsCheckpoint) await disk.checkpointed((checkpoint = disk.checkpoint()));
      }
      await disk.close();
      expect(readdirSync(dir).length).toBeLessThanOrEqual(3);
      expect((await indexes()).at(-1)).toBe(40);
    });
  });
});
