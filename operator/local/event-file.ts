/**
 * Persists recent cluster events in a file, so that they survive a controller restart. This is best effort:
 * read and write errors are ignored.
 */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { parseStoredEvents, type StoredEvent } from '../events/event-log.js';

/** Delay before the event file is written, in milliseconds, so that a burst of events causes one write. */
const pauseMs = 500;

export class EventFile {
  private latest: readonly StoredEvent[] = [];
  private isWaiting = false;

  constructor(private readonly file: string) {}

  read(): StoredEvent[] {
    try {
      return parseStoredEvents(JSON.parse(readFileSync(this.file, 'utf8')));
    } catch {
      return [];
    }
  }

  write(events: readonly StoredEvent[]): void {
    this.latest = events;
    if (this.isWaiting) return;
    this.isWaiting = true;
    setTimeout(() => {
      const text = JSON.stringify(this.latest);
      const done = () => {
        this.isWaiting = false;
        if (JSON.stringify(this.latest) !== text) this.write(this.latest);
      };
      writeFile(this.file, text, { mode: 0o600 }).then(done, () => {
        this.isWaiting = false;
      });
    }, pauseMs).unref();
  }
}
