import { ROOT_ID } from '../../src/vfs/index.js';
import { OneMount } from './one_mount.js';

const NAMES = Array.from({ length: 60 }, (_, i) => `f${i}`);

/** A mount that has sessions with all targets. `inFlight` runs between a lookup's reads and its reply. */
async function mounted() {
  const mount = new OneMount('close', Object.fromEntries(NAMES.map((name) => [name, name])));
  const { store, kernel, used } = mount;
  const find = (name: string) => kernel.find(used, ROOT_ID, name);
  const cat = (name: string) => mount.run(async () => String(await kernel.read(await kernel.open(await find(name), false))));
  // Sweeps find nothing, so each file takes a lookup of its own.
  store.listNames = () => Promise.resolve({ names: [], next: undefined });
  for (const name of NAMES.slice(50)) await cat(name);
  const seen = { reads: 0, contents: 0, inFlight: (): Promise<unknown> => Promise.resolve() };
  const [read, readEntries] = [store.read.bind(store), store.readEntries.bind(store)];
  store.isNear = () => true;
  store.read = (...args) => (seen.reads++, read(...args));
  store.readEntries = async (...args) => {
    const found = await readEntries(...args);
    if (found[0]?.small?.content) seen.contents++;
    await seen.inFlight();
    return found;
  };
  return { mount, seen, cat, stat: (name: string) => mount.run(() => find(name)) };
}

it('a lookup brings the content of a small file, until another client writes it', async () => {
  const { mount, seen, cat, stat } = await mounted();
  expect([await cat('f0'), seen.reads]).toEqual(['f0', 0]);
  await stat('f1');
  await mount.run(() => mount.other.write(mount.inode('f1'), Buffer.from('F'), 0n));
  expect(await cat('f1')).toBe('F1');
});

it.each(['a recall', 'the end of its session'])('the lease of a lookup is void if %s overtakes the reply', async (event) => {
  const { mount, seen, cat } = await mounted();
  seen.inFlight = async () => {
    if (event !== 'a recall') await mount.store.leases.reopen();
    await mount.other.write(mount.inode('f0'), Buffer.from('longer'), 0n);
  };
  expect(await cat('f0')).toBe('longer');
});

it('lookups bring no content while none is read', async () => {
  const { seen, cat, stat } = await mounted();
  for (const name of NAMES.slice(0, 40)) await stat(name);
  expect(seen.contents).toBe(32);
  for (const name of NAMES.slice(40, 50)) expect(await cat(name)).toBe(name);
  expect(seen.reads).toBe(1);
});
