type BufferViewConstructor = new (memory: ArrayBufferLike, byteOffset: number, length: number) => Buffer;

/** Creates a `Buffer` over existing memory. `Buffer.from` and `subarray` end in this constructor, after three calls that check arguments. */
export const BufferView = (Buffer as unknown as { readonly [Symbol.species]: BufferViewConstructor })[Symbol.species];
