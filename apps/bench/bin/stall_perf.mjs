#!/usr/bin/env node
import { main } from '../dist/src/stall_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('stall_perf', main);
