/**
 * The `ui` command: serves the status page and the data browser at one local URL, and opens it in a browser.
 */
import { spawn } from 'node:child_process';
import type { Command } from 'commander';
import { AccessError } from '../../client/src/index.js';
import { findController, type ControllerLookupOptions } from '../connection/controller-discovery.js';
import { UsageError, type CommandOutcome } from '../exit-codes.js';
import { printNotice, writeResult } from '../output.js';
import { UiProxy } from '../ui-proxy.js';
import { resolveEndpoints, createFetch, readToken } from '../connection/connection-options.js';
import { fetchWorkerStatus } from '../connection/status-client.js';
import { createIntegerParser, sharedHelpTexts, type CommandActionFactory } from './command-definition.js';

interface UiOptions extends ControllerLookupOptions {
  port?: number;
  open: boolean;
}

/** Runs the proxy until the process is interrupted. */
async function ui(options: UiOptions): Promise<CommandOutcome> {
  const { kubeCluster, port = 0 } = options;
  const workers = resolveEndpoints(options);
  const fetch = createFetch(options);
  // Check that the cluster is reachable. An authentication error is accepted: the UI prompts for a token.
  await fetchWorkerStatus(options, '/v1/whoami').catch((error: unknown) => {
    if (!(error instanceof AccessError)) throw error;
  });
  const controller = await findController(options);
  const local = controller === null ? [] : [controller];
  const controllers = kubeCluster?.controllers ?? (() => Promise.resolve(local));
  const proxy = new UiProxy({ workers, controllers, fetch, readToken });
  await proxy.listen(port).catch((cause: unknown) => {
    throw new UsageError(`cannot listen on port ${port}: ${String(cause)}`, { cause });
  });
  const { address } = proxy;
  await writeResult(options, { address }, `${address}\n`);
  if (options.open) openBrowser(proxy.singleUseAddress);
  printNotice('keep this URL private, because it grants access to the cluster; press Ctrl-C to stop');
  return new Promise(() => undefined);
}

/** Opens the browser if a display is available. Failures are ignored, because the URL is also printed. */
function openBrowser(address: string): void {
  const { platform, env } = process;
  const hasDisplay = env.DISPLAY !== undefined || env.WAYLAND_DISPLAY !== undefined;
  if (platform === 'linux' && !hasDisplay) return;
  const programs: Partial<Record<NodeJS.Platform, string[]>> = {
    darwin: ['open'],
    win32: ['cmd', '/c', 'start', ''],
  };
  const [program = '', ...words] = programs[platform] ?? ['xdg-open'];
  const child = spawn(program, [...words, address], { detached: true, stdio: 'ignore' });
  child.on('error', () => undefined);
  child.unref();
}

/** Registers `ui`. */
export function addUiCommand(program: Command, action: CommandActionFactory): void {
  program
    .command('ui')
    .description('open the status page and the data browser through a local proxy')
    .option('--controller <URL>', sharedHelpTexts.controller)
    .option('--port <N>', 'local port of the proxy (default: a free port)', createIntegerParser(65_535))
    .option('--no-open', 'print the URL without opening a browser')
    .action(action('read', ui));
}
