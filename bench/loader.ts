// Fills a server with distinct keys over one pipelined connection, and checks that every reply is
// +OK.

import { ask, open, type Server } from "./servers.ts";

export interface Fill {
  readonly keys: number;
  readonly valueBytes: number;
  /** Maximum keys per second. Unlimited by default. */
  readonly perSecond?: number;
}

const REPLY = "+OK\r\n";
/** Maximum size of the requests in flight, in bytes, so that neither side is flooded. */
const WINDOW_BYTES = 1024 * 1024;
/** Maximum bytes per socket write, unless a single request is longer. */
const BATCH_BYTES = 64 * 1024;
/**
 * A paced fill catches up on at most BURST_MS of lost time, and has at most PACED_WINDOW_MS worth
 * of requests in flight.
 */
const BURST_MS = 2;
const PACED_WINDOW_MS = 8;

/**
 * Sets the keys 0 to `keys` - 1, in redis-benchmark's 16-byte format ("key:000000000042"). Throws
 * if a reply is not +OK, or if the server does not hold exactly `keys` keys afterwards. Stops early
 * once `isEnough` returns true. Resolves to the number of keys that were set.
 */
export async function fill(
  server: Server,
  { keys, valueBytes, perSecond }: Fill,
  isEnough: () => boolean = () => false,
): Promise<number> {
  const socket = await open(server.port);
  const requests = new Requests(keys, valueBytes);
  const windowRequests =
    perSecond === undefined
      ? Math.ceil(WINDOW_BYTES / requests.bytes)
      : Math.ceil((perSecond / 1000) * PACED_WINDOW_MS);
  const batchRequests = Math.ceil(BATCH_BYTES / requests.bytes);
  const allowance = new Allowance(perSecond ?? Number.POSITIVE_INFINITY);
  let answeredBytes = 0;

  const pump = () => {
    for (;;) {
      const window = windowRequests - (requests.written - Math.floor(answeredBytes / REPLY.length));
      const wanted = isEnough() ? 0 : Math.min(requests.left, window, batchRequests);
      const count = wanted > 0 ? allowance.take(wanted) : 0;
      if (count === 0) return;
      socket.write(requests.next(count));
    }
  };
  const pacer = perSecond === undefined ? undefined : setInterval(pump, 1);
  try {
    await new Promise<void>((resolve, reject) => {
      socket.on("error", reject);
      socket.on("end", () => reject(new Error(`${server.name} closed the connection`)));
      socket.on("data", (bytes: Buffer) => {
        if (!isReplies(bytes, answeredBytes)) {
          reject(new Error(`${server.name} answered a SET with ${bytes.subarray(0, 100)}`));
        }
        answeredBytes += bytes.length;
        if (answeredBytes === keys * REPLY.length) resolve();
        else pump();
        if (isEnough() && answeredBytes === requests.written * REPLY.length) resolve();
      });
      pump();
    });
  } finally {
    clearInterval(pacer);
    socket.destroy();
  }
  if (isEnough()) return requests.written;
  const held = await ask(server.port, "DBSIZE");
  if (held !== `:${keys}`) throw new Error(`${server.name} answered DBSIZE ${held}, not :${keys}`);
  return keys;
}

/** Generates one SET request per key, in an order that favours no server. */
class Requests {
  readonly bytes: number;
  written = 0;
  readonly #keys: number;
  readonly #request: Buffer;
  readonly #digitsEnd: number;
  #key = 0;

  constructor(keys: number, valueBytes: number) {
    const value = "x".repeat(valueBytes);
    this.#keys = keys;
    this.#request = Buffer.from(
      `*3\r\n$3\r\nSET\r\n$16\r\nkey:000000000000\r\n$${valueBytes}\r\n${value}\r\n`,
    );
    this.#digitsEnd = this.#request.indexOf("key:") + "key:000000000000".length;
    this.bytes = this.#request.length;
  }

  get left(): number {
    return this.#keys - this.written;
  }

  next(count: number): Buffer {
    const batch = Buffer.allocUnsafe(count * this.bytes);
    for (let start = 0; start < batch.length; start += this.bytes) {
      batch.set(this.#request, start);
      let at = start + this.#digitsEnd;
      for (let digits = this.#key; digits > 0; digits = Math.floor(digits / 10)) {
        batch[--at] = 48 + (digits % 10);
      }
      this.#key = (this.#key + STEP) % this.#keys;
    }
    this.written += count;
    return batch;
  }
}

/** A prime, and so coprime with any round number of keys. Stepping by it visits each key once. */
const STEP = 611_953;

/** A token bucket that limits requests to `perSecond`. */
class Allowance {
  readonly #perMs: number;
  #available = 0;
  #since = performance.now();

  constructor(perSecond: number) {
    this.#perMs = perSecond / 1000;
  }

  take(wanted: number): number {
    if (this.#perMs === Number.POSITIVE_INFINITY) return wanted;
    const now = performance.now();
    const earned = (now - this.#since) * this.#perMs;
    this.#since = now;
    this.#available = Math.min(this.#available + earned, BURST_MS * this.#perMs);
    const taken = Math.min(wanted, Math.floor(this.#available));
    this.#available -= taken;
    return taken;
  }
}

/**
 * Returns true if `bytes` continues a stream of +OK replies of which `before` bytes have already
 * arrived.
 */
function isReplies(bytes: Buffer, before: number): boolean {
  const phase = before % REPLY.length;
  return bytes.equals(REPLIES.subarray(phase, phase + bytes.length));
}

const REPLIES = Buffer.from(REPLY.repeat(64 * 1024));
