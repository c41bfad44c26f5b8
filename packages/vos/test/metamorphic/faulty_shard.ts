import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { BioFile } from '@daos/bio';
import { FaultyIo, MemoryIo } from '@daos/bio/testing';
import { uuidGenerate, type Epoch } from '@daos/common';
import { configureLogging, type Random } from '@daos/gurt';

import { TargetTimestamps, vosPoolCreate } from '../../src/index.js';
import type { PoolHandle } from '../../src/pool.js';
import { IndexKey } from '../../src/layout/index_key.js';
import { pathsOf, poolOpenFiles, type PoolOpenOptions } from '../../src/shard/pool_files.js';
import type { ShardFolder } from '../../src/shard/shard_folder.js';
import { superblockRead, type Superblock } from '../../src/shard/superblock.js';
import { openLmdb } from '../../src/umem/lmdb_store.js';
import type { LmdbUmem } from '../../src/umem/lmdb_umem.js';
import type { UmemEntry } from '../../src/umem/umem.js';
import { MIB, testRoot } from '../fixture.js';
import { FaultyDisk } from '../umem/faulty_disk.js';
import { Machine, PowerCut } from '../umem/machine.js';
import { MemoryStore } from '../umem/memory_store.js';

const SCM_BYTES = 16 * MIB;
const NVME_BYTES = 16 * MIB;
/** Enough for a program's few entities; the usual sizes cost more than all that a program does. */
const TIMESTAMPS = [
  { positive: 16, negative: 1 },
  { positive: 256, negative: 64 },
  { positive: 256, negative: 64 },
  { positive: 512, negative: 64 },
];

// an index that fails on purpose says so each time
configureLogging({ mask: 'ERR,vos=CRIT' });

/** What a new shard consists of: read once, and copied for each program. */
export interface Template {
  readonly superblock: Superblock;
  readonly rows: readonly UmemEntry[];
}

export async function newTemplate(): Promise<Template> {
  const dir = await mkdtemp(join(testRoot(), 'vos-template-'));
  try {
    await vosPoolCreate({ dir, uuid: uuidGenerate(), scmBytes: SCM_BYTES, nvmeBytes: NVME_BYTES });
    const { superblock, index } = pathsOf(dir, undefined);
    const store = openLmdb(index, SCM_BYTES);
    const rows = [...store.getRange({ start: new IndexKey().space(0), end: new IndexKey().space(0xff) })];
    await store.close();
    return { superblock: await superblockRead(superblock), rows };
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}

/**
 * A shard in memory, whose log files and data file lose, tear and refuse as disks do. Its index is trusted to keep the
 * last durable commit, as LMDB is.
 */
export class FaultyShard {
  pool!: PoolHandle;
  isFaulty = false;
  isDataLost = false;
  isIndexDown = false;
  checkpoints = 0;
  /** Highest epoch so far: all that is older counts as read after a restart. */
  newestEpoch: Epoch = 0n;
  private readonly disk: FaultyDisk;
  private readonly memory = new MemoryIo('data');
  private data!: FaultyIo;
  private machine!: Machine;
  private readonly tuning: PoolOpenOptions;
  private readonly index: MemoryStore;

  private constructor(
    private readonly random: Random,
    private readonly superblock: Superblock,
    rows: readonly UmemEntry[],
  ) {
    this.index = new MemoryStore(rows);
    this.disk = new FaultyDisk(random, random.below(6));
    const logBytesMax = 512 * (8 + random.below(120));
    this.tuning = {
      checkpointEntries: 8 + random.below(60),
      checkpointLogBytes: 512 * (4 + random.below(60)),
      sliceEntries: 1 + random.below(12),
      // small: many records are on their way at a time
      batchBytesMax: 400 ** random.below(3),
      logBytesMax,
      checkpoint: { mode: random.below(6) === 0 ? 'disabled' : 'lazy', frequencySeconds: 60, thresholdPercent: 50 },
      // of few places: heads fall out of the caches as they do when there are millions
      headSlots: { objectBits: 1 + random.below(3), dkeyBits: 1 + random.below(4), akeyBits: 1 + random.below(5) },
      segmentEntries: 1,
      levelRowsMin: 1,
    };
  }

  static async create({ superblock, rows }: Template, random: Random): Promise<FaultyShard> {
    const shard = new FaultyShard(random, superblock, rows);
    for (const name of ['log.0', 'log.1']) {
      await shard.disk.create(name);
      // a log that has to grow first is slow: few of them are enough
      if (random.below(20) > 0) shard.disk.overwrite(name, 0, Buffer.alloc(shard.tuning.logBytesMax ?? 0));
    }
    await BioFile.createOn(shard.memory, NVME_BYTES);
    await shard.open();
    return shard;
  }

  /** What was acknowledged is there after this; `interruptions`: power cuts in the middle of it. */
  async open(interruptions = 0): Promise<void> {
    for (let left = interruptions; left > 0; left--) {
      this.prepare().transactionsLeft = this.random.below(3);
      try {
        await this.openOnce();
        await this.crash();
      } catch (error) {
        if (!(error instanceof PowerCut)) throw error;
        this.disk.crash();
      }
    }
    this.prepare();
    await this.openOnce();
  }

  /** The power fails, whatever is under way. */
  async crash(): Promise<void> {
    const { random } = this;
    // the timer of the idle merge would outlive the machine
    void (this.pool.store.umem as LmdbUmem)['checkpointer'].stopCompaction();
    await this.machine.crash();
    await this.data.crash(random.below(3) === 0 ? 'all' : { seed: random.below(2 ** 31) });
  }

  async close(): Promise<void> {
    await this.pool.close();
    this.machine.stop();
  }

  /** Lets a call fail that comes soon. The result says which. */
  arm(): string {
    const { random, disk } = this;
    this.isFaulty = true;
    const code = random.below(2) === 0 ? 'EIO' : 'ENOSPC';
    let after = random.below(4);
    if (random.below(3) === 0) {
      const step = (['read', 'write', 'flush'] as const)[random.below(3)] ?? 'read';
      const when = (): boolean => {
        this.isDataLost ||= step !== 'read';
        return true;
      };
      this.data.inject({ step, when, after, times: 1 + random.below(2), effect: { kind: 'fail', code: step === 'read' ? 'EIO' : code } });
      return `data ${step} fails with ${code} after ${after}`;
    }
    const call = random.below(2) === 0 ? 'write' : 'sync';
    disk.fault = (each) => (each === call && after-- === 0 ? Object.assign(new Error(`${code}: injected, ${call}`), { code }) : undefined);
    return `log ${call} fails with ${code} after ${after}`;
  }

  private prepare(): Machine {
    this.isFaulty = false;
    this.isDataLost = false;
    this.isIndexDown = false;
    this.disk.fault = () => undefined;
    this.data = new FaultyIo(this.memory);
    return (this.machine = new Machine(this.disk, this.random));
  }

  private async openOnce(): Promise<void> {
    const { machine, data, disk, index, superblock } = this;
    const timestamps = new TargetTimestamps(this.newestEpoch, TIMESTAMPS);
    this.pool = await poolOpenFiles({ dir: 'memory', uuid: superblock.uuid, timestamps }, undefined, {
      ...this.tuning,
      folder: this.folder,
      logFiles: {
        create: (path) => disk.create(nameOf(path)),
        open: (path) => disk.open(nameOf(path)),
      },
      openStore: () => machine.guard(index),
      openData: () => BioFile.openOn(data),
      onEvent: ({ type }) => {
        if (machine !== this.machine || !machine.isRunning) return;
        if (type === 'failed') this.isIndexDown = true;
        if (type === 'checkpointDone') this.checkpoints++;
      },
    });
  }

  private get folder(): ShardFolder {
    return {
      superblock: () => Promise.resolve(this.superblock),
      rewrite: () => Promise.reject(new Error('nothing changes the superblock')),
      lock: () => Promise.resolve(() => Promise.resolve()),
    };
  }
}

function nameOf(path: string): string {
  return path.endsWith('log.0') ? 'log.0' : 'log.1';
}
