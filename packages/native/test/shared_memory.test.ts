import { execFileSync } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';

import { MemoryMailbox, sendSharedMemory, unmapSharedMemory } from '../src/internal.js';

const BYTES = 64 * 1024;
const TOKEN = randomBytes(16);

/** Arguments: the mailbox, the token, and the length of memory without seals; 0 sends no descriptor. */
const SEND_UNSEALED = `
import os, socket, sys
name, token, length = sys.argv[1], bytes.fromhex(sys.argv[2]), int(sys.argv[3])
memory = os.memfd_create('unsealed')
os.ftruncate(memory, length)
sender = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
sender.connect('\\0' + name)
sender.sendmsg([token], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, memory.to_bytes(4, sys.byteorder))] if length else [])`;

const withCode = (code: string): Error => expect.objectContaining({ code }) as Error;
const mappingCount = (): number => readFileSync('/proc/self/maps', 'latin1').split('/memfd:daos ').length - 1;
const descriptorCount = (): number => readdirSync('/proc/self/fd').length;

describe('shared memory', () => {
  let name: string;
  let mailbox: MemoryMailbox;
  let mapped: ArrayBuffer[];

  function send(token: Uint8Array = TOKEN): ArrayBuffer {
    const memory = sendSharedMemory(name, token, BYTES);
    mapped.push(memory);
    return memory;
  }

  function receive(length = BYTES): ArrayBuffer {
    const memory = mailbox.receive(TOKEN, length);
    mapped.push(memory);
    return memory;
  }

  beforeEach(() => {
    name = `daos/test/${randomUUID()}`;
    mailbox = new MemoryMailbox(name);
    mapped = [];
  });

  afterEach(() => {
    mailbox.close();
    mapped.forEach(unmapSharedMemory);
  });

  it('starts as zeros, and is the same for the sender and the receiver', () => {
    const [sent, received] = [new Uint8Array(send()), new Uint8Array(receive())];
    expect(Buffer.alloc(BYTES).equals(received)).toBe(true);
    sent[0] = 1;
    received[BYTES - 1] = 2;
    expect([received[0], sent[BYTES - 1]]).toEqual([1, 2]);
  });

  it('keeps no descriptor open', () => {
    const before = descriptorCount();
    send();
    receive();
    expect(descriptorCount()).toBe(before);
  });

  it('is unmapped at once, and stays valid for the other side', () => {
    const before = mappingCount();
    const [sent, received] = [send(), receive()];
    const view = new Uint8Array(sent).fill(5);
    expect(mappingCount()).toBe(before + 2);
    unmapSharedMemory(sent);
    expect([mappingCount(), view.length, new Uint8Array(received)[0]]).toEqual([before + 1, 0, 5]);
  });

  it('fails with ECONNREFUSED when the mailbox is closed', () => {
    mailbox.close();
    expect(send).toThrow(withCode('ECONNREFUSED'));
  });

  it('fails with EAGAIN instead of waiting for a sender, or for a receiver whose mailbox is full', () => {
    expect(receive).toThrow(withCode('EAGAIN'));
    const queueMax = Number(readFileSync('/proc/sys/net/unix/max_dgram_qlen', 'latin1'));
    expect(() => Array.from({ length: queueMax + 2 }, () => send())).toThrow(withCode('EAGAIN'));
  });

  it.each([
    ['another', randomBytes(TOKEN.length)],
    ['a shorter', TOKEN.subarray(0, -1)],
    ['a longer', Buffer.concat([TOKEN, TOKEN])],
  ])('is refused with %s token', (_, token) => {
    send(token);
    expect(receive).toThrow(withCode('EACCES'));
  });

  it('is refused with another length', () => {
    send();
    expect(() => receive(2 * BYTES)).toThrow(withCode('EINVAL'));
  });

  it.each([
    ['it could be truncated', BYTES, 'EINVAL'],
    ['the message has no descriptor', 0, 'EBADF'],
  ])('is refused if %s', (_, length, code) => {
    execFileSync('python3', ['-c', SEND_UNSEALED, name, TOKEN.toString('hex'), String(length)]);
    const before = descriptorCount();
    expect(receive).toThrow(withCode(code));
    expect(descriptorCount()).toBe(before);
  });
});
