import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { readFile, readdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { HAS_LOOP_DEVICES, until } from '@daos/gurt/testing';

import { runCommand } from '../../src/commands.js';
import { Drive } from '../../src/local/drive.js';
import { LocalService } from '../../src/local/local_service.js';
import { itWith } from '../../src/mounts.js';
import { releaseBelow } from '../../src/thrash/system/host.js';

/** Stored in the index; within one chunk; across chunks and stripes. */
const SIZES = [1, 3000, 70_000, 300_000, 2_500_000];
const PAUSE_MS = 500;
/** For each disk. A slow host replaces them more often, and so has no more to compare. */
const NAMES_MAX = 40;
const TIMEOUT_MS = 900_000;

interface Store {
  write(name: string, data: Buffer): Promise<void>;
  read(name: string): Promise<Buffer>;
}

/** Writes new files, and replaces earlier ones, until it is stopped. No write may fail. */
class Writer {
  /** The number of each file's last write. */
  readonly files = new Map<string, number>();
  /** Files with an earlier prefix are not written again. */
  prefix = 'first';
  private count = 0;
  private isStopped = false;
  private readonly running: Promise<void>;

  constructor(private readonly store: Store) {
    this.running = this.run();
    this.running.catch(() => (this.isStopped = true));
  }

  /** Resolves after a further write of each size. */
  async advance(): Promise<void> {
    const wanted = this.count + SIZES.length;
    await until(() => this.count > wanted || this.isStopped, PAUSE_MS);
    if (this.isStopped) await this.running;
  }

  stop(): Promise<void> {
    this.isStopped = true;
    return this.running;
  }

  async wrongFiles(): Promise<string[]> {
    const wrong: string[] = [];
    for (const [name, write] of this.files) {
      const data = await this.store.read(name);
      if (data.equals(bytesOf(write))) continue;
      const writes = Array.from({ length: this.count }, (_, each) => each).filter((each) => bytesOf(each).equals(data));
      wrong.push(
        `${name} of write ${write} has ${data.length} bytes, of the writes [${writes.join()}]: ${JSON.stringify(data.toString('latin1', 0, 300))}`,
      );
    }
    return wrong;
  }

  private async run(): Promise<void> {
    for (; !this.isStopped; this.count++) {
      const name = `${this.prefix}.${(this.count % 4 === 3 ? this.count - 2 : this.count) % NAMES_MAX}`;
      await this.store.write(name, bytesOf(this.count));
      this.files.set(name, this.count);
      await sleep(PAUSE_MS);
    }
  }
}

function bytesOf(write: number): Buffer {
  return createHash('shake128', { outputLength: SIZES[write % SIZES.length]! })
    .update(String(write))
    .digest();
}

let dir: string;
let service: LocalService;

async function succeed(app: string, program: string, line: string): Promise<string> {
  const env = { DAOS_LOCAL_DIR: service.dir, DAOS_AGENT_DRPC_DIR: join(service.dir, 'run') };
  const { code, stdout, stderr } = await runCommand(app, program, line.split(' '), { env, timeoutMs: TIMEOUT_MS });
  if (code !== 0) throw new Error(`${program} ${line} exited with ${code}:\n${stdout}${stderr}`);
  return stdout;
}

const itWithDrives = HAS_LOOP_DEVICES ? itWith('mkfs.ext4') : it.skip;

describe.each([
  ['replicas', 3, [], /RP_2G/],
  ['parity', 4, ['--erasure-code'], /EC_2P1G/],
])('with %s on %i disks', (_, count, options, fileClass) => {
  const slots = Array.from({ length: count }, (_none, slot) => slot);
  const pathOf = (slot: number): string => join(dir, `disk${slot}`);
  const start = (order: readonly number[], ...more: string[]): Promise<void> =>
    service.start([...order.map((slot) => `--disk=${pathOf(slot)}`), '--s3=0', `--mount=${join(dir, 'mount')}`, ...more]);
  let drives: Drive[];
  /** Of S3, and of the mount. */
  let writers: Writer[] = [];
  const advance = (): Promise<unknown> => Promise.all(writers.map((writer) => writer.advance()));

  beforeAll(() => {
    dir = mkdtempSync(join(tmpdir(), 'daos-lost-disks-'));
    service = new LocalService(join(dir, 'system'));
  });
  afterAll(async () => {
    await service.kill();
    await Promise.allSettled(writers.map((writer) => writer.stop()));
    releaseBelow(dir);
    rmSync(dir, { recursive: true });
  });

  itWithDrives(
    'objects and files get that redundancy',
    async () => {
      drives = slots.map((slot) => new Drive(`${pathOf(slot)}.first`).mount(pathOf(slot)));
      mkdirSync(join(dir, 'mount'));
      await start(slots, ...options, '--size=2GB');
      const { key } = service;
      expect(await service.s3().outcome('PUT /bucket')).toBe('200');
      writers = [
        new Writer({
          write: async (name, body) => expect(await service.s3(key).outcome(`PUT /bucket/${name}`, { body })).toBe('200'),
          read: async (name) => (await service.s3(key).send(`GET /bucket/${name}`)).body,
        }),
        new Writer({
          write: (name, data) => writeFile(join(dir, 'mount', name), data),
          read: (name) => readFile(join(dir, 'mount', name)),
        }),
      ];
      await advance();
      for (const label of ['bucket', 'home'])
        expect(await succeed('daos', 'daos', `filesystem get-attr daos://tank/${label}/first.4`)).toMatch(fileClass);
    },
    TIMEOUT_MS,
  );

  for (const slot of slots) {
    itWithDrives(
      `disk ${slot} is lost and replaced, and no write fails`,
      async () => {
        const [path, drive] = [pathOf(slot), drives[slot]!];
        for (const writer of writers) writer.prefix = `disk${slot}`;
        await advance();
        drive.device.unplug();
        await advance();
        await until(async () => (await service.status()).next?.includes(`disk replace ${path}`) === true, 3000);
        drive.unmount();
        new Drive(`${path}.second`).mount(path);
        await succeed('local', 'daos_local', `disk replace ${path}`);
        expect(await service.status()).toMatchObject({
          code: 0,
          failures_tolerated: 1,
          next: null,
          disks: slots.map(() => ({ state: 'ok' })),
        });
      },
      TIMEOUT_MS,
    );
  }

  itWithDrives(
    'the new disks alone have every byte',
    async () => {
      await Promise.all(writers.map((writer) => writer.stop()));
      // No cache outlives this.
      await service.stop();
      service = new LocalService(join(dir, 'elsewhere'));
      await start(slots.toReversed());
      expect(await Promise.all(writers.map((writer) => writer.wrongFiles()))).toEqual([[], []]);
      expect((await readdir(join(dir, 'mount'))).sort()).toEqual([...writers[1]!.files.keys()].sort());
      for (const label of ['home', 'bucket', 's3_keys']) await succeed('daos', 'daos', `container check tank ${label}`);
    },
    TIMEOUT_MS,
  );
});
