import { execFileSync } from 'node:child_process';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { ZipStream } from '../src/extensions/zip_stream.js';

const MIB = 2 ** 20;
const FILE = { mtime: new Date(1_700_000_001_000), mode: 0o100750 };
/** Prints each entry's name, mode, content and the seconds of its extended timestamp. */
const DESCRIBE = `
import io, json, struct, sys, zipfile
archive = zipfile.ZipFile(io.BytesIO(sys.stdin.buffer.read()))
seconds = lambda extra: struct.unpack_from('<I', extra, extra.index(b'UT') + 5)[0]
print(json.dumps([[i.filename, i.external_attr >> 16, archive.read(i).decode(), seconds(i.extra)] for i in archive.infolist()]))
`;

it('a ZIP file keeps names, modes and times, and the content of a reused buffer', async () => {
  const zip = new ZipStream();
  const bytes = buffer(zip.output);
  function* reused() {
    const block = Buffer.alloc(2);
    for (const letter of 'abc') yield block.fill(letter);
  }
  await zip.addDirectory('empty/', FILE.mtime);
  await zip.addFile(' ü ', { ...FILE, size: 6 }, reused());
  await zip.addFile('ü', { ...FILE, size: 0 }, []);
  await zip.end();
  expect(JSON.parse(execFileSync('python3', ['-c', DESCRIBE], { input: await bytes, encoding: 'utf8' }))).toEqual([
    ['empty/', 0o40755, '', 1_700_000_001],
    [' ü ', FILE.mode, 'aabbcc', 1_700_000_001],
    ['ü', FILE.mode, '', 1_700_000_001],
  ]);
});

it('a file is read no faster than the ZIP file, and no further when that is destroyed', async () => {
  const zip = new ZipStream();
  let count = 0;
  function* blocks() {
    while (count++ < 100) yield Buffer.alloc(MIB);
  }
  const adding = zip.addFile('large', { ...FILE, size: 100 * MIB }, blocks());
  await sleep(100);
  zip.output.destroy();
  await expect(adding).rejects.toThrow('aborted');
  expect(count).toBeLessThan(8);
});

it('a file that ends before its size fails', async () => {
  const zip = new ZipStream();
  zip.output.resume();
  await expect(zip.addFile('short', { ...FILE, size: 5 }, [Buffer.from('four')])).rejects.toThrow('size');
});
