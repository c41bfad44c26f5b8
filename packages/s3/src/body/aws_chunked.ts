import { createHash, type Hash } from 'node:crypto';

import type { SignatureChain } from '../access/signature_v4.js';
import { S3Error } from '../errors.js';

const LINE_BYTES_MAX = 512;
/** A checksum, a signature, and the empty lines that some clients put between them. */
const TRAILER_LINES_MAX = 8;
const LF = 0x0a;
const CHUNK_HEAD = /^([0-9a-fA-F]{1,12})(?:;chunk-signature=(\w+))?\r$/;
const TRAILER_SIGNATURE = 'x-amz-trailer-signature';

export type ChunkVerifier = Pick<SignatureChain, 'verifyChunk' | 'verifyTrailer'>;

/**
 * Decodes `Content-Encoding: aws-chunked`: chunks of `SIZE[;chunk-signature=HEX] CRLF DATA CRLF`, the last of size 0, and then trailers.
 * It buffers only lines. Data is returned before its signature is verified, so nothing may be published until `end` has returned.
 */
export class AwsChunkedDecoder {
  private state: 'head' | 'data' | 'dataEnd' | 'trailer' = 'head';
  private line = '';
  private remainingBytes = 0;
  private chunk: { readonly sha256: Hash; readonly signature: string } | undefined;
  private readonly trailerLines: string[] = [];

  /** `verifier` is undefined for unsigned chunks. */
  constructor(private readonly verifier: ChunkVerifier | undefined) {}

  /** Returns the data in `bytes`, without copying it. */
  push(bytes: Buffer): Buffer[] {
    const data: Buffer[] = [];
    for (let at = 0; at < bytes.length;) {
      if (this.state === 'data') {
        const piece = bytes.subarray(at, at + this.remainingBytes);
        this.chunk?.sha256.update(piece);
        data.push(piece);
        at += piece.length;
        this.remainingBytes -= piece.length;
        if (this.remainingBytes === 0) this.endChunk('dataEnd');
        continue;
      }
      const lineEnd = bytes.indexOf(LF, at);
      const end = lineEnd < 0 ? bytes.length : lineEnd;
      if (this.line.length + end - at > LINE_BYTES_MAX) throw malformed(`a line has more than ${LINE_BYTES_MAX} bytes`);
      this.line += bytes.toString('latin1', at, end);
      at = end + 1;
      if (lineEnd >= 0) this.endLine();
    }
    return data;
  }

  /** Returns the trailers, by lowercase name. */
  end(): Map<string, string> {
    if (this.state !== 'trailer' || this.line !== '') throw malformed('it ends early');
    const trailers = new Map<string, string>();
    for (const line of this.trailerLines.filter((text) => text !== '')) {
      const [, name, value] = /^([\w-]+):(.*)$/.exec(line) ?? [];
      if (name === undefined || value === undefined) throw new S3Error('MalformedTrailerError', 'A trailer is not of the form NAME:VALUE.');
      trailers.set(name.toLowerCase(), value.trim());
    }
    const signature = trailers.get(TRAILER_SIGNATURE) ?? '';
    trailers.delete(TRAILER_SIGNATURE);
    if (trailers.size > 0) this.verifier?.verifyTrailer([...trailers].map(([name, value]) => `${name}:${value}\n`).join(''), signature);
    return trailers;
  }

  private endLine(): void {
    const { line } = this;
    this.line = '';
    if (this.state === 'head') return this.startChunk(line);
    if (this.state === 'trailer') {
      if (this.trailerLines.push(line.trim()) > TRAILER_LINES_MAX)
        throw new S3Error('MalformedTrailerError', 'There are too many trailers.');
      return;
    }
    if (line !== '\r') throw malformed('a chunk is longer than its header says');
    this.state = 'head';
  }

  private startChunk(head: string): void {
    const [, size, signature = ''] = CHUNK_HEAD.exec(head) ?? [];
    if (size === undefined) throw malformed('a chunk header is not valid');
    this.remainingBytes = Number.parseInt(size, 16);
    this.chunk = this.verifier && { sha256: createHash('sha256'), signature };
    if (this.remainingBytes === 0) this.endChunk('trailer');
    else this.state = 'data';
  }

  private endChunk(next: 'dataEnd' | 'trailer'): void {
    if (this.chunk) this.verifier?.verifyChunk(this.chunk.sha256.digest('hex'), this.chunk.signature);
    this.state = next;
  }
}

function malformed(reason: string): S3Error {
  return new S3Error('IncompleteBody', `The aws-chunked body is malformed: ${reason}.`);
}
