import { execFileSync, spawnSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { uuidGenerate } from '@daos/common';
import { runCli } from '@daos/control/cli';
import { HAS_LOOP_DEVICES, LoopDevice } from '@daos/gurt/testing';

import { loadServerConfig } from '../src/config/server_config.js';
import { EngineStorage } from '../src/harness/storage.js';
import { newSuperblock, writeSuperblock } from '../src/harness/superblock.js';
import { checkDispensable } from '../src/host/scm_setup.js';
import { carryOut } from '../src/privileged/operations.js';
import type { PrivilegedRequest } from '../src/privileged/requests.js';
import { mountAt } from '../src/privileged/volumes.js';
import { PROGRAM } from '../src/program.js';

const USER = 54_321;

(HAS_LOOP_DEVICES ? describe : describe.skip)('storage on block devices', () => {
  let dir: string;
  let loops: Map<string, LoopDevice>;
  const at = (name: string) => join(dir, name);
  const ram = (engine = 0) => ({ class: 'ram', scm_mount: at(`mount${engine}`) });
  const tier = (names: string[], ...roles: string[]) => ({ class: 'kdev', bdev_list: names.map(plug), bdev_roles: roles });
  const onSsd = (meta: string[], data: string, engine = 0) => [ram(engine), tier(meta, 'wal', 'meta'), tier([data], 'data')];

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'daos-volumes-'));
    loops = new Map();
  });
  afterEach(() => {
    unmount();
    for (const loop of loops.values()) loop.detach();
    rmSync(dir, { recursive: true });
  });

  /** Each device has a node of its own, because the owner of /dev/loopN would outlast the test. */
  function plug(name: string): string {
    if (existsSync(at(name))) return at(name);
    const loop = new LoopDevice(at(`${name}.image`), 2 ** 28);
    loops.set(name, loop);
    execFileSync('cp', ['-a', loop.path, at(name)]);
    return at(name);
  }

  function unmount(): void {
    for (const mount of ['mount0', 'mount1'].map(at)) if (mountAt(mount)) execFileSync('umount', [mount]);
  }

  function load(storages: object[][], top: object = { control_metadata: { path: at('mount0') } }) {
    const engines = storages.map((storage, index) => ({ targets: 1, fabric_iface_port: 20_000 + 100 * index, storage }));
    const usual = { mgmt_svc_replicas: ['127.0.0.1'], provider: 'ofi+tcp', fabric_iface: 'lo', socket_dir: at('run') };
    writeFileSync(at('server.yml'), JSON.stringify({ ...usual, ...top, transport_config: { allow_insecure: true }, engines }));
    return loadServerConfig(at('server.yml')).engines;
  }
  const storagesOf = (...args: Parameters<typeof load>) => load(...args).map((engine) => new EngineStorage(engine));
  const asHelper = (storage: object[], request: PrivilegedRequest) => carryOut(request, { storage: load([storage]), owner: USER });

  /** Leaves storage as an engine does that has joined. */
  async function format(storage: EngineStorage, isForced = false): Promise<void> {
    await storage.checkFormattable(isForced);
    await storage.formatScm(isForced);
    await storage.formatData();
    await writeSuperblock(storage.mount, { ...newSuperblock(uuidGenerate(), 'daos_server', '/host'), validrank: true });
  }

  /** Returns its error output. */
  async function ms(command: string): Promise<string> {
    let errors = '';
    const streams = { stdout: { write: () => true }, stderr: { write: (text: string) => (errors += text) } };
    await runCli(PROGRAM, ['ms', ...command.split(' '), '-o', at('server.yml')], streams);
    return errors;
  }

  it('is mounted for the commands of the management service, which write nothing in its place', async () => {
    const [storage] = storagesOf([onSsd(['meta'], 'data')]);
    expect(await ms('recover --from-engines --force')).toContain(`nothing is mounted at ${at('mount0')}`);
    await format(storage!);
    expect(await ms('recover --from-engines --force')).toBe('');
    unmount();
    expect(await ms('status')).toBe('');
    unmount();
    expect(await ms('recover --from-engines --force')).toContain('contains a system database');
    unmount();
    expect(readdirSync(at('mount0'))).toEqual([]);
  });

  it('does not count the system database as lost when the metadata devices of two engines have changed places', async () => {
    for (const storage of storagesOf([onSsd(['a'], 'data0'), onSsd(['b'], 'data1', 1)])) await format(storage);
    await ms('recover --from-engines --force');
    unmount();
    load([onSsd(['b'], 'data0'), onSsd(['a'], 'data1', 1)]);
    expect(await ms('recover --from-engines --force')).toContain(`the system database is on ${at('a')}`);
    expect(existsSync(at('mount0/control_raft'))).toBe(false);
  });

  it('is not new when its metadata is on a device that bdev_list no longer has first', async () => {
    await format(storagesOf([onSsd(['a', 'b'], 'data')])[0]!);
    unmount();
    const [reordered] = storagesOf([onSsd(['b', 'a'], 'data')]);
    await expect(reordered!.mountMetadata()).rejects.toThrow(`${at('a')} holds a metadata tier`);
    await expect(format(reordered!, true)).rejects.toThrow('list it first');
  });

  it('is not new when the superblock of its file system is damaged, unless wipefs has erased it', async () => {
    const [storage] = storagesOf([onSsd(['meta'], 'data')]);
    await format(storage!);
    unmount();
    writeFileSync(at('meta'), Buffer.alloc(4096), { flag: 'r+' });
    await expect(format(storage!, true)).rejects.toThrow(`e2fsck -b 32768 -B 4096 ${at('meta')}`);
    spawnSync('e2fsck', ['-y', '-b', '32768', '-B', '4096', at('meta')]);
    await storage!.mountMetadata();
    expect(storage!.formatNeed()).toBe('none');
    unmount();
    execFileSync('wipefs', ['--all', at('meta')]);
    await format(storage!, true);
  });

  it('keeps the metadata of two engines apart on the device of control_metadata', async () => {
    const storages = () =>
      storagesOf(
        [0, 1].map((engine) => [ram(engine), tier([`data${engine}`], 'wal', 'meta', 'data')]),
        { control_metadata: { path: at('mount0'), device: plug('meta') } },
      );
    await Promise.all(storages().map((storage) => format(storage)));
    unmount();
    const [first, second] = storages();
    await Promise.all([first!.mountMetadata(), second!.mountMetadata()]);
    await first!.formatScm(true);
    expect([first!.formatNeed(), second!.formatNeed()]).toEqual(['Metadata', 'none']);
  });

  it('is refused before a format begins if its metadata device is a data device under another name', () => {
    symlinkSync(plug('data'), at('alias'));
    const storages = storagesOf([onSsd(['alias'], 'data')]);
    expect(() => storages[0]!.checkDistinct(storages)).toThrow('it is the same as');
  });

  it('is refused before a format begins if its RAM disk would hide files', async () => {
    mkdirSync(at('mount0/notes'), { recursive: true });
    await expect(storagesOf([[ram()]], {})[0]!.checkFormattable(true)).rejects.toThrow('would hide the files there');
  });

  it('is not formatted or mounted for a user who owns its device', async () => {
    chownSync(plug('meta'), USER, -1);
    for (const op of ['format', 'mount'] as const) {
      await expect(asHelper(onSsd(['meta'], 'data'), { op, mount: at('mount0') })).rejects.toThrow(`chown root ${at('meta')}`);
    }
  });

  it('is not handed over with the data of the C DAOS', async () => {
    writeFileSync(plug('data'), 'SPDKBLOB', { flag: 'r+' });
    await expect(asHelper(onSsd(['meta'], 'data'), { op: 'hand_over', device: at('data') })).rejects.toThrow('SPDK blobstore');
    expect(statSync(at('data')).uid).toBe(0);
  });

  it('is dispensable for scm reset only if it is blank or an unused metadata tier', async () => {
    const check = (name: string) => checkDispensable({ dev: 'namespace0.0', mode: 'fsdax', blockdev: basename(loops.get(name)!.path) });
    await format(storagesOf([onSsd(['meta', 'blank'], 'data')])[0]!);
    await expect(check('meta')).rejects.toThrow('mounted or in use');
    unmount();
    for (const name of ['meta', 'blank']) await check(name);
    await expect(check('data')).rejects.toThrow(/nothing was destroyed.*holds the data tier of engine/);
  });
});
