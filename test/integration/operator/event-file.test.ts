import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import type { StoredEvent } from '../../../operator/events/event-log.js';
import { EventFile } from '../../../operator/local/event-file.js';
import { until } from '../../support/until.js';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-events-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const event = (text: string): StoredEvent => ({ at: 7, severity: 'info', reason: 'R', text });

it('the event file persists the latest cluster events for the next controller', async () => {
  const file = path.join(directory, 'events');
  const events = new EventFile(file);
  expect(events.read()).toEqual([]);
  events.write([event('first')]);
  events.write([event('first'), event('second')]);
  await until(() => new EventFile(file).read().length >= 2);
  expect(new EventFile(file).read().map(({ text }) => text)).toEqual(['first', 'second']);
});

it('a corrupt event file is treated as empty', () => {
  const file = path.join(directory, 'events');
  writeFileSync(file, '[{"at":');
  expect(new EventFile(file).read()).toEqual([]);
});
