#!/usr/bin/env node
import { main } from '../dist/src/compare_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('compare_perf', main);
