// A connection to the Redis or Valkey server that is the source of a migration. It reads lines and
// raw bytes, because a snapshot transfer is not valid RESP.

import { SourceError, shortClause } from "../../backup/migration-errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { infoFieldsOf } from "../../base/info-fields.ts";
import type { Codec } from "../../codec/codec.ts";
import { clearTimeout, setTimeout } from "../../runtime/node/real-time.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";

export interface Source {
  /** The address, for messages. It never contains credentials. */
  readonly at: string;
  /** Connects to the source, or with the same settings to another node of its cluster. */
  dial(node?: HostPort): Promise<ByteStream>;
  /** Returns the current credentials. An empty string means that there is none. */
  login(): { readonly user: string; readonly password: string };
  /** Says where the user sets the credentials. */
  readonly loginAdvice: string;
  /** Says what to check if the source closes a new connection without a reply. */
  readonly tlsAdvice: string;
}

/** A source that sends nothing for this long is considered lost, as with Redis's repl-timeout. */
const SILENCE_MS = 60_000;
/** The limit for a line, and for the reply to INFO. */
const MAX_REPLY_BYTES = 1024 * 1024;

export class SourceConnection implements StreamHandler {
  readonly #source: Source;
  readonly #stream: ByteStream;
  readonly #codec: Codec;
  readonly #silenceMs: number;
  readonly #chunks: Buffer[] = [];
  #wake: (() => void) | undefined;
  #failure: SourceError | undefined;

  private constructor(source: Source, stream: ByteStream, codec: Codec, silenceMs: number) {
    this.#silenceMs = silenceMs;
    this.#source = source;
    this.#stream = stream;
    this.#codec = codec;
    stream.start(this);
  }

  /** Connects and authenticates. Rejects with SourceError. */
  static async open(
    source: Source,
    codec: Codec,
    silenceMs = SILENCE_MS,
  ): Promise<SourceConnection> {
    const stream = await source.dial().catch((cause: Error) => {
      const text = `the source at ${source.at} cannot be reached: ${shortClause(cause.message)}`;
      throw new SourceError("MIGRATION_SOURCE_LOST", text, { cause });
    });
    const connection = new SourceConnection(source, stream, codec, silenceMs);
    try {
      await connection.#logIn();
      return connection;
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  async #logIn(): Promise<void> {
    const { at, loginAdvice, tlsAdvice } = this.#source;
    const { user, password } = this.#source.login();
    if (password === "") this.send("PING");
    else this.send("AUTH", ...(user === "" ? [] : [user]), password);
    const reply = await this.line().catch((cause: SourceError) => {
      throw new SourceError(cause.code, `${cause.message}. ${tlsAdvice}`, { cause });
    });
    if (/^\+|^-NOPERM |without any password configured/.test(reply)) return;
    if (!reply.startsWith("-")) throw this.unexpected();
    if (password === "" && !reply.startsWith("-NOAUTH")) throw this.#refused("PING", reply);
    // Only the error code is shown, because the text may repeat the password.
    const code = /^-([A-Z]+) /.exec(reply)?.[1] ?? "ERR";
    throw new SourceError(
      "MIGRATION_SOURCE_REFUSED",
      `the source at ${at} refused the login (${code}). ${loginAdvice}`,
    );
  }

  send(...command: readonly string[]): void {
    if (this.#failure === undefined) this.#stream.write(this.#codec.writeRequest(command));
  }

  /** Runs a command whose reply is a string. Rejects with SourceError. */
  async ask(...command: readonly string[]): Promise<string> {
    this.send(...command);
    const line = await this.line();
    if (line.startsWith("+")) return line.slice(1);
    if (line.startsWith("-")) throw this.#refused(command[0]!, line);
    const length = Number(/^\$(\d+)$/.exec(line)?.[1]);
    if (!(length <= MAX_REPLY_BYTES)) throw this.unexpected();
    let bytes = await this.chunk();
    while (bytes.length < length + 2) bytes = Buffer.concat([bytes, await this.chunk()]);
    this.unread(bytes.subarray(length + 2));
    return bytes.toString("utf8", 0, length);
  }

  /** Returns the fields of INFO. */
  async info(...section: readonly string[]): Promise<Map<string, string>> {
    return infoFieldsOf(await this.ask("INFO", ...section));
  }

  /** Returns the number of a channel's subscribers, or undefined if PUBSUB is refused. */
  async subscribers(channel: string): Promise<number | undefined> {
    this.send("PUBSUB", "NUMSUB", channel);
    let line = await this.line();
    if (line.startsWith("-")) return undefined;
    // The array has the length and the name of the channel, and then the count.
    for (let left = 3; left > 0; left--) line = await this.line();
    if (!/^:\d+$/.test(line)) throw this.unexpected();
    return Number(line.slice(1));
  }

  /** Reads a line. Skips the empty lines that a server sends while it prepares a snapshot. */
  async line(): Promise<string> {
    for (;;) {
      let bytes = await this.chunk();
      while (!bytes.includes("\n")) {
        if (bytes.length > MAX_REPLY_BYTES) throw this.unexpected();
        bytes = Buffer.concat([bytes, await this.chunk()]);
      }
      const end = bytes.indexOf("\n");
      this.unread(bytes.subarray(end + 1));
      const line = bytes.toString("utf8", 0, end).trimEnd();
      if (line !== "") return line;
    }
  }

  /** Resolves to the next bytes that have arrived. Rejects with SourceError. */
  async chunk(): Promise<Buffer> {
    while (this.#chunks.length === 0) {
      if (this.#failure !== undefined) throw this.#failure;
      const silent = () => this.closed(new Error(`no data for ${this.#silenceMs / 1000} seconds`));
      const timer = setTimeout(silent, this.#silenceMs);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      clearTimeout(timer);
    }
    return this.#chunks.shift()!;
  }

  /** Puts back the end of a chunk. */
  unread(bytes: Buffer): void {
    if (bytes.length > 0) this.#chunks.unshift(bytes);
  }

  /** Builds the error for data that violates the protocol. */
  unexpected(): SourceError {
    return new SourceError(
      "MIGRATION_SOURCE_REFUSED",
      `the source at ${this.#source.at} does not reply as Redis or Valkey does. Check the address`,
    );
  }

  #refused(name: string, reply: string): SourceError {
    return new SourceError(
      "MIGRATION_SOURCE_REFUSED",
      `the source at ${this.#source.at} refused ${name}: ${shortClause(reply.slice(1))}${replicationAdvice(name, reply)}`,
    );
  }

  /** Closes the connection, and discards the bytes that have not been read. */
  close(): void {
    this.#chunks.length = 0;
    this.closed();
  }

  // ---- StreamHandler ----------------------------------------------------------------------------

  received(bytes: Uint8Array): void {
    if (this.#failure !== undefined) return;
    this.#chunks.push(Buffer.from(bytes));
    this.#wake?.();
  }

  ended(): void {
    this.closed();
  }

  drained(): void {}

  closed(cause?: Error): void {
    if (this.#failure !== undefined) return;
    const why = cause === undefined ? "" : ` (${shortClause(cause.message)})`;
    const text = `the connection to the source at ${this.#source.at} was lost${why}`;
    this.#failure = new SourceError("MIGRATION_SOURCE_LOST", text, { cause });
    this.#stream.destroy();
    this.#wake?.();
  }
}

/** Says what to do if a source does not allow replicas. Other errors may be temporary. */
function replicationAdvice(name: string, reply: string): string {
  if (name !== "REPLCONF" && name !== "PSYNC") return "";
  const byFile = "save the source's data as an RDB file, and load it with ringlet snapshot import";
  if (reply.startsWith("-NOPERM ")) return `. Give the user +psync and +replconf, or ${byFile}`;
  if (!reply.startsWith("-ERR ")) return "";
  return `. If it allows no replicas, as is common with managed services, ${byFile}`;
}
