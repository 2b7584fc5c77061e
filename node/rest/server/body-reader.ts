/**
 * Receives the request bodies of one connection in sequence, within a memory budget shared by all
 * connections.
 */
import type { Endpoint } from '../endpoint.js';
import { ChunkedBody, SizedBody, takeBufferedBody, type Body } from './body.js';
import type { RequestHead } from './request-head.js';

/** Memory budget for the request bodies of all connections. */
export interface BodyMemoryBudget {
  /** Reserves memory. Throws `overloaded` if the budget is exhausted. */
  reserve(bytes: number): void;
  release(bytes: number): void;
}

export class BodyReader {
  private body: Body | null = null;
  private reserved = 0;

  constructor(private readonly bodyMemory: BodyMemoryBudget) {}

  /** Fast path for a body that has already arrived in full, as most do. Returns null otherwise. */
  takeIfBuffered({ expect, contentLength }: RequestHead, unread: Buffer): Uint8Array | null {
    return expect !== null || contentLength === null ? null : takeBufferedBody(contentLength, unread);
  }

  begin(head: RequestHead, endpoint: Endpoint): void {
    const budget = { take: (bytes: number) => this.reserve(bytes) };
    this.body = head.isChunked
      ? new ChunkedBody(endpoint.bodyBytesMax, budget, () => endpoint.bodyTooLarge())
      : new SizedBody(head.contentLength ?? 0, budget);
  }

  /** Consumes the bytes that belong to the body and returns their count. Throws `KvorumError`. */
  push(bytes: Buffer): number {
    return this.body?.push(bytes) ?? 0;
  }

  /** Returns the body, or null if it is incomplete. Its memory stays reserved until `release`. */
  take(): Uint8Array | null {
    if (this.body?.isComplete !== true) return null;
    const value = this.body.value();
    this.body = null;
    return value;
  }

  release(): void {
    this.body = null;
    if (this.reserved === 0) return;
    this.bodyMemory.release(this.reserved);
    this.reserved = 0;
  }

  private reserve(bytes: number): void {
    this.bodyMemory.reserve(bytes);
    this.reserved += bytes;
  }
}
