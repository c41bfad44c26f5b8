// Creates, grows, writes and deletes blobs in a directory until it is killed, and prints the number of each that is flushed.
import { rmSync, writeSync } from 'node:fs';

import { BioFile } from '../../src/index.js';

const MIB = 1024 * 1024;

for (let number = 1; ; number++) {
  const file = await BioFile.create(`${process.argv[2]}/${number}`, MIB);
  await file.grow(34 * MIB);
  await Promise.all([file.write(33 * MIB, [Buffer.alloc(4096, number)]), file.flush()]);
  writeSync(1, `${number}\n`);
  await file.close();
  rmSync(`${process.argv[2]}/${number - 1}`, { force: true });
}
