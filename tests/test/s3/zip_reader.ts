// Reads ZIP files with Python's zipfile, which shares no code with the gateway's writer.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const SCRIPT = `
import json, sys, zipfile
def content(archive, info):
    with archive.open(info) as file:
        last = b''
        while block := file.read(1 << 24):
            last = (last + block[-32:])[-32:]
        return last.decode('latin1')
with zipfile.ZipFile(sys.argv[1]) as archive:
    json.dump([[info.orig_filename, info.file_size, content(archive, info)] for info in archive.infolist()], sys.stdout)
`;

/** The name, the size and the last 32 bytes of each entry. It fails at a wrong checksum. */
export async function readZip(path: string): Promise<[name: string, size: number, end: string][]> {
  const { stdout } = await promisify(execFile)('python3', ['-c', SCRIPT, path], { maxBuffer: 2 ** 26 });
  return JSON.parse(stdout) as [string, number, string][];
}
