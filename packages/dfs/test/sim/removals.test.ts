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
