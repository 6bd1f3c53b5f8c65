/** RDB files in memory, for the exports and imports of a local database. */
import { latin1 } from "../../base/latin1.ts";
import { typeName } from "../../base/type-name.ts";
import { badArgument } from "../../client/not-sent.ts";
import type { RdbSource } from "../../local/transfer-api.ts";
import { broken } from "../../rdb/rdb-error.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import type { ReadableFile, WritableFile } from "../rdb/files.ts";

/** Reads a file, and unpacks it if it is a gzip file. Rejects with BAD_ARGUMENT or RDB_BROKEN. */
export async function readSource(source: RdbSource): Promise<ReadableFile> {
  return fileOf(await unpacked(await bytesOf(source)));
}

const fileOf = (bytes: Uint8Array): ReadableFile => ({
  size: bytes.length,
  read: (at, length) => bytes.subarray(at, at + length),
  input: (start) => new RdbInput(bytes.length, (at) => bytes.subarray(at), start),
});

async function bytesOf(source: RdbSource): Promise<Uint8Array<ArrayBuffer>> {
  // The bytes are read several times, so they are copied in case the caller changes them.
  if (ArrayBuffer.isView(source)) {
    return new Uint8Array(source.buffer, source.byteOffset, source.byteLength).slice();
  }
  // Objects of another frame or of a test environment are no instances of our classes.
  const kind = Object.prototype.toString.call(source);
  if (kind === "[object ArrayBuffer]") return new Uint8Array(source as ArrayBuffer).slice();
  if (kind !== "[object Blob]" && kind !== "[object File]") {
    throw badArgument(
      `importRdb() takes a Blob, a File, an ArrayBuffer or a Uint8Array, not ${typeName(source)}. For a URL, pass await (await fetch(url)).blob()`,
    );
  }
  try {
    return new Uint8Array(await (source as Blob).arrayBuffer());
  } catch (error) {
    throw broken(`it cannot be read (${error})`);
  }
}

async function unpacked(bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
  if (latin1(bytes.subarray(0, 2)) !== "\x1f\x8b") return bytes;
  try {
    const stream = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
    return new Uint8Array(await new Response(stream).arrayBuffer());
  } catch {
    throw broken("it is a gzip file that cannot be unpacked");
  }
}

/** Collects an export in a Blob. */
export class BlobFile implements WritableFile {
  readonly path = "dump.rdb";
  /** Undefined until the file is complete. */
  blob: Blob | undefined;
  /** The browser can move Blobs out of the JavaScript heap. */
  #pieces: Blob[] = [];

  append(bytes: Uint8Array): void {
    this.#pieces.push(new Blob([bytes as Uint8Array<ArrayBuffer>]));
  }

  truncate(size: number): void {
    this.#pieces = [new Blob(this.#pieces).slice(0, size)];
  }

  async readBack(head: Uint8Array): Promise<ReadableFile> {
    return fileOf(new Uint8Array(await this.#blobWith(head).arrayBuffer()));
  }

  finish(head: Uint8Array): void {
    this.blob = this.#blobWith(head);
  }

  #blobWith(head: Uint8Array): Blob {
    const rest = new Blob(this.#pieces).slice(head.length);
    const type = "application/octet-stream";
    return new Blob([head as Uint8Array<ArrayBuffer>, rest], { type });
  }

  abandon(): void {
    this.#pieces = [];
  }
}
