import { S_IFREG } from '../../src/layout.js';
import { ROOT_ID, type Durability } from '../../src/vfs/index.js';
import { OneMount } from './one_mount.js';

/** A mount appends to a file before and after another client has moved it. */
async function logging(durability: Durability, to?: string) {
  const mount = new OneMount(durability, { log: 'a' });
  const { kernel, used, cluster } = mount;
  const object = cluster.container.object(mount.inode('log').oid);
  const open = (writes: boolean) => mount.run(async () => kernel.open(await kernel.find(used, ROOT_ID, 'log'), writes));
  const [writer, reader] = [await open(true), await open(false)];
  await mount.run(() => kernel.write(writer, 'b'));
  await mount.move('log', to);
  await mount.wait(2000);
  await mount.run(() => kernel.write(writer, 'c'));
  const close = async (): Promise<void> => {
    for (const handle of [writer, reader]) await mount.run(() => kernel.close(handle));
    await mount.wait(2000);
  };
  return { mount, object, close };
}

describe.each(['write', 'close', 'async'] as const)('with durability %s, the last close', (durability) => {
  it('frees what was written to a file that another client has removed', async () => {
    const { object, close } = await logging(durability);
    await close();
    expect(object.data).toHaveLength(0);
  });

  it('frees it when aggregation has dropped the punch since', async () => {
    const { mount, object, close } = await logging(durability);
    await mount.wait(20_000);
    expect(object.data.toString()).toBe('c');
    object.punched = 0n;
    await close();
    expect(object.data).toHaveLength(0);
  });

  it('keeps a file that another client has renamed', async () => {
    const { mount, close } = await logging(durability, 'log.1');
    await close();
    expect(mount.files).toEqual({ 'log.1': 'abc' });
  });
});

it('closing the Vfs frees what was written to a removed file that is still open', async () => {
  const { mount, object } = await logging('close');
  await mount.run(() => mount.kernel.vfs.close());
  expect(object.data).toHaveLength(0);
});

it('a file that the mount has created and written does not read as empty when aggregation has dropped its punch', async () => {
  const mount = new OneMount('close', {});
  const { vfs } = mount.kernel;
  const file = await mount.run(async () => {
    const creation = { mode: S_IFREG | 0o644, umask: 0, uid: 0, gid: 0 };
    const created = await vfs.createFile(ROOT_ID, Buffer.from('log'), creation, { writes: true, fillsPages: false, isSync: false });
    await vfs.write(created.file, Buffer.from('a'), 0n, { appends: false, isSync: true, isInPages: false });
    return created.file;
  });
  const object = mount.cluster.container.object(mount.inode('log').oid);
  await mount.move('log');
  object.punched = 0n;
  await expect(mount.run(() => vfs.read(file, Buffer.alloc(10), 0n))).rejects.toThrow('ESTALE');
});
