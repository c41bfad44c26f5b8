#!/usr/bin/env node
import { main } from '../dist/src/s3_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('s3_perf', main);
