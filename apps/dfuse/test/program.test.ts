import { dfuseWords } from '../src/mount_helper.js';
import { dfuseProgram, mountRequest, type DfuseFlags } from '../src/program.js';

function parse(line: string) {
  const program = dfuseProgram({ writeErr: () => undefined, writeOut: () => undefined });
  program.parse(line.split(' '), { from: 'user' });
  return mountRequest(program.args, program.opts<DfuseFlags>());
}

describe('the command line of dfuse', () => {
  const wanted = {
    directory: '/mnt',
    pool: 'tank',
    container: 'home',
    readOnly: false,
    isMultiUser: false,
    snapshot: undefined,
    flags: { noExec: false, sync: false, dirSync: false },
    caches: true,
    sharesLocks: true,
    followsLinks: true,
    writesBack: false,
    durability: 'close',
    notices: [],
  };

  it.each(['/mnt tank home', '-m /mnt --pool tank --container home', '/mnt daos://tank/home', '/mnt -o pool=tank,container=home,rw'])(
    'takes pool and container in each of the usual ways: %s',
    (line) => expect(parse(line)).toEqual(wanted),
  );

  it('takes less: then the root lists containers or pools', () => {
    expect(parse('/mnt tank')).toEqual({ ...wanted, container: undefined });
    expect(parse('/mnt')).toEqual({ ...wanted, pool: undefined, container: undefined });
  });

  it('takes the epoch of a snapshot', () => {
    expect(parse('/mnt tank home -N 0x2949e2453f8c0000')).toEqual({ ...wanted, snapshot: 0x2949e2453f8c0000n });
  });

  it('takes what fstab says', () => {
    expect(parse('/mnt -o ro,multi_user,pool=tank,container=home')).toEqual({ ...wanted, readOnly: true, isMultiUser: true });
  });

  it.each([
    'daos://tank/home /mnt -o rw,multi_user,_netdev',
    'tank/home /mnt -n -o rw,multi_user -t fuse.daos',
    'dfuse /mnt -s -o pool=tank,container=home,multi_user',
  ])('takes what mount(8) gives its helpers: %s', (line) => {
    expect(parse((dfuseWords(line.split(' ')) ?? []).join(' '))).toEqual({ ...wanted, isMultiUser: true });
  });

  it.each([
    ['daos://tank', { container: undefined }],
    ['daos://', { pool: undefined, container: undefined }],
    ['daos://tank -o container=home', {}],
    ['tank/home -o defaults,nosuid,nodev,noatime,noauto,user=me,_netdev,nofail,x-systemd.requires=a.service,X-note="a,b"', {}],
    ['tank/home -o ro -o allow_other', { readOnly: true, isMultiUser: true }],
    ['tank/home -nr', { readOnly: true }],
    ['tank/home -o ro,noexec,sync,rw,exec,async', {}],
    ['tank/home -o noexec,sync,dirsync', { flags: { noExec: true, sync: true, dirSync: true }, durability: 'write' }],
    ['tank/home -o disable-caching,sys-name=other', { caches: false, durability: 'write', system: 'other' }],
    ['tank/home -o disable_links,snap=monday', { followsLinks: false, snapshot: 'monday' }],
    ['tank/home -o enable_wb_cache,enable_local_flock', { writesBack: true, durability: 'close', sharesLocks: false }],
    ['tank/home -o async', { durability: 'close' }],
    ['tank/home -o async_mode,access_log=/tmp/calls', { durability: 'async', accessLog: '/tmp/calls' }],
    ['tank/home -o disable_wb_cache,snap_epoch=16', { durability: 'write', snapshot: 16n }],
    ['tank/home -s -o bogus', { notices: ['mount option bogus has no effect: it is unknown'] }],
  ])('applies the source and options of mount(8): %s', (line, changed) => {
    const [source = '', ...rest] = line.split(' ');
    expect(parse((dfuseWords([source, '/mnt', ...rest]) ?? []).join(' '))).toEqual({ ...wanted, ...changed });
  });

  it.each([
    ['-o suid', 'suid'],
    ['-o dev', 'dev'],
    ['-o relatime', 'relatime'],
    ['-o lazytime', 'lazytime'],
    ['-r -o rw', 'rw'],
    ['-t 8', '--thread-count'],
    ['-e 2', '--eq-count'],
    ['--enable-caching --disable-caching', '--enable-caching'],
    ['--enable-wb-cache -o sync', '--enable-wb-cache'],
  ])('reports a setting that has no effect: %s', (line, name) => {
    expect(parse(`/mnt tank home ${line}`).notices).toEqual([expect.stringContaining(`${name} has no effect`)]);
  });

  it('refuses flags of mount(8) that it cannot apply', () => {
    expect(() => dfuseWords(['tank', '/mnt', '-N', '1'])).toThrow('-N is not supported');
    expect(() => dfuseWords(['tank', '/mnt', '-x'])).toThrow("'-x'");
  });

  it('mounts nothing when mount(8) only tries, and says how it is called', () => {
    expect(dfuseWords(['daos://tank/home', '/mnt', '-f'])).toBeUndefined();
    expect(() => dfuseWords(['/mnt'])).toThrow('usage: mount -t daos');
  });

  it.each([
    ['/mnt --container home', 'container home is named without its pool'],
    ['/mnt tank home --snap-epoch now', '"now" is not an epoch'],
    ['/mnt tank -N 0x10', 'a snapshot needs a container'],
    ['/mnt tank home --snap first --snap-epoch 1', '--snap cannot be combined with --snap-epoch'],
    ['/mnt --path /tmp --pool tank', '--path cannot be combined'],
    ['/mnt tank home --dump-handles file', 'DER_NOSYS'],
    ['/mnt tank home --pool other', 'the pool is given as tank and as other'],
    ['/mnt daos://tank/home other', 'named twice'],
    ['/mnt daos://tank/home/directory', 'expected daos://POOL or daos://POOL/CONTAINER'],
    ['/mnt tank home -o noexce', 'unknown mount option "noexce"'],
    ['/mnt tank home -o constructor', 'unknown mount option'],
    ['/mnt tank home -o remount,ro --sloppy', 'remount is not supported'],
    ['/mnt tank home -o ro=0', 'ro takes no value'],
    ['/mnt tank -o container', 'container needs a value'],
    ['/mnt -o pool=a,pool=b', 'the pool is given as a and as b'],
    ['/mnt tank home --snap-epoch=', '"" is not an epoch'],
  ])('says what is missing or given twice: %s', (line, message) => expect(() => parse(line)).toThrow(message));
});
