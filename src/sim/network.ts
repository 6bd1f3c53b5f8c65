/**
 * The simulated network: hosts, the connections between them, and network faults. Each process gets
 * a Transport, and the code that drives the simulation calls the fault methods.
 */
import { RingletError } from "../base/errors.ts";
import type { Timer } from "../base/runtime.ts";
import type { ByteStream, Listener } from "../transport/stream.ts";
import type { PeerAddress, Transport } from "../transport/transport.ts";
import { Connection, type ConnectionNetwork, type Side } from "./network/connection.ts";
import type { PathModel } from "./network/pipe.ts";
import type { SharedLink } from "./network/shared-link.ts";
import type { SimProcess } from "./process.ts";
import type { Random } from "./random.ts";
import type { World } from "./world.ts";

export interface NetworkOptions {
  /** Returns the latency and bandwidth model for one direction between two hosts. */
  readonly path: (from: string, to: string) => PathModel;
}

/** A healthy datacenter network, for tests that do not depend on network behaviour. */
export const CALM_PATH: PathModel = {
  latencyMs: 0.1,
  jitterMs: 0.1,
  tailChance: 0,
  tailMs: 0,
  bandwidth: 100_000,
  windowBytes: 256 * 1024,
  cutChance: 0,
};

/** Delay before a dial retransmits its first segment, in ms. The delay doubles with each retry. */
const DIAL_RETRY_MS = 1000;
const FIRST_FREE_PORT = 40_000;

const BLOCK_BYTES = 64 * 1024;
/** Data longer than this gets its own buffer. */
const MOST_SHARED_BYTES = 4096;

interface Place {
  readonly process: SimProcess;
  readonly accept: (stream: ByteStream) => void;
}

export class Network implements ConnectionNetwork {
  readonly #world: World;
  readonly #options: NetworkOptions;
  readonly #places = new Map<string, Place>();
  readonly #connections = new Set<Connection>();
  /** The blocked directions, as "from>to", with the number of active blocks for each. */
  readonly #blocked = new Map<string, number>();
  /** The additional latency in ms and the shared link of each direction, keyed by "from>to". */
  readonly #delays = new Map<string, number>();
  readonly #links = new Map<string, SharedLink>();
  readonly #down = new Set<string>();
  readonly #refusing = new Set<string>();
  #nextPort = FIRST_FREE_PORT;
  #nextId = 1;
  readonly #dials: Random;
  /**
   * Most writes are short, so data in flight is copied into shared blocks. Each byte of a block is
   * used only once.
   */
  #block = new Uint8Array(0);
  #used = 0;

  constructor(world: World, options: NetworkOptions) {
    this.#world = world;
    this.#options = options;
    this.#dials = world.random.fork("dials");
  }

  get nowMs(): number {
    return this.#world.nowMs;
  }

  /** The connections that are open on at least one side, oldest first. */
  get connections(): ReadonlySet<Connection> {
    return this.#connections;
  }

  /** Returns the transport with which a process on `host` dials and listens. */
  transport(process: SimProcess, host: string): Transport {
    return {
      dial: (address, timeoutMs) => this.#dial(process, host, address, timeoutMs),
      listen: (address, accept) => this.#listen(process, { host, port: address.port }, accept),
    };
  }

  /**
   * Blocks all traffic from one host to another. Each call must be undone by its own call to
   * unblock().
   */
  block(from: string, to: string): void {
    const direction = `${from}>${to}`;
    this.#blocked.set(direction, (this.#blocked.get(direction) ?? 0) + 1);
  }

  unblock(from: string, to: string): void {
    const direction = `${from}>${to}`;
    const times = (this.#blocked.get(direction) ?? 0) - 1;
    if (times > 0) {
      this.#blocked.set(direction, times);
      return;
    }
    this.#blocked.delete(direction);
    for (const connection of this.between(from, to)) connection.wake();
  }

  /** Adds `byMs` to the latency from one host to another. A negative value takes it back. */
  delay(from: string, to: string, byMs: number): void {
    const direction = `${from}>${to}`;
    this.#delays.set(direction, (this.#delays.get(direction) ?? 0) + byMs);
  }

  /** Sends all traffic from one host to another through `link`. */
  route(from: string, to: string, link: SharedLink): void {
    this.#links.set(`${from}>${to}`, link);
  }

  /** Sets whether a host refuses new connections. */
  setRefusing(host: string, refusing: boolean): void {
    if (refusing) this.#refusing.add(host);
    else this.#refusing.delete(host);
  }

  /**
   * Cuts a machine's power. Its peers are not notified, and nothing reaches it until powerUp().
   * Data that it has already sent still arrives, truncated at a random byte. The caller must kill
   * the machine's processes afterwards.
   */
  powerDown(host: string): void {
    this.#down.add(host);
    for (const connection of [...this.#connections]) {
      connection.sideOf(host)?.vanish();
      if (connection.isOver) this.#connections.delete(connection);
    }
  }

  /** Restores a machine's power. Data sent on its old connections is answered with a reset. */
  powerUp(host: string): void {
    this.#down.delete(host);
    for (const connection of [...this.#connections]) {
      if (connection.sideOf(host) !== undefined) connection.wake();
    }
  }

  /** Returns the connections between two hosts. */
  between(one: string, other: string): Connection[] {
    return [...this.#connections].filter((connection) => {
      const hosts = [connection.dialler.side.host, connection.acceptor.side.host];
      return hosts.includes(one) && hosts.includes(other);
    });
  }

  isBlocked(from: string, to: string): boolean {
    // Fast path: this is called for every segment, and usually nothing is blocked.
    if (this.#blocked.size === 0 && this.#down.size === 0) return false;
    return this.#blocked.has(`${from}>${to}`) || this.#down.has(to);
  }

  path(from: string, to: string): PathModel {
    const path = this.#options.path(from, to);
    if (this.#delays.size === 0 && this.#links.size === 0) return path;
    const direction = `${from}>${to}`;
    const latencyMs = path.latencyMs + (this.#delays.get(direction) ?? 0);
    return { ...path, latencyMs, link: this.#links.get(direction) };
  }

  schedule(delayMs: number, what: string, task: () => void, owner?: SimProcess): Timer {
    return this.#world.schedule(delayMs, what, task, owner);
  }

  traceBytes(what: string, bytes: Uint8Array): void {
    this.#world.trace.bytes(what, bytes);
  }

  copy(bytes: Uint8Array): Uint8Array {
    const { length } = bytes;
    if (length > MOST_SHARED_BYTES) return bytes.slice();
    if (this.#used + length > this.#block.length) {
      this.#block = new Uint8Array(BLOCK_BYTES);
      this.#used = 0;
    }
    const copy = this.#block.subarray(this.#used, this.#used + length);
    this.#used += length;
    copy.set(bytes);
    return copy;
  }

  closed(connection: Connection): void {
    this.#connections.delete(connection);
  }

  #listen(
    process: SimProcess,
    at: PeerAddress,
    accept: (stream: ByteStream) => void,
  ): Promise<Listener> {
    const port = at.port === 0 ? this.#nextPort++ : at.port;
    const name = `${at.host}:${port}`;
    if (this.#places.get(name)?.process.isAlive === true) {
      return Promise.reject(new RingletError("LISTEN_IN_USE", `${name} is in use`));
    }
    const place = { process, accept };
    this.#places.set(name, place);
    const close = () => {
      if (this.#places.get(name) === place) this.#places.delete(name);
      return Promise.resolve();
    };
    process.onKill(close);
    return Promise.resolve({ host: at.host, port, close });
  }

  #dial(
    process: SimProcess,
    host: string,
    to: PeerAddress,
    timeoutMs: number,
  ): Promise<ByteStream> {
    return new Promise((resolve, reject) => {
      const name = `${to.host}:${to.port}`;
      let isOver = false;
      const fail = (code: string, text: string) => {
        if (isOver) return;
        isOver = true;
        timer.cancel();
        reject(new RingletError(code, `cannot connect to ${name}: ${text}`));
      };
      const timedOut = () => fail("DIAL_TIMEOUT", `no answer in ${timeoutMs} ms`);
      const timer = this.schedule(timeoutMs, `dial ${name} times out`, timedOut, process);
      const answer = (what: string, task: () => void) =>
        this.schedule(this.#latency(to.host, host), what, task, process);
      const knock = (retryMs: number) => {
        if (isOver || !process.isAlive) return;
        if (this.isBlocked(host, to.host) || this.isBlocked(to.host, host)) {
          this.schedule(retryMs, `dial ${name} again`, () => knock(retryMs * 2));
          return;
        }
        const place = this.#places.get(name);
        if (place === undefined || this.#refusing.has(to.host)) {
          answer(`dial ${name} refused`, () => fail("DIAL_REFUSED", "connection refused"));
          return;
        }
        const connection = this.#connect(process, host, to, place);
        answer(`dialled ${name}`, () => {
          if (isOver) {
            connection.dialler.destroy();
            return;
          }
          isOver = true;
          timer.cancel();
          resolve(connection.dialler);
        });
      };
      this.schedule(this.#latency(host, to.host), `dial ${name}`, () => knock(DIAL_RETRY_MS));
    });
  }

  /** Opens a connection. The listening process accepts it the next time that it runs. */
  #connect(process: SimProcess, host: string, to: PeerAddress, place: Place): Connection {
    const id = this.#nextId++;
    const dialler: Side = { process, host, port: this.#nextPort++ };
    const acceptor: Side = { process: place.process, host: to.host, port: to.port };
    const random = this.#world.random.fork(`connection ${id}`);
    const connection = new Connection(this, id, random, { dialler, acceptor });
    this.#connections.add(connection);
    const accept = () => place.accept(connection.acceptor);
    this.schedule(0, `accept ${dialler.host}:${dialler.port}`, accept, place.process);
    return connection;
  }

  #latency(from: string, to: string): number {
    const { latencyMs, jitterMs } = this.path(from, to);
    return latencyMs + this.#dials.exponential(jitterMs);
  }
}
