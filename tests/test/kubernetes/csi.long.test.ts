import { execFileSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, open, readFile, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { daosInit, type Daos, type Pool } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import {
  ControllerService as Controller,
  IdentityService,
  NodeService as Node,
  VolumeCapability_AccessMode_Mode as Mode,
  type CreateVolumeRequest,
  type VolumeCapability,
} from '@daos/proto/csi/csi';

import { csiCall, startCsi } from '../../src/csi.js';
import { TempSystem, WORKSPACE } from '../../src/index.js';
import { mountObstacle } from '../../src/mounts.js';

type Role = 'controller' | 'node' | 'mounter';

const MIB = 1n << 20n;
const DATA = seededRandom(1).bytes(1 << 20);
const capability = (mode = Mode.MULTI_NODE_MULTI_WRITER, ...mountFlags: string[]): VolumeCapability => ({
  block: undefined,
  mount: { fsType: '', mountFlags },
  accessMode: { mode },
});
const size = (requiredBytes: bigint, limitBytes = 0n) => ({ requiredBytes, limitBytes });
const fromSnapshot = (snapshotId: string) => ({ volumeContentSource: { snapshot: { snapshotId }, volume: undefined } });
const fromVolume = (volumeId: string) => ({ volumeContentSource: { snapshot: undefined, volume: { volumeId } } });

const describeAsRoot = process.getuid?.() === 0 && !mountObstacle() ? describe : describe.skip;

describeAsRoot('daos_csi', () => {
  let temp: TempSystem, daos: Daos, pool: Pool;
  const processes = new Map<Role, ChildProcess>();
  /** What `mount` has published and staged. */
  const mounted: { volumeId: string; stagingTargetPath: string; targetPath: string }[] = [];
  const socket = (role: Role) => join(temp.work, `${role}.sock`);
  const controller: <Q, R>(method: Parameters<typeof csiCall<Q, R>>[1], request: Partial<Q>) => Promise<R> = (method, request) =>
    csiCall(socket('controller'), method, request);
  const node: typeof controller = (method, request) => csiCall(socket('node'), method, request);
  const labels = async () => (await pool.contList()).map(({ label }) => label).filter((label) => label !== 'home');

  async function start(role: Role): Promise<void> {
    const own = {
      controller: [],
      node: ['--node-id=here', `--mounter=${socket('mounter')}`],
      mounter: [`--dfuse=${join(WORKSPACE, 'apps/dfuse/bin/dfuse.mjs')}`],
    };
    processes.set(role, await startCsi(temp.system.agentDir, [role, `--endpoint=unix://${socket(role)}`, ...own[role]]));
  }

  async function stop(role: Role, signal: NodeJS.Signals): Promise<void> {
    const child = processes.get(role)!;
    child.kill(signal);
    await once(child, 'exit');
  }

  async function create(name: string, more: Partial<CreateVolumeRequest> = {}): Promise<string> {
    const request = { name, capacityRange: size(64n * MIB), volumeCapabilities: [capability()], parameters: { pool: 'tank' }, ...more };
    return (await controller(Controller.createVolume, request)).volume!.volumeId;
  }

  async function snapshot(sourceVolumeId: string, name: string): Promise<string> {
    return (await controller(Controller.createSnapshot, { sourceVolumeId, name })).snapshot!.snapshotId;
  }

  /** As the kubelet does for a pod. Returns the pod's directory. */
  async function mount(volumeId: string, { readonly = false, volumeCapability = capability() } = {}): Promise<string> {
    const stagingTargetPath = join(temp.work, 'staged', volumeId);
    const targetPath = join(temp.work, `pod ${mounted.length}`);
    mounted.push({ volumeId, stagingTargetPath, targetPath });
    // twice, because each call is idempotent
    for (const _ of [1, 2]) await node(Node.nodeStageVolume, { volumeId, stagingTargetPath, volumeCapability });
    for (const _ of [1, 2]) await node(Node.nodePublishVolume, { volumeId, stagingTargetPath, targetPath, volumeCapability, readonly });
    return targetPath;
  }

  async function unmountAll(): Promise<void> {
    for (const one of [...mounted, ...mounted]) await node(Node.nodeUnpublishVolume, one);
    for (const one of [...mounted, ...mounted]) await node(Node.nodeUnstageVolume, one);
    expect(mounted.splice(0).filter(({ targetPath }) => existsSync(targetPath))).toEqual([]);
    expect(readFileSync('/proc/self/mountinfo', 'utf8')).not.toContain(temp.work);
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 2 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
    await Promise.all((['controller', 'node', 'mounter'] as const).map(start));
  });

  afterEach(async () => {
    await unmountAll();
    for (const { uuid, label } of await pool.contList()) if (label !== 'home') await pool.contDestroy(uuid, { force: true });
  });

  afterAll(async () => {
    for (const role of processes.keys()) await stop(role, 'SIGTERM');
    await daos.close();
    await temp.remove();
  });

  it("creates a volume once, with the StorageClass's parameters, and deletes it", async () => {
    expect(await controller(IdentityService.getPluginInfo, {})).toMatchObject({ name: 'csi.daos.io' });
    const parameters = {
      pool: 'tank',
      properties: 'cksum:sha256',
      fileClass: 's2',
      chunkSize: '64KiB',
      'csi.storage.k8s.io/pvc/name': 'a',
    };
    const volumeId = await create('pvc-1', { parameters });
    expect(await create('pvc-1', { parameters })).toBe(volumeId);
    await expect(create('pvc-1')).rejects.toThrow('ALREADY_EXISTS');
    await expect(create('pvc-1', { parameters, capacityRange: size(128n * MIB) })).rejects.toThrow('ALREADY_EXISTS');
    {
      await using container = await pool.contOpen('csi.pvc-1');
      const dfs = await dfsMount(container);
      expect(dfs.defaults()).toMatchObject({ fileClass: 'S2', chunkSize: 65_536 });
      expect((await container.getProps(['cksum', 'quota'])).map(({ value }) => value)).toEqual([5n, 64n * MIB]);
      // the stored form, which later releases have to read
      expect([container.uuid, Buffer.from((await container.getAttrs(['csi.volume.v1']))[0]!).toString()]).toEqual([
        '3dc95496-a3de-49c3-9e51-9ac3061319c1',
        '{"name":"pvc-1","props":{"cksum":"sha256"},"format":{"fileClass":"S2","chunkSize":65536}}',
      ]);
      await dfs.umount();
    }
    for (const _ of [1, 2]) await controller(Controller.deleteVolume, { volumeId });
    expect(await labels()).toEqual([]);
  });

  it.each<[Partial<CreateVolumeRequest>, RegExp]>([
    [{ name: '' }, /^INVALID_ARGUMENT: the name is required/],
    [{ parameters: {} }, /^INVALID_ARGUMENT.*pool: required/],
    [{ parameters: { pool: 'tank', replicas: '3' } }, /^INVALID_ARGUMENT.*"replicas"/],
    [{ parameters: { pool: 'tank', properties: 'quota:0' } }, /^INVALID_ARGUMENT.*the driver sets quota/],
    [{ parameters: { pool: 'tank', fileClass: 'RP_9' } }, /^INVALID_ARGUMENT.*fileClass: unknown object class/],
    [{ parameters: { pool: 'tank', properties: 'rd_fac:2' } }, /^INVALID_ARGUMENT/],
    [{ parameters: { pool: 'other' } }, /^NOT_FOUND.*other/],
    [{ volumeCapabilities: [{ ...capability(), mount: undefined, block: {} }] }, /^INVALID_ARGUMENT.*volumeMode/],
    [{ capacityRange: size(0n, 1000n) }, /^OUT_OF_RANGE/],
    [fromSnapshot('tank/home@never'), /^NOT_FOUND.*"never"/],
    [fromVolume('no such volume'), /^NOT_FOUND/],
  ])('refuses bad request %#, and leaves nothing', async (request, message) => {
    await expect(create('bad', request)).rejects.toThrow(message);
    expect(await labels()).toEqual([]);
  });

  it('shares a volume among pods, up to its size, and expands it while it is in use', async () => {
    const volumeId = await create('shared', { capacityRange: size(8n * MIB) });
    const [first, second, reader] = [await mount(volumeId), await mount(volumeId), await mount(volumeId, { readonly: true })];
    execFileSync('chmod', ['a+x', temp.work]);
    execFileSync('sh', ['-c', 'echo hello > greeting'], { cwd: first, uid: 1234, gid: 1234 });
    expect(await readFile(join(reader, 'greeting'), 'utf8')).toBe('hello\n');
    await expect(writeFile(join(reader, 'file'), '')).rejects.toThrow('EROFS');
    await expect(writeFile(join(second, 'large'), Buffer.alloc(16 << 20))).rejects.toMatchObject({ errno: -122 });
    const statistics = () => node(Node.nodeGetVolumeStats, { volumeId, volumePath: first });
    expect(await statistics()).toMatchObject({ usage: [{ total: 8n * MIB, available: 0n }, {}], volumeCondition: { abnormal: false } });

    for (const wanted of [32n, 32n, 16n]) {
      const expanded = await controller(Controller.controllerExpandVolume, { volumeId, capacityRange: size(wanted * MIB) });
      expect(expanded).toEqual({ capacityBytes: 32n * MIB, nodeExpansionRequired: false });
    }
    await writeFile(join(second, 'large'), Buffer.alloc(16 << 20));
    await until(async () => (await statistics()).usage[0]?.total === 32n * MIB, 200);
  });

  it('applies mount options, and names one that dfuse refuses', async () => {
    const volumeId = await create('options');
    const refused = mount(volumeId, { volumeCapability: capability(Mode.SINGLE_NODE_WRITER, 'container=home') });
    await expect(refused).rejects.toThrow(/^FAILED_PRECONDITION.*the container is given as/);
    const directory = await mount(volumeId, { volumeCapability: capability(Mode.MULTI_NODE_READER_ONLY, 'noexec') });
    const options = execFileSync('findmnt', ['--noheadings', '--output=VFS-OPTIONS', directory], { encoding: 'utf8' });
    expect(options.trim().split(',')).toEqual(expect.arrayContaining(['ro', 'nosuid', 'nodev', 'noexec']));
    await expect(mount('tank/none')).rejects.toThrow('NOT_FOUND');
  });

  it('mounts an existing container, follows no link out of it, and never destroys it', async () => {
    const other = await create('other');
    await writeFile(join(await mount(other), 'secret'), 'of another pod');
    const directory = await mount('tank/home');
    await mkdir(join(directory, 'link'));
    execFileSync('setfattr', ['-n', 'user.daos', '-v', `DAOS.POSIX://${other}`, join(directory, 'link')]);
    await unmountAll();
    expect(await readdir(join(await mount('tank/home'), 'link'))).toEqual([]);

    // a copy has the attribute of its original
    expect((await temp.daos(['container', 'clone', '--src=daos://tank/csi.other', '--dst=daos://tank/copy'])).code).toBe(0);
    for (const { uuid, label } of await pool.contList()) {
      if (label === 'csi.other') continue;
      for (const volumeId of [`tank/${label}`, `${pool.uuid}/${uuid}`]) await controller(Controller.deleteVolume, { volumeId });
    }
    expect((await pool.contList()).map(({ label }) => label).sort()).toEqual(['copy', 'csi.other', 'home']);
  });

  it('restores a snapshot, also of a deleted volume, and clones a volume', async () => {
    const volumeId = await create('source');
    const source = await mount(volumeId);
    await writeFile(join(source, 'file'), 'monday');
    const snapshotId = await snapshot(volumeId, 'snapshot-1');
    await writeFile(join(source, 'file'), 'tuesday');
    expect(await snapshot(volumeId, 'snapshot-1')).toBe(snapshotId);
    const clone = await create('clone', fromVolume(volumeId));
    await expect(snapshot(clone, 'snapshot-1')).rejects.toThrow('ALREADY_EXISTS');
    const otherLayout = { ...fromVolume(volumeId), parameters: { pool: 'tank', fileClass: 'S1' } };
    await expect(create('refused', otherLayout)).rejects.toThrow(/^INVALID_ARGUMENT.*keeps the layout/);
    await unmountAll();

    await controller(Controller.deleteVolume, { volumeId });
    await expect(snapshot(volumeId, 'snapshot-2')).rejects.toThrow('NOT_FOUND');
    const restored = await create('restored', fromSnapshot(snapshotId));
    for (const _ of [1, 2]) await controller(Controller.deleteSnapshot, { snapshotId });
    expect([(await labels()).sort(), await pool.listAttrs()]).toEqual([['csi.clone', 'csi.restored'], []]);
    expect(await readFile(join(await mount(restored), 'file'), 'utf8')).toBe('monday');
    expect(await readFile(join(await mount(clone), 'file'), 'utf8')).toBe('tuesday');
  });

  it('completes a clone after a crash of the controller in the middle of it, and leaves no snapshot', async () => {
    const volumeId = await create('source');
    const source = await mount(volumeId);
    for (let n = 0; n < 32; n++) await writeFile(join(source, `${n}`), DATA);
    const attempt = create('clone', fromVolume(volumeId)).catch(String);
    await until(async () => (await labels()).some((label) => label?.startsWith('incomplete.')), 0);
    await stop('controller', 'SIGKILL');
    expect(await attempt).toContain('UNAVAILABLE');
    await start('controller');

    const outcomes = await Promise.all([1, 2].map(() => create('clone', fromVolume(volumeId)).catch(String)));
    expect(outcomes.filter((outcome) => outcome.includes('ABORTED'))).toHaveLength(1);
    // as after a crash between the last change and the close
    const left = await pool.contOpen('csi.clone', { mode: 'ex' });
    const clone = await mount(await create('clone', fromVolume(volumeId)));
    await left.close().catch(() => undefined);
    for (let n = 0; n < 32; n++) expect(DATA.equals(await readFile(join(clone, `${n}`)))).toBe(true);
    await using container = await pool.contOpen('csi.source');
    expect([(await labels()).sort(), await container.snapshots()]).toEqual([['csi.clone', 'csi.source'], []]);
  });

  it('cleans up after a clone that a crash has interrupted and nobody repeats', async () => {
    const volumeId = await create('source');
    const source = await mount(volumeId);
    for (let n = 0; n < 32; n++) await writeFile(join(source, `${n}`), DATA);
    const attempt = create('clone', fromVolume(volumeId)).catch(String);
    await until(async () => (await labels()).some((label) => label?.startsWith('incomplete.')), 0);
    await stop('controller', 'SIGKILL');
    await attempt;
    await until(async () => (await pool.contFilter()).every(({ label, handleCount }) => label === 'csi.source' || handleCount === 0));
    await start('controller');
    await until(async () => (await pool.listAttrs()).length === 0);
    await using container = await pool.contOpen('csi.source');
    expect([await labels(), await container.snapshots()]).toEqual([['csi.source'], []]);
  });

  it('refuses volumes that could not be used, and gives a copy the access of a new volume', async () => {
    await expect(create('wide', { parameters: { pool: 'tank', fileClass: 'EC_4P2GX' } })).rejects.toThrow(/^INVALID_ARGUMENT.*fileClass/);
    const volumeId = await create('source');
    await writeFile(join(await mount(volumeId), 'file'), Buffer.concat([DATA, DATA, DATA]), { flush: true });
    await using source = await pool.contOpen('csi.source', { mode: 'rw' });
    const access = await source.getAcl();
    await source.setProps({ group: 'others@', acl: ['A::OWNER@:rwdtTaAo'] });
    await source.createSnapshot({ name: 'own' });
    for (const from of [fromVolume(volumeId), fromSnapshot(`${volumeId}@own`)]) {
      await expect(create('small', { ...from, capacityRange: size(2n * MIB) })).rejects.toThrow('OUT_OF_RANGE');
    }
    expect(await labels()).toEqual(['csi.source']);
    await create('copy', fromVolume(volumeId));
    await using copy = await pool.contOpen('csi.copy');
    expect(await copy.getAcl()).toEqual(access);
  });

  it('shares one mount among pods with different options, each of which sees the snapshots', async () => {
    const volumeId = await create('shared');
    const reader = await mount(volumeId, { volumeCapability: capability(Mode.MULTI_NODE_READER_ONLY) });
    const writer = await mount(volumeId, { volumeCapability: capability(undefined, 'noatime,noexec') });
    await writeFile(join(writer, 'file'), 'monday', { flush: true });
    await expect(writeFile(join(reader, 'file'), '')).rejects.toThrow('EROFS');
    expect(
      readFileSync('/proc/self/mountinfo', 'utf8')
        .split('\n')
        .filter((line) => /pod.*noexec/.test(line)),
    ).toHaveLength(1);
    const snapshotId = await snapshot(volumeId, 'monday');
    expect(await readFile(join(reader, '.snapshots/csi.monday/file'), 'utf8')).toBe('monday');
    await expect(mount(volumeId, { volumeCapability: capability(undefined, 'snap=csi.monday') })).rejects.toThrow('ALREADY_EXISTS');
    await controller(Controller.deleteSnapshot, { snapshotId });
  });

  it('repeats each call to the same end after a crash at a random moment', async () => {
    const random = seededRandom(1);
    const crashing = async <T>(call: () => Promise<T>): Promise<T> => {
      await controller(Controller.deleteVolume, { volumeId: 'tank/warm-up' });
      const first = call().catch(() => undefined);
      await setTimeout(random.below(120));
      await stop('controller', 'SIGKILL');
      await Promise.all([first, start('controller')]);
      return call();
    };
    for (let round = 0; round < 2; round++) {
      const volumeId = await crashing(() => create(`volume-${round}`));
      const snapshotId = await crashing(() => snapshot(volumeId, `snapshot-${round}`));
      expect(await labels()).toEqual([`csi.volume-${round}`]);
      await crashing(() => controller(Controller.deleteVolume, { volumeId }));
      await crashing(() => controller(Controller.deleteSnapshot, { snapshotId }));
      expect([await labels(), await pool.listAttrs()]).toEqual([[], []]);
    }
  });

  it('keeps open files usable while the node plugin is killed and restarted', async () => {
    const directory = await mount(await create('busy'));
    await using file = await open(join(directory, 'log'), 'a+');
    await stop('node', 'SIGKILL');
    await file.write('without a plugin\n');
    await file.sync();
    await start('node');
    expect(await readFile(join(await mount(mounted[0]!.volumeId), 'log'), 'utf8')).toBe('without a plugin\n');
  });

  it('reports a crashed dfuse as the condition of the volume, and mounts it again for the next pod', async () => {
    const volumeId = await create('crashed');
    const volumePath = await mount(volumeId);
    await writeFile(join(volumePath, 'file'), 'stored');
    const { pid } = processes.get('mounter')!;
    const children = () => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
    process.kill(Number(children()), 'SIGKILL');
    await until(() => children() === '');
    const { volumeCondition } = await node(Node.nodeGetVolumeStats, { volumeId, volumePath });
    expect(volumeCondition).toEqual({ abnormal: true, message: expect.stringContaining('dfuse has ended') });

    await node(Node.nodePublishVolume, { ...mounted[0]!, volumeCapability: capability() });
    expect(await readFile(join(volumePath, 'file'), 'utf8')).toBe('stored');
    await stop('mounter', 'SIGTERM');
    await expect(mount(volumeId)).rejects.toThrow(/^UNAVAILABLE: the mounter/);
    await start('mounter');
  });
});
