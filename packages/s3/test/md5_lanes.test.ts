import { createHash } from 'node:crypto';

import { seededRandom } from '@daos/gurt';
import { md5Update } from '@daos/native';

import { Md5Lanes } from '../src/body/md5_lanes.js';

const DATA = Buffer.from(seededRandom(1).bytes(1 << 16));
const md5 = (data: Uint8Array) => createHash('md5').update(data).digest();

/** `calls` has the streams and the length of each. */
function countingLanes() {
  const calls: [number, number][] = [];
  const lanes = new Md5Lanes((states, data, length) => {
    calls.push([states.length, length]);
    md5Update(states, data, length);
  });
  return { lanes, calls };
}

it('pads every length', () => {
  const lanes = new Md5Lanes();
  for (let length = 0; length <= 200; length++) {
    const stream = lanes.begin();
    stream.push(DATA.subarray(0, length), 0);
    expect(lanes.end(stream, 0)).toEqual(md5(DATA.subarray(0, length)));
  }
});

it.each([2, 3, 7])('digests %i streams in pieces of any length, and reads no buffer that it has passed', (count) => {
  const [lanes, random] = [new Md5Lanes(), seededRandom(count)];
  const streams = Array.from({ length: count }, () => ({ stream: lanes.begin(), expected: createHash('md5') }));
  const buffers: Uint8Array[] = [];
  for (let serial = 0; serial < 500; serial++) {
    const { stream, expected } = streams[random.below(count)]!;
    const buffer = random.bytes(random.below(serial % 2 === 0 ? 70 : 1000));
    buffers.push(buffer);
    expected.update(buffer);
    stream.push(buffer, serial);
    const inUse = lanes.advance(serial - 4);
    expect(inUse).toBeGreaterThan(serial - 4);
    for (const passed of buffers.slice(0, inUse)) passed.fill(0);
  }
  for (const { stream, expected } of streams) expect(lanes.end(stream, 500)).toEqual(expected.digest());
});

it('hashes three streams in one pass although their data arrives in turns', () => {
  const { lanes, calls } = countingLanes();
  for (const [serial, stream] of [lanes.begin(), lanes.begin(), lanes.begin()].entries()) {
    stream.push(DATA, serial);
    lanes.advance(-1);
  }
  expect(calls).toEqual([[3, DATA.length]]);
});

it('hashes a stream that is alone at once, and one beside a stalled stream when its data is due', () => {
  const { lanes, calls } = countingLanes();
  const stream = lanes.begin();
  stream.push(DATA, 1);
  expect(lanes.advance(0)).toBe(Infinity);
  lanes.begin();
  stream.push(DATA, 2);
  expect(lanes.advance(1)).toBe(2);
  expect(lanes.advance(2)).toBe(Infinity);
  expect(calls).toHaveLength(2);
});

it('refuses arguments with which the kernel would leave its buffers', () => {
  const state = new Int32Array(4);
  expect(() => md5Update([state], [DATA], 65)).toThrow(/whole blocks/);
  expect(() => md5Update([state], [DATA.subarray(0, 63)], 64)).toThrow(/shorter/);
  expect(() => md5Update([new Int32Array(3)], [DATA], 64)).toThrow(/another length/);
  expect(() => md5Update([state, state, state, state], [DATA, DATA, DATA, DATA], 64)).toThrow(/one to three/);
  expect(() => md5Update([state, state], [DATA], 64)).toThrow();
});
