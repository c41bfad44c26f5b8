import { DfsHandle } from './handle.js';

/** A FIFO, a socket or a device file: a name with attributes, which the kernels of those who mount the container give a meaning. */
export class DfsSpecial extends DfsHandle {}
