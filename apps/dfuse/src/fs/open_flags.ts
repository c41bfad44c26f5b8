import { constants } from 'node:fs';

export const { O_APPEND, O_DIRECT, O_EXCL, O_RDONLY, O_TRUNC, O_WRONLY } = constants;
export const O_ACCMODE = 3;
/** A program that opens a file with one of these wants each write stored when it returns. O_SYNC includes O_DSYNC. */
export const WRITES_THROUGH = constants.O_DSYNC | constants.O_DIRECT;
