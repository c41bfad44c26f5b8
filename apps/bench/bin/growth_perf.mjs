#!/usr/bin/env node
import { main } from '../dist/src/growth_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('growth_perf', main);
