// Lets a node write a point-in-time RDB file, as BGSAVE does, and fetches it with RINGLET EXPORT.

import { stringOf } from "../../codec/resp-value.ts";
import { bytesOf, errorOf, numberOf } from "../../native-snapshot/commands/reply-values.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { HEAD_BYTES } from "../../rdb/read-file.ts";
import { TimeSlice } from "../time-slice.ts";
import type { WritableFile } from "./files.ts";
import type { ExportTarget } from "./for-server.ts";
import { KeyReader } from "./key-reader.ts";
import type { NodeConnection } from "./node-connection.ts";

/** What a summary says about a file. The node sends it as JSON before the file. */
export interface SavedFile {
  readonly keys: number;
  readonly size: number;
  readonly version: number;
  /** The part of a summary that says what the file lacks. */
  readonly notes: string;
  /** See MisreadStreams. */
  readonly warning: string;
  readonly hasFilters: boolean;
  /** The part of a summary that says what was verified. */
  readonly verified: string;
  /** False if different keys may be from different moments. */
  readonly isPointInTime: boolean;
}

/** The node cannot write the file, for example for lack of disk space. Nothing was appended. */
export class NotWrittenAtNode extends Error {}

/** The size of each reply that has a part of the file, except for the last one. */
export const PART_BYTES = 192 * 1024;
const PARTS_IN_FLIGHT = 8;
const CHECKSUM_BYTES = 8;
const ANY_ERROR = /^/;
const IS_BUSY = /downloads are already in progress/;
const IS_DAMAGED = /The file was discarded/;

export class ExportAtNode {
  readonly #node: NodeConnection;
  readonly #options: readonly string[];

  constructor(node: NodeConnection, target: ExportTarget | undefined, skipsFunctions = false) {
    this.#node = node;
    this.#options = [...(target ? [target] : []), ...(skipsFunctions ? ["SKIP-FUNCTIONS"] : [])];
  }

  /** Resolves to the reason why the node cannot write the file, or to undefined if it can. */
  async findObstacle(): Promise<string | undefined> {
    const error = errorOf(await this.#ask("CHECK"));
    if (error === undefined || this.#node.shards !== undefined) {
      return this.#node.shards && "shards have no common point in time";
    }
    return /^ERR unknown/.test(error) ? "the node has no RINGLET EXPORT" : clauseOf(error);
  }

  /** Rejects with NotWrittenAtNode, RdbError or NoAnswerError, in which case no file is created. */
  async download(file: WritableFile, module: WebAssembly.Module): Promise<SavedFile> {
    try {
      const saved = await this.#write();
      await this.#fetch(file, saved.size);
      const head = file.read!(0, HEAD_BYTES).slice();
      // The node has compared the keys with their digests, so the checksum covers the rest.
      const written = await file.readBack(head);
      const summedBytes = written.size - CHECKSUM_BYTES;
      const end = written.read(summedBytes, CHECKSUM_BYTES);
      const checksum = new DataView(end.buffer, end.byteOffset).getBigUint64(0, true);
      const reader = new KeyReader(written, { module, now: 0, onlyCounts: true });
      await reader.verify({ checksum, summedBytes }, new TimeSlice());
      file.finish(head);
      return saved;
    } finally {
      file.abandon();
    }
  }

  async #write(): Promise<SavedFile> {
    const { outages, progress } = this.#node;
    let reply = await this.#ask("START");
    while (IS_BUSY.test(errorOf(reply) ?? "") && (await outages.pause(stringOf(reply)))) {
      reply = await this.#ask("START");
    }
    outages.end();
    for (; reply.type === "integer"; reply = await this.#ask("NEXT")) {
      progress.count("exporting", numberOf(reply), undefined, "bytes");
    }
    const error = errorOf(reply);
    if (error === undefined) return JSON.parse(stringOf(reply)) as SavedFile;
    if (IS_DAMAGED.test(error)) throw new RdbError("VERIFICATION_FAILED", clauseOf(error));
    throw new NotWrittenAtNode(clauseOf(error));
  }

  async #fetch(file: WritableFile, size: number): Promise<void> {
    const node = this.#node;
    const parts = [];
    for (let asked = 0, received = 0; received < size; received += PART_BYTES) {
      for (; asked < size && parts.length < PARTS_IN_FLIGHT; asked += PART_BYTES) {
        parts.push(node.require("RINGLET", "EXPORT", "NEXT", ...this.#options));
        parts.at(-1)!.catch(() => {});
      }
      file.append(bytesOf(await parts.shift()));
      node.progress.count("downloading", received, size, "bytes");
    }
  }

  #ask(action: string) {
    return this.#node.allowing(ANY_ERROR, "RINGLET", "EXPORT", action, ...this.#options);
  }
}

const clauseOf = (error: string): string => error.replace(/^ERR |\.$/g, "");
