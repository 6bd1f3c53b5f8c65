// Reads the reply to DUMP in pieces as it arrives. A backend has no DUMPPART, and DUMP is its only
// command that returns a large value in one state.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { PAYLOAD_BYTES } from "../../base/layouts/rdb.ts";
import { concat } from "../../codec/concat.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { Crc64 } from "../../rdb/crc64.ts";
import { NEWEST_VERSION } from "../../rdb/payload.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { isStreamType, TYPE, versionOf } from "../../rdb/value-types.ts";
import type { ExportTarget } from "./for-server.ts";
import type { NodeConnection } from "./node-connection.ts";
import type { ValuePart } from "./part-reader.ts";

const LF = 10;
const NO_BYTES = new Uint8Array(0);
/** Replaces the header and the payload of the reply. The line end after the payload completes it. */
const EMPTY_HEAD = fromLatin1("$0\r\n");

export const unknownFormat = (): RdbError =>
  new RdbError(
    "RDB_UNKNOWN",
    "a backend uses a newer RDB format than this release supports; nothing was written",
  );

export class StreamedDump {
  /** The reply without its payload. */
  readonly reply: Promise<RespValue>;
  #head = "";
  /** The bytes of the payload that have not arrived. Undefined until the header has. */
  #left: number | undefined;
  readonly #pieces: Uint8Array[] = [];
  readonly #footer: number[] = [];
  #isOver = false;
  #wake: (() => void) | undefined;

  /** The connection must be idle, and its client must support `filter`. */
  constructor(node: NodeConnection, key: Uint8Array, expectedErrors: RegExp) {
    const { client } = node;
    client.filter = (bytes) => this.#filter(bytes);
    this.reply = node.allowing(expectedErrors, "DUMP", key).finally(() => {
      client.filter = undefined;
      this.#isOver = true;
      this.#wake?.();
    });
    this.reply.catch(() => {});
  }

  /**
   * Yields the value in parts. Returns the whole payload instead if it must be converted or examined,
   * and undefined if the reply has none. Throws like NodeConnection.require().
   */
  async *read(
    expiry: bigint,
    target: ExportTarget | undefined,
  ): AsyncGenerator<ValuePart[], Uint8Array | undefined> {
    let pieces = await this.#next();
    const type = pieces[0]?.[0];
    if (type === undefined) return undefined;
    if (isStreamType(type) || type === TYPE.module || (target && type > TYPE.stream3)) {
      await this.reply;
      return concat([...pieces, ...this.#pieces.splice(0), Uint8Array.from(this.#footer)]);
    }
    const sum = new Crc64();
    let first: ValuePart["first"] = { expiry, version: 0 };
    for (; pieces.length > 0; pieces = await this.#next()) {
      yield pieces.map((bytes) => {
        const part = { bytes, first, last: undefined };
        first = undefined;
        sum.add(bytes);
        return part;
      });
    }
    const footer = Uint8Array.from(this.#footer);
    const view = new DataView(footer.buffer);
    const version = view.getUint16(0, true);
    const isIntact = sum.add(footer, 0, 2).value === view.getBigUint64(2, true);
    if (!isIntact || version > NEWEST_VERSION) throw unknownFormat();
    const last = {
      digest: undefined,
      isMisread: false,
      version: target ? versionOf(type) : version,
    };
    yield [{ bytes: NO_BYTES, first, last }];
    return undefined;
  }

  /** Resolves to the pieces that have arrived, or to none after the last one. */
  async #next(): Promise<Uint8Array[]> {
    while (this.#pieces.length === 0 && !this.#isOver) {
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    if (this.#isOver) await this.reply;
    return this.#pieces.splice(0);
  }

  #filter(bytes: Uint8Array): Uint8Array {
    if (this.#left !== undefined) return this.#take(bytes, this.#left);
    const end = bytes.indexOf(LF) + 1;
    this.#head += latin1(end === 0 ? bytes : bytes.subarray(0, end));
    if (end === 0) return NO_BYTES;
    const head = this.#head;
    this.#head = "";
    const length = /^\$(\d+)\r\n$/.exec(head)?.[1];
    const rest = bytes.subarray(end);
    if (length === undefined) return concat([fromLatin1(head), rest]);
    return concat([EMPTY_HEAD, this.#take(rest, Number(length))]);
  }

  /** Takes up to `left` bytes of the payload, and returns the bytes after them. */
  #take(bytes: Uint8Array, left: number): Uint8Array {
    const end = Math.min(bytes.length, left);
    const bodyEnd = Math.max(0, Math.min(end, left - PAYLOAD_BYTES.footer));
    this.#left = left - end;
    if (bodyEnd > 0) this.#pieces.push(new Uint8Array(bytes.subarray(0, bodyEnd)));
    this.#footer.push(...bytes.subarray(bodyEnd, end));
    this.#wake?.();
    return bytes.subarray(end);
  }
}
