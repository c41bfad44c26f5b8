#!/usr/bin/env node
import { main } from '../dist/src/release_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('release_perf', main);
