/**
 * Generates values, keys and messages that expose faults in parsers and buffers: random bytes, text
 * that looks like a protocol, and sizes around the boundaries of buffers. Repeated letters hide such
 * faults, because they contain no line break and look the same at every offset.
 *
 * Each result depends only on the arguments, so a checker can generate a value again instead of
 * storing it. This file imports nothing, so that scripts can use it without vitest or a build.
 */

/** Selects one of the possible results. A key's name or a counter is a good seed. */
export type Seed = number | string;

const KIB = 1024;
const MIB = 1024 * KIB;

/** The sizes at which Ringlet changes to another buffer, or divides data into parts. */
export const BOUNDARIES: readonly number[] = [
  KIB, // the largest block of a collection, and the longest word that is scanned whole
  2 * KIB, // a line of memcached, and long input of the RESP parser
  4 * KIB, // the first buffer of hints, of windows and of disk reads; gathered replies
  8 * KIB, // held output, and the head of an HTTP request
  16 * KIB, // the smallest pooled buffer, the blocks of pushes, and the buffers of dnode
  32 * KIB, // writes to a socket without a copy, and long replies in the client
  60 * KIB, // frames of merge effects and of forwarded connections
  64 * KIB, // a page of the kernel, a record of a link, a WebSocket message, and most batches
  128 * KIB, // frames in an outbox, and batches of a ring
  192 * KIB, // a read from a socket, and a part of a reply
  256 * KIB, // the kernel's output, blocks of input, and parts of frames, pushes and snapshots
  512 * KIB, // the area for hints, and the entries of a run
  768 * KIB, // a frame between shards
  MIB, // a pooled part of a reply, a write to a socket, and a large entry of the Raft log
  2 * MIB, // a read from the Raft log, and a slice of an object in a bucket
  4 * MIB, // the window between shards, and a transaction of the records file
  8 * MIB, // the large replies of one turn of the event loop
  16 * MIB, // the entries that wait for the Raft log, and the state of a hash
];

/** Text that a parser could mistake for the start or the end of a message. All of it is ASCII. */
export const LOOKALIKES: readonly string[] = [
  // Refusals and redirections
  "-CLUSTERDOWN The cluster is down\r\n",
  "-CLUSTERDOWN no leader; the command was not run\r\n",
  "-NOREPLICAS Not enough good replicas to write.\r\n",
  "-LOADING Redis is loading the dataset in memory\r\n",
  "-TRYAGAIN later\r\n",
  "-MOVED 3999 127.0.0.1:1\r\n",
  "-READONLY You can't write against a read only replica.\r\n",
  "-OOM command not allowed when used memory > 'maxmemory'.\r\n",
  "-NOAUTH Authentication required.\r\n",
  "-ERR unknown command\r\n",
  // RESP replies, pushes and requests
  "+OK\r\n",
  "+QUEUED\r\n",
  ":1\r\n",
  "$-1\r\n",
  "*-1\r\n",
  "_\r\n",
  "$0\r\n\r\n",
  "%1\r\n+key\r\n",
  "|1\r\n",
  ">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n",
  "*1\r\n$4\r\nPING\r\n",
  "*1\r\n$5\r\nMULTI\r\n",
  "*1\r\n$4\r\nQUIT\r\n",
  "*3\r\n$7\r\nPUBLISH\r\n$1\r\nc\r\n$1\r\nm\r\n",
  "*2\r\n$3\r\nGET\r\n$100000\r\n",
  // Sizes that are negative, wrap around, or are not numbers
  "$ ls\r\n",
  "* item\r\n",
  "$-7\r\n",
  "$\r\n",
  "$2147483648\r\n",
  "$4294967282\r\n",
  "*2147483647\r\n",
  "$18446744073709551616\r\n",
  "$?\r\n;4\r\n",
  // memcached
  "END\r\n",
  "STORED\r\n",
  "VALUE key 0 5\r\n",
  "VA 4294967295 f0\r\n",
  "SERVER_ERROR out of memory storing object\r\n",
  "set key 0 0 -1 noreply\r\n",
  "mn\r\n",
  // HTTP, server-sent events and dnode
  "HTTP/1.1 503 Service Unavailable\r\nContent-Length: -1\r\n\r\n",
  "POST / HTTP/1.1\r\nHost: localhost\r\n\r\n",
  "Transfer-Encoding: chunked\r\n\r\nffffffff\r\n",
  "0\r\n\r\n",
  "\n\ndata: {}\n\n",
  "   $2014$ 1 3 0 1 1 *1 d *4294967295\r\n",
  // Line breaks, terminators and quotes
  "\r\n",
  "\r",
  "\n",
  "\0\0\0\0\0\0\0\0",
  "\"'\\",
];

/**
 * Returns random bytes mixed with lookalikes, one of which may be at the very start. Use this by
 * default. Values of at least 8 bytes practically always differ if their seeds differ.
 */
export function unfriendlyBytes(seed: Seed, length: number): Buffer<ArrayBuffer> {
  return mixed(seed, length, ALL_BITS);
}

/**
 * Like unfriendlyBytes(), for clients that send and return strings. The text is ASCII with control
 * characters, so it has `length` bytes in UTF-8 and in Latin-1.
 */
export function unfriendlyText(seed: Seed, length: number): string {
  return mixed(seed, length, ASCII_BITS).toString("latin1");
}

/**
 * Returns `name`, a colon and up to 40 characters of unfriendlyText(). The addition has no braces,
 * so the key has the hash tag of `name`, if any. The text protocol of memcached has no such keys.
 */
export function unfriendlyKey(name: string): string {
  const length = 1 + (new Random(name).next() % 40);
  return `${name}:${unfriendlyText(name, length).replace(/[{}]/g, "\n")}`;
}

/** Returns bytes that cannot be compressed, like those of an image or an encrypted value. */
export function randomBytes(seed: Seed, length: number): Buffer<ArrayBuffer> {
  return new Random(seed).bytes(length, ALL_BITS);
}

/** Returns nothing but lookalikes, so that nearly every line starts like a message. */
export function protocolText(seed: Seed, length: number): string {
  const random = new Random(seed);
  let text = "";
  // The period is a prime, so that no two parts of a long text are equal.
  const period = Math.min(length, 65_521);
  while (text.length < period) text += LOOKALIKES[random.next() % LOOKALIKES.length];
  return "".padEnd(length, text.slice(0, period));
}

/** Returns the sizes from `min` to `max` that are a boundary, or one byte below or above it. */
export function boundarySizes(min: number, max: number): number[] {
  return BOUNDARIES.flatMap((size) => [size - 1, size, size + 1]).filter(
    (size) => size >= min && size <= max,
  );
}

/**
 * Returns a size from `min` to `max`. Most sizes are at a boundary, or so little below it that the
 * boundary falls on the value's end once a header is added. The others are spread logarithmically.
 */
export function unfriendlySize(seed: Seed, min: number, max: number): number {
  const random = new Random(seed);
  const boundaries = BOUNDARIES.filter((size) => size >= min && size <= max);
  const kind = random.next() % 4;
  let size: number;
  if (kind === 0 || boundaries.length === 0) {
    size = Math.round((min + 1) * ((max + 1) / (min + 1)) ** (random.next() / 2 ** 32)) - 1;
  } else {
    const distance = random.next() % (kind === 1 ? 3 : kind === 2 ? 16 : MAX_HEADER_BYTES);
    size = boundaries[random.next() % boundaries.length]! + 1 - distance;
  }
  return Math.min(max, Math.max(min, size));
}

/** The bytes that a protocol, a frame or a record usually adds to a value, at most. */
const MAX_HEADER_BYTES = 96;
/** The most random bytes between two lookalikes. */
const MAX_GAP_BYTES = 1024;
/** The bytes in the middle of a value that stay random, so that short values differ. */
const DISTINCT_BYTES = 8;
const ALL_BITS = -1;
const ASCII_BITS = 0x7f7f7f7f;
/** Each lookalike after a line break, where a parser that has lost its place would start again. */
const LINES = LOOKALIKES.map((text) => Buffer.from(`\r\n${text}`, "latin1"));

function mixed(seed: Seed, length: number, mask: number): Buffer<ArrayBuffer> {
  const random = new Random(seed);
  const bytes = random.bytes(length, mask);
  const middle = Math.max(0, (length - DISTINCT_BYTES) >> 1);
  const gapLimit = Math.min(MAX_GAP_BYTES, length);
  // Half of all values start with a lookalike, whose line break is before the start.
  let at = random.next() % 2 === 0 ? -2 : random.next() % gapLimit;
  while (at < length) {
    const line = LINES[random.next() % LINES.length]!;
    for (let index = 0; index < line.length && at < length; index++, at++) {
      if (at >= 0 && (at < middle || at >= middle + DISTINCT_BYTES)) bytes[at] = line[index]!;
    }
    at += random.next() % gapLimit;
  }
  return bytes;
}

/** Marsaglia's xorshift generator with 64 bits of state. */
class Random {
  #x = 0x811c9dc5 | 0;
  #y = 0x2545f491;

  constructor(seed: Seed) {
    const text = String(seed);
    for (let at = 0; at < text.length; at++) {
      this.#x = scrambled(this.#x + text.charCodeAt(at));
      this.#y = scrambled(this.#y ^ this.#x) || 1;
    }
  }

  /** Returns a whole number below 2 ** 32. */
  next(): number {
    const shifted = this.#x ^ (this.#x << 10);
    this.#x = this.#y;
    this.#y ^= (this.#y >>> 10) ^ shifted ^ (shifted >>> 13);
    return scrambled(this.#y) >>> 0;
  }

  /** Returns random bytes. Each group of four has only the bits of `mask`. */
  bytes(length: number, mask: number): Buffer<ArrayBuffer> {
    const words = new Int32Array(Math.ceil(length / 4));
    // A copy of next() on local variables, which is several times as fast.
    let x = this.next() | 0;
    let y = this.next() | 1;
    for (let at = 0; at < words.length; at++) {
      const shifted = x ^ (x << 10);
      x = y;
      y ^= (y >>> 10) ^ shifted ^ (shifted >>> 13);
      words[at] = y & mask;
    }
    return Buffer.from(words.buffer, 0, length);
  }
}

/** The finalizer of MurmurHash3. Each bit of the input changes half of the bits of the result. */
function scrambled(input: number): number {
  let bits = Math.imul(input ^ (input >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}
