import { DebugStreams } from '../src/log/debug_stream.js';

const shown = (streams: DebugStreams, ...names: string[]): string[] => names.filter((name) => streams.isShown(name));
const ALL = ['any', 'trace', 'mem', 'net', 'io', 'test', 'md', 'pl', 'mgmt', 'epc', 'df', 'rebuild', 'sec', 'csum'];

describe('debug streams', () => {
  it('are all shown until a list says otherwise', () => {
    const streams = new DebugStreams();
    expect(shown(streams, ...ALL)).toEqual(ALL);
    expect(streams.apply('io, NET')).toEqual([]);
    expect(shown(streams, ...ALL)).toEqual(['any', 'net', 'io']);
    streams.apply('all');
    expect(shown(streams, ...ALL)).toEqual(ALL);
  });

  it('are named in groups, nested groups too', () => {
    const streams = new DebugStreams();
    streams.apply('group_default');
    expect(shown(streams, ...ALL)).toEqual(['any', 'io', 'md', 'pl', 'rebuild', 'sec', 'csum']);
    streams.apply('group_metadata');
    expect(shown(streams, ...ALL)).toEqual(['any', 'io', 'md', 'pl', 'mgmt', 'rebuild', 'sec', 'csum']);
    streams.apply('group_metadata_only,trace');
    expect(shown(streams, ...ALL)).toEqual(['any', 'trace', 'md', 'mgmt']);
    streams.addGroup('mine', ['group_metadata_only', 'net']);
    streams.addGroup('more', ['mine', 'df']);
    streams.apply('more');
    expect(shown(streams, ...ALL)).toEqual(['any', 'net', 'md', 'mgmt', 'df']);
  });

  it('that are unknown are reported and skipped', () => {
    const streams = new DebugStreams();
    expect(streams.apply('io,nonsense')).toEqual(['unknown debug stream "nonsense"']);
    expect(shown(streams, ...ALL)).toEqual(['any', 'io']);
    expect(streams.apply('nonsense')).toHaveLength(1);
    expect(streams.apply('')).toEqual([]);
    expect(shown(streams, ...ALL)).toEqual(['any', 'io']);
    expect(streams.isShown('nonsense')).toBe(false);
  });

  it('may be added, ten beside those of GURT', () => {
    const streams = new DebugStreams();
    streams.addStream('mine');
    streams.apply('mine');
    expect(shown(streams, 'mine', 'io')).toEqual(['mine']);
    for (const taken of ['mine', 'io', 'all', 'group_default', 'Bad name', '']) {
      expect(() => streams.addStream(taken)).toThrow(/^DER_INVAL: .* is not a valid name/);
    }
    // DAOS's own eight count among the ten.
    streams.addStream('tenth');
    expect(() => streams.addStream('eleventh')).toThrow(/cannot add debug stream eleventh/);
  });

  it('have ten groups at most, of streams that are known', () => {
    const streams = new DebugStreams();
    expect(() => streams.addGroup('g', ['io', 'nonsense'])).toThrow(/unknown stream "nonsense"/);
    for (let i = 3; i < 10; i++) streams.addGroup(`g${i}`, ['io']);
    expect(() => streams.addGroup('g10', ['io'])).toThrow(/cannot add debug group g10/);
  });
});
