/**
 * An independent sender and receiver for the entropy channel. They use only node:net and
 * node:crypto, and share no code with src/.
 */
import { createCipheriv, createDecipheriv } from "node:crypto";
import { connect, createServer, type Socket } from "node:net";

export interface PeerKey {
  readonly key: Buffer;
  readonly iv: Buffer;
}

export interface PeerSending {
  /** If undefined, chunks are not encrypted. */
  readonly key?: PeerKey | undefined;
  readonly headerSize?: number;
  readonly bufferSize?: number;
  /** Closes the connection after this many bytes. */
  readonly cutAt?: number;
  /** Keeps the sending side open and waits for the receiver to close. */
  readonly staysOpen?: boolean;
}

const u32 = (...values: number[]): Buffer => {
  const bytes = Buffer.alloc(4 * values.length);
  for (const [i, value] of values.entries()) bytes.writeUInt32BE(value, 4 * i);
  return bytes;
};

/** Yields all bytes that a sender writes. */
export function* peerStream(
  snapshot: Uint8Array,
  { key, headerSize = 1024, bufferSize = 16_384 }: PeerSending,
): Generator<Buffer> {
  yield u32(0x64640001, 1, headerSize, bufferSize, bufferSize + 1024);
  yield Buffer.concat([u32(snapshot.length, key ? 1 : 0), Buffer.alloc(headerSize - 8)]);
  for (let at = 0; at < snapshot.length; at += bufferSize) {
    const plain = snapshot.subarray(at, at + bufferSize);
    let body: Uint8Array = plain;
    if (key !== undefined) {
      const cipher = createCipheriv("aes-128-cbc", key.key, key.iv);
      body = Buffer.concat([cipher.update(plain), cipher.final()]);
    }
    yield u32(body.length);
    yield Buffer.from(body);
  }
}

/** Sends a snapshot, and resolves when the other side has closed. */
export async function peerSends(
  port: number,
  snapshot: Uint8Array,
  sending: PeerSending = {},
): Promise<void> {
  const bytes = Buffer.concat([...peerStream(snapshot, sending)]);
  await peerSaysBytes(port, bytes.subarray(0, sending.cutAt), sending.staysOpen);
}

/** Sends any bytes, and resolves when the other side has closed. */
export function peerSaysBytes(port: number, bytes: Uint8Array, staysOpen = false): Promise<void> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    // Data from the receiver is not part of the format.
    socket.on("data", () => {});
    socket.on("end", () => socket.end());
    // The receiver may close before it has read everything.
    socket.on("error", () => {});
    socket.on("close", () => resolve());
    socket.write(bytes);
    if (!staysOpen) socket.end();
  });
}

export interface PeerReceiver {
  readonly port: number;
  /** The complete snapshots received, in order. */
  readonly snapshots: readonly Buffer[];
  /** The errors found in the other, invalid snapshots. */
  readonly faults: readonly string[];
  /** The first words of each negotiation. */
  readonly negotiations: readonly (readonly number[])[];
  /** The ports that the senders used. */
  readonly senders: readonly string[];
  close(): void;
}

/** Starts a receiver for snapshots. */
export async function peerReceives(key?: PeerKey): Promise<PeerReceiver> {
  const snapshots: Buffer[] = [];
  const faults: string[] = [];
  const negotiations: number[][] = [];
  const senders: string[] = [];
  const take = (socket: Socket): void => {
    const received: Buffer[] = [];
    senders.push(`${socket.remoteAddress}:${socket.remotePort}`);
    socket.on("data", (bytes) => received.push(bytes));
    socket.on("error", (error) => faults.push(error.message));
    socket.on("end", () => {
      try {
        snapshots.push(readStream(Buffer.concat(received), key, negotiations));
      } catch (error) {
        faults.push(String(error));
      }
    });
  };
  const server = createServer(take);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  return { port, snapshots, faults, negotiations, senders, close: () => void server.close() };
}

function readStream(bytes: Buffer, key: PeerKey | undefined, negotiations: number[][]): Buffer {
  let at = 0;
  const take = (length: number): Buffer => {
    if (at + length > bytes.length) throw new Error(`it ends at ${bytes.length}`);
    at += length;
    return bytes.subarray(at - length, at);
  };
  const words = (count: number): number[] => {
    const taken = take(4 * count);
    return Array.from({ length: count }, (_, i) => taken.readUInt32BE(4 * i));
  };
  const negotiation = words(5);
  negotiations.push(negotiation);
  const [magic, command, headerSize = 0, bufferSize = 0, cipherSize = 0] = negotiation;
  if (magic !== 0x64640001 || command !== 1) throw new Error("no negotiation");
  if (headerSize < 8 || headerSize > 1024) throw new Error(`header_size ${headerSize}`);
  if (bufferSize < 1 || bufferSize > 5 * 1024 * 1024) throw new Error(`buffer_size ${bufferSize}`);
  if (cipherSize < 1 || cipherSize > 5 * 1024 * 1024) throw new Error(`cipher_size ${cipherSize}`);
  const [total = 0, flag] = words(2);
  if (flag !== (key ? 1 : 0)) throw new Error(`encrypt_flag ${flag}`);
  if (take(headerSize - 8).some((byte) => byte !== 0)) throw new Error("padding is not zero");
  const chunks: Buffer[] = [];
  for (let left = total; left > 0;) {
    const [length = 0] = words(1);
    if (length === 0 || length > cipherSize) throw new Error(`chunk of ${length}`);
    let plain = take(length);
    if (key !== undefined) {
      const decipher = createDecipheriv("aes-128-cbc", key.key, key.iv);
      plain = Buffer.concat([decipher.update(plain), decipher.final()]);
    }
    if (plain.length > bufferSize || plain.length > left) throw new Error("too long a chunk");
    chunks.push(plain);
    left -= plain.length;
  }
  if (at !== bytes.length) throw new Error("bytes are left over");
  return Buffer.concat(chunks);
}

/** Encodes commands as an append-only file. */
export function appendOnlyFile(...commands: (readonly (string | Buffer | number)[])[]): Buffer {
  const parts: Buffer[] = [];
  for (const command of commands) {
    parts.push(Buffer.from(`*${command.length}\r\n`));
    for (const word of command) {
      const bytes = typeof word === "object" ? word : Buffer.from(String(word));
      parts.push(Buffer.from(`$${bytes.length}\r\n`), bytes, Buffer.from("\r\n"));
    }
  }
  return Buffer.concat(parts);
}
