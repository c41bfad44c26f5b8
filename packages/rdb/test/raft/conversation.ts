import { isDaosError } from '@daos/common';

import { membersDecode, membersEncode } from '../../src/raft/members.js';
import { RAFT_PARAMS } from '../../src/raft/params.js';
import { Raft } from '../../src/raft/raft.js';
import type { RaftBase, RaftEntry, RaftMessage, RaftStored, RaftWrite } from '../../src/raft/types.js';

/** What a replica of a conversation has on stable storage. */
interface Stored {
  hardState: RaftStored['hardState'];
  base: RaftBase;
  entries: RaftEntry[];
  applied: number;
}

const PARAMS = { ...RAFT_PARAMS, compactThreshold: 4 };

/**
 * Runs the protocol by commands and tells in words what each replica writes, sends and applies. Messages wait on the network
 * until they are delivered or lost. Commands are listed in `run`.
 */
export class Conversation {
  private readonly lines: string[] = [];
  private readonly disks = new Map<string, Stored>();
  private readonly replicas = new Map<string, Raft>();
  private readonly roles = new Map<string, string>();
  private network: RaftMessage[] = [];
  private nowMs = 0;

  /** Returns what the commands of a text make happen: the text again, with a trace under each command. */
  static of(text: string): string {
    const conversation = new Conversation();
    for (const line of text.split('\n')) {
      if (line.startsWith('    ')) continue;
      conversation.lines.push(line);
      if (line !== '' && !line.startsWith('#')) conversation.run(line.split(' '));
    }
    return conversation.lines.join('\n');
  }

  private run([command = '', a = '', b = '', ...rest]: string[]): void {
    try {
      this.act(command, a, b, rest);
    } catch (error) {
      if (!isDaosError(error)) throw error;
      this.tell(error.message);
    }
  }

  private act(command: string, a: string, b: string, rest: readonly string[]): void {
    switch (command) {
      case 'group':
        for (const id of [a, b, ...rest])
          if (id)
            this.start(
              id,
              [a, b, ...rest].filter((one) => one !== ''),
            );
        return;
      case 'join':
        return this.start(a, []);
      case 'campaign':
        return this.event(a, (raft) => raft.campaign(this.nowMs));
      case 'propose':
        return this.event(a, (raft) => void raft.propose(raft.term, Buffer.from(b)));
      case 'add':
        return this.event(a, (raft) => raft.changeMembers({ add: b }, this.nowMs));
      case 'remove':
        return this.event(a, (raft) => raft.changeMembers({ remove: b }, this.nowMs));
      case 'transfer':
        return this.event(a, (raft) => raft.transferTo(b, this.nowMs));
      case 'wait':
        this.nowMs += Number(a);
        for (const id of this.replicas.keys()) this.event(id, (raft) => raft.tick(this.nowMs));
        return;
      case 'deliver':
        return this.deliver((message) => a === '' || (message.from === a && (b === '' || message.to === b)), a === '');
      case 'lose':
        this.network = this.network.filter(({ from, to }) => !(from === a && (b === '' || to === b)));
        return;
      case 'crash':
        this.replicas.delete(a);
        this.network = this.network.filter(({ to }) => to !== a);
        return;
      case 'restart':
        return this.boot(a);
      case 'dictate':
        return this.dictate(a);
      default:
        throw new RangeError(`no command "${command}"`);
    }
  }

  private start(id: string, members: readonly string[]): void {
    this.disks.set(id, { hardState: { term: 0, vote: undefined }, base: { index: 0, term: 0, members }, entries: [], applied: 0 });
    this.boot(id);
  }

  private boot(id: string): void {
    const stored = this.disk(id);
    // In order of their names: a loses patience first, after 7 s without a leader, then b after 8.75 s, ...
    const patience = [...this.disks.keys()].sort().indexOf(id) / 4;
    const random = { next: () => patience, below: () => 0, bytes: (length: number) => Buffer.alloc(length) };
    this.replicas.set(id, new Raft({ id, params: PARAMS, random, stored: { ...stored, entries: [...stored.entries] }, nowMs: this.nowMs }));
    this.event(id, (raft) => raft.tick(this.nowMs));
  }

  private dictate(id: string): void {
    const disk = this.disk(id);
    const last = disk.entries.at(-1) ?? disk.base;
    disk.entries.push({ index: last.index + 1, term: last.term, kind: 'members', data: membersEncode([id]) });
    disk.hardState = { term: disk.hardState.term + 1, vote: id };
  }

  private deliver(chosen: (message: RaftMessage) => boolean, untilQuiet: boolean): void {
    do {
      const passing = this.network.filter(chosen);
      this.network = this.network.filter((message) => !chosen(message));
      for (const message of passing) if (this.replicas.has(message.to)) this.event(message.to, (raft) => raft.step(message, this.nowMs));
    } while (untilQuiet && this.network.length > 0);
  }

  /** Something happens to a replica, which then does all that it has to. */
  private event(id: string, happen: (raft: Raft) => void): void {
    const raft = this.replicas.get(id);
    if (!raft) return;
    happen(raft);
    for (;;) {
      const output = raft.take(this.nowMs);
      this.tellRole(id, raft);
      this.post(output.messages, raft);
      if (output.write) this.write(id, output.write);
      raft.written(output);
      for (const entry of output.apply) this.tell(`${id} applies ${entryText(entry)}`);
      const applied = output.apply.at(-1)?.index;
      if (applied !== undefined) raft.applied((this.disk(id).applied = applied));
      if (output.snapshot?.content) {
        const { base } = output.snapshot.content;
        Object.assign(this.disk(id), { base, entries: [], applied: base.index });
        this.tell(`${id} takes over the state after entry ${base.index}`);
        raft.installed(output.snapshot, base);
      }
      this.post(output.replies, raft);
      if (output.change?.kind === 'abandoned') this.tell(`${id} gives up the new member`);
      if (!output.write && output.apply.length === 0 && !output.snapshot) return;
    }
  }

  private write(id: string, { hardState, truncateFrom, entries, base }: RaftWrite): void {
    const disk = this.disk(id);
    const what: string[] = [];
    if (hardState) what.push(`term ${hardState.term}${hardState.vote ? `, vote for ${hardState.vote}` : ''}`);
    if (truncateFrom !== undefined) what.push(`no entries from ${truncateFrom} on`);
    for (const entry of entries) what.push(entryText(entry));
    if (base) what.push(`no entries up to ${base.index}`);
    if (hardState) disk.hardState = hardState;
    disk.entries = disk.entries.filter(({ index }) => index < (truncateFrom ?? Infinity)).concat(entries);
    if (base) Object.assign(disk, { base, entries: disk.entries.filter(({ index }) => index > base.index) });
    this.tell(`${id} writes ${what.join('; ')}`);
  }

  private post(messages: readonly RaftMessage[], raft: Raft): void {
    for (const message of messages) {
      const index = raft.log.applied;
      const base = { index, term: raft.log.termAt(index) ?? 0, members: raft.log.membersAt(index) };
      const full = message.kind === 'snapshot' ? { ...message, content: { base, data: Buffer.alloc(0), isLast: true } } : message;
      this.tell(`${message.from} -> ${message.to}: ${messageText(full)}`);
      this.network.push(full);
    }
  }

  private tellRole(id: string, raft: Raft): void {
    const role = `${raft.role} in term ${raft.term}`;
    if (this.roles.get(id) !== role && raft.term > 0) this.tell(`${id} is ${role}`);
    this.roles.set(id, role);
  }

  private disk(id: string): Stored {
    const disk = this.disks.get(id);
    if (!disk) throw new RangeError(`no replica ${id}`);
    return disk;
  }

  private tell(text: string): void {
    this.lines.push(`    ${text}`);
  }
}

function entryText({ index, term, kind, data }: RaftEntry): string {
  const what =
    kind === 'debut' ? 'debut' : kind === 'members' ? `members ${membersDecode(data).join(' ')}` : `"${Buffer.from(data).toString()}"`;
  return `${index}:${what}@${term}`;
}

function messageText(message: RaftMessage): string {
  const term = `[${message.term}]`;
  switch (message.kind) {
    case 'vote':
      return `${term} ${message.isPre ? 'would you vote' : 'vote'} for me? my log ends with ${message.lastIndex}@${message.lastTerm}${message.isTransfer ? ', despite your promise' : ''}`;
    case 'voteReply':
      return `${term} ${message.isGranted ? 'yes' : 'no'}`;
    case 'append':
      return `${term} after ${message.prevIndex}@${message.prevTerm}: ${message.entries.map(entryText).join(' ') || 'nothing'}; committed ${message.commit}`;
    case 'appendReply':
      return message.isAccepted
        ? `${term} I have ${message.index}`
        : `${term} not after ${message.index}; try ${message.hintIndex}@${message.hintTerm}`;
    case 'snapshot':
      return `${term} the state after entry ${message.content?.base.index}`;
    case 'snapshotReply':
      return `${term} part ${message.part}, please`;
    case 'timeoutNow':
      return `${term} take over`;
    case 'presence':
      return `${term} I have no leader; my log ends with ${message.lastIndex}@${message.lastTerm}`;
  }
}
