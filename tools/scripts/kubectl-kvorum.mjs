#!/usr/bin/env node
// kubectl plugin (`kubectl kvorum`): runs the CLI against a cluster in Kubernetes.
process.argv.splice(2, 0, '--kube');
await import('./kvorum.mjs');
