#!/usr/bin/env node
import { main } from '../dist/src/count_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('count_perf', main);
