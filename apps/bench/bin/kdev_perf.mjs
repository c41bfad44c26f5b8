#!/usr/bin/env node
import { main } from '../dist/src/kdev_perf.js';
import { runMain } from '../dist/src/run_main.js';

await runMain('kdev_perf', main);
