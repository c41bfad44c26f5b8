import { GurtError } from '../error.js';

/** Kinds of debug messages: those of GURT and those that DAOS adds. `any` is shown whichever are chosen. */
const STREAMS = ['any', 'trace', 'mem', 'net', 'io', 'test'] as const;
const DAOS_STREAMS = ['md', 'pl', 'mgmt', 'epc', 'df', 'rebuild', 'sec', 'csum'] as const;
const EXTRA_STREAMS_MAX = 10;
const GROUPS_MAX = 10;
const NAME_RE = /^[a-z][a-z0-9_]*$/;

/** Which debug messages are shown, by stream. All, until told otherwise. Only matters to facilities at DEBUG. */
export class DebugStreams {
  private readonly bits = new Map<string, number>();
  private readonly groups = new Map<string, number>();
  private shown = ~0;

  constructor() {
    for (const name of STREAMS) this.add(name);
    for (const name of DAOS_STREAMS) this.addStream(name);
    this.addGroup('group_default', ['io', 'md', 'pl', 'rebuild', 'sec', 'csum']);
    this.addGroup('group_metadata', ['group_default', 'mgmt']);
    this.addGroup('group_metadata_only', ['md', 'mgmt']);
  }

  /** Adds a stream beside those of GURT. Throws INVAL for a bad or taken name and when there are ten already. */
  addStream(name: string): void {
    if (this.bits.size >= STREAMS.length + EXTRA_STREAMS_MAX) {
      throw new GurtError('INVAL', `cannot add debug stream ${name}: limit of ${EXTRA_STREAMS_MAX} reached`);
    }
    this.requireNew(name);
    this.add(name);
  }

  /** Names several streams and groups at once. Throws INVAL as `addStream`, and for a member that is not known. */
  addGroup(name: string, members: readonly string[]): void {
    if (this.groups.size >= GROUPS_MAX) throw new GurtError('INVAL', `cannot add debug group ${name}: limit of ${GROUPS_MAX} reached`);
    this.requireNew(name);
    let mask = 0;
    for (const member of members) {
      const bits = this.maskOf(member);
      if (bits === undefined) throw new GurtError('INVAL', `debug group ${name} names an unknown stream "${member}"`);
      mask |= bits;
    }
    this.groups.set(name, mask);
  }

  /**
   * Shows the streams and groups of a list such as `io,group_metadata`, and no others. Returns a complaint for each
   * word that is unknown; when no word is known nothing changes.
   */
  apply(list: string): string[] {
    const complaints: string[] = [];
    let mask = 0;
    for (const word of list
      .toLowerCase()
      .split(',')
      .map((w) => w.trim())
      .filter((w) => w !== '')) {
      const bits = this.maskOf(word);
      if (bits === undefined) complaints.push(`unknown debug stream "${word}"`);
      else mask |= bits;
    }
    if (mask !== 0) this.shown = mask;
    return complaints;
  }

  /** True when messages of a stream are shown. */
  isShown(stream: string): boolean {
    return stream === 'any' || ((this.bits.get(stream) ?? 0) & this.shown) !== 0;
  }

  private maskOf(word: string): number | undefined {
    return word === 'all' ? ~0 : (this.bits.get(word) ?? this.groups.get(word));
  }

  private requireNew(name: string): void {
    if (!NAME_RE.test(name) || this.maskOf(name) !== undefined)
      throw new GurtError('INVAL', `"${name}" is not a valid name for a debug stream or group`);
  }

  private add(name: string): void {
    this.bits.set(name, 1 << this.bits.size);
  }
}
