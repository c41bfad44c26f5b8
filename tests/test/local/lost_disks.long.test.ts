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
const TIMEOUT_MS = 1_800_000;

interface Store {
  write(name: string, data: Buffer): Promise<void>;
  read(name: string): Promise<Buffer>;
}

/** Writes new files, and replaces earlier ones, until it is stopped. No write may fail. */
class Writer {
  /** The number of each file's last write. */
  readonly files = new Map<string, number>();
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
    for (const [name, write] of this.files) if (!(await this.store.read(name)).equals(bytesOf(write))) wrong.push(name);
    return wrong;
  }

  private async run(): Promise<void> {
    for (; !this.isStopped; this.count++) {
      const name = `file${this.count % 4 === 3 ? this.count >> 1 : this.count}`;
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

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'daos-lost-disks-'));
  service = new LocalService(join(dir, 'system'));
});
afterEach(async () => {
  await service.kill();
  releaseBelow(dir);
  rmSync(dir, { recursive: true });
});

async function succeed(app: string, program: string, line: string): Promise<void> {
  const env = { DAOS_LOCAL_DIR: service.dir, DAOS_AGENT_DRPC_DIR: join(service.dir, 'run') };
  const { code, stdout, stderr } = await runCommand(app, program, line.split(' '), { env, timeoutMs: TIMEOUT_MS });
  if (code !== 0) throw new Error(`${program} ${line} exited with ${code}:\n${stdout}${stderr}`);
}

const itWithDrives = HAS_LOOP_DEVICES ? itWith('mkfs.ext4') : it.skip;

describe.each([
  ['replicas', 3, []],
  ['parity', 4, ['--erasure-code']],
])('with %s on %i disks', (_, count, options) => {
  itWithDrives(
    'each is lost and replaced during writes, and every byte stays',
    async () => {
      const paths = Array.from({ length: count }, (_none, i) => join(dir, `disk${i}`));
      const drives = paths.map((path) => new Drive(`${path}.first`).mount(path));
      const mount = join(dir, 'mount');
      const clients = ['--s3=0', `--mount=${mount}`];
      mkdirSync(mount);
      await service.start([...paths.map((path) => `--disk=${path}`), ...options, '--size=2GB', ...clients]);
      const { key } = service;
      expect(await service.s3().outcome('PUT /bucket')).toBe('200');
      const ofS3 = new Writer({
        write: async (name, body) => expect(await service.s3(key).outcome(`PUT /bucket/${name}`, { body })).toBe('200'),
        read: async (name) => (await service.s3(key).send(`GET /bucket/${name}`)).body,
      });
      const ofMount = new Writer({
        write: (name, data) => writeFile(join(mount, name), data),
        read: (name) => readFile(join(mount, name)),
      });
      const advance = (): Promise<unknown> => Promise.all([ofS3.advance(), ofMount.advance()]);

      for (const [i, drive] of drives.entries()) {
        const path = paths[i]!;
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
          disks: paths.map(() => ({ state: 'ok' })),
        });
      }
      await Promise.all([ofS3.stop(), ofMount.stop()]);

      // No cache outlives this, and the new disks alone have to suffice.
      await service.stop();
      service = new LocalService(join(dir, 'elsewhere'));
      await service.start([...paths.map((path) => `--disk=${path}`).reverse(), ...clients]);
      expect([await ofS3.wrongFiles(), await ofMount.wrongFiles()]).toEqual([[], []]);
      expect((await readdir(mount)).sort()).toEqual([...ofMount.files.keys()].sort());
      for (const label of ['home', 'bucket', 's3_keys']) await succeed('daos', 'daos', `container check tank ${label}`);
    },
    TIMEOUT_MS,
  );
});
