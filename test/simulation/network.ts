/**
 * The simulated network, with one connection per pair of communicating processes. Links delay frames and, in
 * some runs, drop, duplicate and reorder them. Each direction is blocked separately, so partitions can be
 * partial or one-way. A connection breaks when one end receives nothing for `silentMs`, or when the remote
 * process dies.
 *
 * Frames are serialized to bytes, so processes share no state.
 */
import type { Coverage } from './coverage.js';
import type { SimulatedProcess } from './machine.js';
import { present } from './present.js';
import type { Random } from './random.js';
import type { Scheduler } from './scheduler.js';

/** One boot of a process, as seen by the network. */
export interface Endpoint {
  readonly name: string;
  /** The host of the process. Blocking and delays apply to the link between two hosts. */
  readonly place: string;
  readonly process: SimulatedProcess;
  /** Names of the peers to which the process maintains a connection. */
  readonly wanted: Set<string>;
  connected(peer: Endpoint): void;
  disconnected(peer: Endpoint): void;
  frame(peer: Endpoint, content: Frame): void;
}

export interface Frame {
  bytes: Uint8Array;
  /**
   * Whether the frame may be duplicated. TCP never does that, but the replication protocol must tolerate it.
   */
  repeatable: boolean;
  /**
   * Whether the frame may reach a later boot of its recipient, as relayed commands can. Other frames are tied
   * to the two boots that share the connection.
   */
  outlivesRun?: boolean;
}

export interface NetworkProfile {
  delayMs: number;
  jitterMs: number;
  lossChance: number;
  duplicateChance: number;
  reorderChance: number;
  /** Maximum extra delay of reordered and duplicated frames, in milliseconds. */
  lateMs: number;
  silentMs: number;
}

interface Stream {
  a: Endpoint;
  b: Endpoint;
  openAtA: boolean;
  openAtB: boolean;
  /** The ends whose output is blocked by a packet that does not arrive before the connection times out. */
  stuck: Set<Endpoint>;
}

const packetBytesMax = 1_448;
/** The minimum retransmission timeout of TCP on Linux. It doubles with each attempt. */
const retransmitMs = 200;
const monitorMs = 100;
const framesInFlightMax = 100_000;

function pairKey(x: string, y: string): string {
  return x < y ? `${x}|${y}` : `${y}|${x}`;
}

export class Network {
  /** Whether a blocked link refuses new connections, as a firewall's REJECT rule does, instead of dropping them. */
  refusesBlocked = false;
  private readonly endpoints = new Map<string, Endpoint>();
  private readonly streams = new Map<string, Stream>();
  private readonly blocked = new Set<string>();
  private readonly slowMs = new Map<string, number>();
  private readonly packetLoss = new Map<string, (packetBytes: number) => number>();
  private readonly lastArrival = new Map<string, number>();
  private readonly muteMs = new Map<string, number>();
  private inFlight = 0;

  constructor(
    private readonly scheduler: Scheduler,
    private readonly random: Random,
    private readonly coverage: Coverage,
    readonly profile: NetworkProfile,
  ) {
    this.scheduler.schedule(0, 'net monitor', () => this.monitor());
  }

  attach(endpoint: Endpoint): void {
    const before = this.endpoints.get(endpoint.name);
    if (before !== undefined) this.detach(before, true);
    this.endpoints.set(endpoint.name, endpoint);
  }

  /** Removes a terminated process. With `reset`, its host is still up, so peers notice immediately. */
  detach(endpoint: Endpoint, reset: boolean): void {
    if (this.endpoints.get(endpoint.name) === endpoint) this.endpoints.delete(endpoint.name);
    for (const stream of [...this.streams.values()]) {
      if (stream.a !== endpoint && stream.b !== endpoint) continue;
      const other = stream.a === endpoint ? stream.b : stream.a;
      if (stream.a === endpoint) stream.openAtA = false;
      else stream.openAtB = false;
      if (!reset || this.isBlocked(endpoint.place, other.place)) continue;
      this.scheduler.schedule(this.delay(endpoint.place, other.place), 'net reset', () =>
        this.close(stream, other),
      );
    }
  }

  endpoint(name: string): Endpoint | undefined {
    return this.endpoints.get(name);
  }

  /** Returns the remote endpoint, or null if the connection is not open on the side of `from`. */
  private otherEnd(from: Endpoint, to: string): Endpoint | null {
    const stream = this.streams.get(pairKey(from.name, to));
    if (stream === undefined) return null;
    if (stream.a === from) return stream.openAtA ? stream.b : null;
    return stream.b === from && stream.openAtB ? stream.a : null;
  }

  send(from: Endpoint, to: string, frame: Frame): void {
    const receiver = this.otherEnd(from, to);
    if (receiver === null) return;
    if (this.random.chance(this.profile.lossChance)) {
      this.coverage.count('message lost');
      return;
    }
    const { stuck } = present(this.streams.get(pairKey(from.name, to)));
    const lateMs = this.retransmissionMs(from.place, receiver.place, frame.bytes.length);
    if (lateMs > this.profile.silentMs) stuck.add(from);
    if (stuck.has(from)) return;
    this.deliverLater(from, receiver, frame, this.arrival(from.place, receiver.place, lateMs));
    if (frame.repeatable && this.random.chance(this.profile.duplicateChance)) {
      this.coverage.count('message duplicated');
      const again = this.delay(from.place, receiver.place) + this.random.between(0, this.profile.lateMs);
      this.deliverLater(from, receiver, frame, again);
    }
  }

  block(from: string, to: string): void {
    this.blocked.add(`${from}>${to}`);
  }

  unblock(from: string, to: string): void {
    this.blocked.delete(`${from}>${to}`);
  }

  isBlocked(from: string, to: string): boolean {
    return this.blocked.has(`${from}>${to}`);
  }

  slowDown(from: string, to: string, byMs: number): void {
    this.slowMs.set(`${from}>${to}`, byMs);
  }

  /** Drops packets below TCP, so that a loss delays its frame and all later ones. */
  dropPackets(from: string, to: string, chanceOf: (packetBytes: number) => number): void {
    this.packetLoss.set(`${from}>${to}`, chanceOf);
  }

  /** Whether no link is blocked. */
  get isFullyConnected(): boolean {
    return this.blocked.size === 0;
  }

  /** Removes all blocks, packet loss and extra delays. */
  heal(): void {
    this.blocked.clear();
    this.slowMs.clear();
    this.packetLoss.clear();
  }

  /** Breaks the connection between two processes, which then reconnect. */
  breakStream(x: string, y: string): void {
    const stream = this.streams.get(pairKey(x, y));
    if (stream === undefined) return;
    this.close(stream, stream.a);
    this.close(stream, stream.b);
  }

  /** Returns a random packet delay for the link, in milliseconds. */
  delay(from: string, to: string): number {
    const { delayMs, jitterMs } = this.profile;
    const tail = -Math.log(1 - this.random.next()) * jitterMs;
    return delayMs + tail + (this.slowMs.get(`${from}>${to}`) ?? 0);
  }

  /** Returns the delay of a frame. Only a loss of its last packet needs a timeout, because later packets reveal the others. */
  private retransmissionMs(from: string, to: string, bytes: number): number {
    const chance = this.packetLoss.get(`${from}>${to}`)?.(Math.min(bytes, packetBytesMax));
    if (chance === undefined) return 0;
    let lateMs = 0;
    while (lateMs <= this.profile.silentMs && this.random.chance(chance)) lateMs = 2 * lateMs + retransmitMs;
    return lateMs;
  }

  private arrival(from: string, to: string, lateMs: number): number {
    const delay = this.delay(from, to) + lateMs;
    if (this.random.chance(this.profile.reorderChance)) {
      this.coverage.count('message reordered');
      return delay + this.random.between(0, this.profile.lateMs);
    }
    const direction = `${from}>${to}`;
    const at = Math.max(this.scheduler.now + delay, this.lastArrival.get(direction) ?? 0);
    this.lastArrival.set(direction, at);
    return at - this.scheduler.now;
  }

  private deliverLater(from: Endpoint, to: Endpoint, frame: Frame, delayMs: number): void {
    if (this.inFlight >= framesInFlightMax) return;
    this.inFlight += 1;
    this.scheduler.mix(frame.bytes.length);
    this.scheduler.schedule(delayMs, 'frame', () => {
      this.inFlight -= 1;
      const receiver = frame.outlivesRun === true ? (this.endpoints.get(to.name) ?? to) : to;
      if (this.isBlocked(from.place, receiver.place) || !receiver.process.alive) return;
      if (this.otherEnd(receiver, from.name) !== from) return;
      receiver.process.enter(() => receiver.frame(from, frame));
    });
  }

  /** Closes unresponsive connections and opens missing ones. */
  private monitor(): void {
    for (const stream of [...this.streams.values()]) {
      this.watchSilence(stream, stream.a, stream.b);
      this.watchSilence(stream, stream.b, stream.a);
    }
    for (const one of this.endpoints.values()) {
      for (const name of one.wanted) {
        const other = this.endpoints.get(name);
        if (other !== undefined && other !== one) this.tryConnect(one, other);
      }
    }
    this.scheduler.schedule(monitorMs * this.random.between(0.5, 1.5), 'net monitor', () => this.monitor());
  }

  private watchSilence(stream: Stream, from: Endpoint, to: Endpoint): void {
    const direction = `${from.name}>${to.name}`;
    const open = stream.a === to ? stream.openAtA : stream.openAtB;
    const mute =
      open &&
      (this.isBlocked(from.place, to.place) ||
        stream.stuck.has(from) ||
        from.process.silent ||
        !this.isAttached(from));
    if (!mute) {
      this.muteMs.delete(direction);
      return;
    }
    const muteMs = (this.muteMs.get(direction) ?? 0) + monitorMs;
    this.muteMs.set(direction, muteMs);
    if (muteMs <= this.profile.silentMs) return;
    this.muteMs.delete(direction);
    this.coverage.count('connection timed out');
    this.close(stream, to);
    if (this.isBlocked(to.place, from.place)) return;
    this.scheduler.schedule(this.delay(to.place, from.place), 'net close', () => this.close(stream, from));
  }

  private isAttached(endpoint: Endpoint): boolean {
    return this.endpoints.get(endpoint.name) === endpoint;
  }

  /** Closes the connection at one end. */
  private close(stream: Stream, at: Endpoint): void {
    const other = stream.a === at ? stream.b : stream.a;
    const wasOpen = stream.a === at ? stream.openAtA : stream.openAtB;
    if (stream.a === at) stream.openAtA = false;
    else stream.openAtB = false;
    const key = pairKey(stream.a.name, stream.b.name);
    if (!stream.openAtA && !stream.openAtB && this.streams.get(key) === stream) this.streams.delete(key);
    if (wasOpen) at.process.enter(() => at.disconnected(other));
  }

  /** The handshake is padded, so it needs a link that can deliver full-size packets. */
  private passesHandshake(from: string, to: string): boolean {
    return !this.isBlocked(from, to) && this.packetLoss.get(`${from}>${to}`)?.(packetBytesMax) !== 1;
  }

  private tryConnect(one: Endpoint, other: Endpoint): void {
    if (one.process.silent || other.process.silent) return;
    if (!this.passesHandshake(one.place, other.place) || !this.passesHandshake(other.place, one.place))
      return;
    const before = this.streams.get(pairKey(one.name, other.name));
    const sameEnds = before !== undefined && this.isAttached(before.a) && this.isAttached(before.b);
    if (before !== undefined && sameEnds && before.openAtA && before.openAtB) return;
    if (!this.random.chance(0.7)) return;
    if (before !== undefined) {
      this.close(before, before.a);
      this.close(before, before.b);
    }
    const stream = { a: one, b: other, openAtA: true, openAtB: true, stuck: new Set<Endpoint>() };
    this.streams.set(pairKey(one.name, other.name), stream);
    this.muteMs.delete(`${one.name}>${other.name}`);
    this.muteMs.delete(`${other.name}>${one.name}`);
    one.process.enter(() => one.connected(other));
    other.process.enter(() => other.connected(one));
  }
}
