import { Fault } from '@daos/control';

import { serverSchema } from '../src/config/schema.js';
import { completeConfig } from '../src/config/server_config.js';

const RAM = { class: 'ram', scm_mount: '/mnt/daos' };
const DCPM = { class: 'dcpm', scm_mount: '/mnt/daos', scm_list: ['/dev/pmem0'] };
const ON_SSD = { control_metadata: { path: '/var/daos' } };

const address = (bus: number) => `0000:${bus}:00.0`;
const nvme = (buses: number[], ...roles: string[]) => ({ class: 'nvme', bdev_list: buses.map(address), bdev_roles: roles });

function load(top: object, ...storages: object[][]) {
  const engines = storages.map((storage, index) => ({ targets: 2, fabric_iface_port: 20_000 + 100 * index, storage }));
  const usual = { mgmt_svc_replicas: ['127.0.0.1'], provider: 'ofi+tcp', fabric_iface: 'lo', socket_dir: '/run/d' };
  return completeConfig('f.yml', serverSchema.parse({ ...usual, ...top, engines }));
}

function codeOf(top: object, ...storages: object[][]): number | undefined {
  try {
    load(top, ...storages);
    return undefined;
  } catch (error) {
    if (error instanceof Fault) return error.code;
    throw error;
  }
}

const withoutEffect = ({ noEffectNotices }: ReturnType<typeof load>) =>
  noEffectNotices.map((text) => /yml: (.*) has no effect/.exec(text)?.[1]);

describe('the storage of an engine', () => {
  it('is a DAX file system on scm_list, and links to the SSDs of its PCI addresses', () => {
    const second = { ...DCPM, scm_mount: '/mnt/other', scm_list: ['/dev/pmem1'] };
    const config = load({}, [DCPM, { class: 'nvme', bdev_list: ['0000:8A:00.0', '10000:01:00.0'] }], [second, nvme([82])]);
    expect(config.engines[0]).toMatchObject({
      scm: { mount: '/mnt/daos', volume: { kind: 'dax', mount: '/mnt/daos', device: '/dev/pmem0' } },
      data: {
        storageClass: 'kdev',
        addresses: ['0000:8a:00.0', '10000:01:00.0'],
        devices: ['/run/d/nvme/0/0000:8a:00.0', '/run/d/nvme/0/10000:01:00.0'],
        otherDevices: ['/run/d/nvme/1/0000:82:00.0'],
      },
    });
    expect(withoutEffect(config)).toEqual([]);
  });

  it.each([
    [[nvme([81], 'wal'), nvme([82], 'meta'), nvme([83, 84], 'data')], 82, [`${address(81)} in engines[0].storage[1].bdev_list`]],
    [[nvme([81], 'wal'), nvme([83, 84], 'meta', 'data')], 81, []],
    [[nvme([83, 84], 'data'), nvme([81, 82], 'wal', 'meta')], 81, [`${address(82)} in engines[0].storage[2].bdev_list`]],
  ])('has its metadata on the first SSD whose bdev_roles lack data, and names the unused ones (%#)', (tiers, holder, unused) => {
    const config = load(ON_SSD, [RAM, ...tiers]);
    expect(config.engines[0]?.scm).toMatchObject({ mount: '/mnt/daos', volume: { kind: 'disk', device: address(holder) } });
    expect(config.engines[0]?.data?.addresses).toEqual([83, 84].map(address));
    expect(withoutEffect(config)).toEqual(['control_metadata', ...unused]);
  });

  it('has its metadata below control_metadata if every SSD holds data', () => {
    const storages = [81, 82].map((bus) => [{ ...RAM, scm_mount: `/mnt/${bus}`, scm_size: 8 }, nvme([bus], 'wal', 'meta', 'data')]);
    const config = load(ON_SSD, ...storages);
    expect(config.engines.map(({ scm }) => scm)).toEqual(
      [0, 1].map((index) => ({ storageClass: 'ram', mount: `/var/daos/daos_control/engine${index}`, sizeBytes: 8n << 30n })),
    );
    expect(withoutEffect(config)).toEqual([0, 1].map((index) => `engines[${index}].storage[0].scm_mount`));
    const onDevice = load({ control_metadata: { path: '/var/daos', device: '/dev/sdb' } }, ...storages);
    expect(onDevice.engines[1]?.scm.volume).toEqual({ kind: 'disk', mount: '/var/daos', device: '/dev/sdb' });
  });

  it('is never in memory with roles, also of class file', () => {
    const tier = (path: string, roles: string[]) => ({ class: 'file', bdev_list: [path], bdev_size: 2, bdev_roles: roles });
    const { scm } = load(ON_SSD, [RAM, tier('/a', ['wal', 'meta']), tier('/b', ['data'])]).engines[0]!;
    expect(scm).toEqual({ storageClass: 'ram', mount: '/a', sizeBytes: 2n << 30n });
  });

  it('names the settings that a metadata directory overrides', () => {
    const tier = (path: string, roles: string[]) => ({ class: 'file', bdev_list: [path], bdev_size: 2, bdev_roles: roles });
    const config = load(ON_SSD, [{ ...RAM, scm_size: 8 }, { ...tier('/a', ['wal', 'meta']), bdev_direct_io: true }, tier('/b', ['data'])]);
    expect(withoutEffect(config)).toEqual(
      expect.arrayContaining(['engines[0].storage[0].scm_size', 'engines[0].storage[1].bdev_direct_io']),
    );
  });

  it('names an entry of bdev_exclude that is no PCI address', () => {
    expect(withoutEffect(load({ bdev_exclude: [address(82), '81:00.0'] }, [RAM, nvme([81])]))).toEqual(['bdev_exclude[1]']);
  });

  const ALL = nvme([81], 'wal', 'meta', 'data');
  const OTHER_RAM = { ...RAM, scm_mount: '/mnt/other' };
  it.each<[string, number, object, ...object[][]]>([
    ['a path as an address', 303, {}, [RAM, { class: 'nvme', bdev_list: ['/dev/nvme0n1'] }]],
    ['roles with dcpm', 312, ON_SSD, [DCPM, ALL]],
    ['a role on two tiers', 313, ON_SSD, [RAM, ALL, nvme([82], 'data')]],
    ['a missing role', 313, ON_SSD, [RAM, nvme([81], 'meta', 'data')]],
    ['a tier without roles', 314, ON_SSD, [RAM, ALL, nvme([82])]],
    ['four tiers', 316, ON_SSD, [RAM, ...[81, 82, 83, 84].map((bus) => nvme([bus], 'data'))]],
    ['control_metadata without roles', 317, ON_SSD, [RAM, nvme([81])]],
    ['roles without control_metadata', 318, {}, [RAM, ALL]],
    ['wal and data without meta', 319, ON_SSD, [RAM, nvme([81], 'wal', 'data'), nvme([82], 'meta')]],
    ['an SSD in two tiers', 701, ON_SSD, [RAM, nvme([81], 'wal', 'meta'), nvme([81], 'data')]],
    ['a metadata SSD with data of another engine', 701, ON_SSD, [RAM, nvme([81], 'wal', 'meta'), nvme([82], 'data')], [OTHER_RAM, ALL]],
    ['a namespace of two engines', 712, {}, [DCPM], [{ ...DCPM, scm_mount: '/mnt/other' }]],
    ['an SSD of two engines', 713, {}, [RAM, nvme([81])], [OTHER_RAM, nvme([81])]],
    ['an SSD in bdev_exclude', 736, { bdev_exclude: [address(81)] }, [RAM, nvme([81])]],
  ])('refuses %s with fault %i', (_name, code, top, ...storages) => {
    expect(codeOf(top, ...storages)).toBe(code);
  });
});
