/** Interfaces of a system under test: how to start it locally, its client endpoints, and its guarantees. */
import type { Connection } from '../wire/connection.js';
import type { ProcessGroup } from './process-group.js';

/** A client endpoint: one way of connecting to a system, such as a protocol and routing strategy. */
export interface Door {
  /** Short name shown in tables, unique across all systems. */
  name: string;
  /** Label for chart legends. */
  title: string;
  /** Returns a connection for the client with the given index. */
  connect(client: number): Promise<Connection>;
}

export interface RunningSystem {
  processes: ProcessGroup;
  doors: Door[];
}

export interface System {
  name: string;
  /** One-line descriptions of the guarantees for acknowledged writes and for reads. */
  promise: { write: string; read: string };
  /** Required executable and its Debian package, or null for Kvorum itself. */
  needs: { program: string; debianPackage: string } | null;
  /** Endpoint names, available before the system starts. */
  doors: readonly string[];
  /** Starts the system on up to 20 ports from `port`, with data in `folder`. Resolves when it is ready. */
  start(folder: string, port: number): Promise<RunningSystem>;
}
