#!/usr/bin/env node
// Shell completion for `kubectl kvorum`. kubectl runs this script with the arguments typed so far.
process.argv.splice(2, 0, '__complete', '--');
await import('./kvorum.mjs');
