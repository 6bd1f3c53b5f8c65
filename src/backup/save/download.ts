// Sends an RDB file to `redis-cli --rdb` as one reply, or to `ringlet snapshot export` as many. The
// file is written to disk first, so that a slow client holds little memory, and a failure is reported
// before the client has received a part of it.

import { randomBytes } from "node:crypto";
import type { FileHandle } from "node:fs/promises";
import { tmpdir } from "node:os";
import { fromLatin1 } from "../../base/latin1.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import type { LaterReply, RestOfReply } from "../../engine/kernel-driver.ts";
import {
  clearInterval,
  clearTimeout,
  performance,
  type RealTimer,
  setInterval,
  setTimeout,
} from "../../runtime/node/real-time.ts";
import type { ClientState } from "../../server/client-state.ts";
import { PART_BYTES, type SavedFile } from "../rdb/export-at-node.ts";
import { FreeSpace } from "./free-space.ts";
import { notWritten } from "./saves.ts";
import { openNameless, readFully } from "./spool.ts";
import { withDiskAdvice, writeRdb } from "./write-rdb.ts";

const MAX_DOWNLOADS = 4;
/** A client that reads nothing for this long is disconnected. */
const STALL_MS = 60_000;
const CHECK_MS = 250;
/** While the file is written, a newline at this interval keeps proxies from closing the connection. */
const KEEP_ALIVE_MS = 1000;
/** The mark that ends a file has two hexadecimal digits for each of these random bytes. */
const MARK_BYTES = 20;

export async function download(served: ServedNode, session: ClientState): LaterReply {
  const { state, clients, settings, log, statistics } = served.dispatcher;
  const downloads = state.rdbDownloads!;
  const exported = state.exports.get(session);
  if (downloads.running >= MAX_DOWNLOADS) {
    state.exports.delete(session);
    const reason = `${MAX_DOWNLOADS} downloads are already in progress. Try again later`;
    return (reply) => reply.error(notWritten(reason));
  }
  downloads.running++;
  statistics.activity.fullSyncs++;
  const folder = settings.get("dataFolder") || tmpdir();
  const gone = new AbortController();
  let file: FileHandle | undefined;
  let space: FreeSpace | undefined;
  /** When the last part was requested. Undefined while the file is being written. */
  let activeAt: number | undefined;
  let isOver = false;
  const end = () => {
    if (isOver) return;
    isOver = true;
    downloads.running--;
    state.exports.delete(session);
    clearInterval(watch);
    file?.close().catch(() => {});
  };
  const watch = setInterval(() => {
    const client = clients.get(session.id);
    if (activeAt === undefined) {
      if (client === undefined) gone.abort(new Error("the client has disconnected"));
    } else if (client === undefined || performance.now() - activeAt > STALL_MS) {
      client?.kill(false);
      end();
    } else if (space!.isExhausted) {
      log.warn("A download of the RDB file was cancelled, because the disk is almost full.");
      client.kill(false);
      end();
    }
  }, CHECK_MS);

  // With a length instead of a mark, redis-cli leaves the end of a longer file that it overwrites.
  const mark = downloads.readersOfMarks?.has(session)
    ? randomBytes(MARK_BYTES).toString("hex")
    : undefined;
  const read = async (at: number, size: number): Promise<Uint8Array> => {
    activeAt = performance.now();
    const bytes = new Uint8Array(Math.min(PART_BYTES, size - at));
    await readFully(file!, bytes, at);
    if (at + bytes.length === size) end();
    return bytes;
  };
  const partAt = async (at: number, size: number): LaterReply => {
    const bytes = await read(at, size);
    const isLast = at + bytes.length === size;
    const write = (reply: RespWriter) => {
      // Unlike a bulk string, the file is not followed by a line break.
      if (at === 0) reply.raw(fromLatin1(mark ? `$EOF:${mark}\r\n` : `$${size}\r\n`));
      reply.raw(bytes);
      if (isLast && mark) reply.raw(fromLatin1(mark));
      statistics.activity.toReplicasBytes += bytes.length;
      if (isLast) session.closing = true;
    };
    const next = () => partAt(at + bytes.length, size);
    const rest: RestOfReply = { heldBytes: 0, isPressed: false, next, abandon: end };
    return isLast ? write : Object.assign(write, { rest });
  };

  /** Resolves to the description of the file, or to the reason why it was not written. */
  const write = async (): Promise<SavedFile | string> => {
    try {
      file = await openNameless(folder);
      space = new FreeSpace(folder, settings.get("dataFolder"));
      const { signal } = gone;
      const options = { folder, space, appendOnlyBytes: 0, signal, exported };
      const saved = await writeRdb(served, file, options);
      activeAt = performance.now();
      return saved;
    } catch (error) {
      end();
      const reason = withDiskAdvice(gone.signal.reason ?? error, folder).message;
      log.warn("A download of the RDB file has failed.", { reason });
      return reason;
    }
  };
  const written = write();

  /** Resolves to undefined if the file is still being written after a while. */
  const awaitFile = async () => {
    let timer: RealTimer | undefined;
    const idle = new Promise<undefined>((resolve) => {
      timer = setTimeout(() => resolve(undefined), KEEP_ALIVE_MS);
    });
    return Promise.race([written, idle]).finally(() => clearTimeout(timer));
  };

  if (exported !== undefined) {
    const replyAt = (at: number, size: number) => async (): LaterReply => {
      exported.next = replyAt(at + PART_BYTES, size);
      const bytes = await read(at, size);
      return (reply) => reply.bulk(bytes);
    };
    // The replies are the bytes written so far, then the description, and then the parts.
    exported.next = async () => {
      const outcome = await awaitFile();
      if (typeof outcome === "string") return (reply) => reply.error(notWritten(outcome));
      if (outcome === undefined) {
        const size = (await file?.stat().catch(() => undefined))?.size ?? 0;
        return (reply) => reply.integer(size);
      }
      exported.next = replyAt(0, outcome.size);
      return (reply) => reply.bulk(new TextEncoder().encode(JSON.stringify(outcome)));
    };
    return exported.next();
  }

  const firstPart = async (): LaterReply => {
    const outcome = await awaitFile();
    if (typeof outcome === "object") return partAt(0, outcome.size);
    if (outcome !== undefined) return (reply) => reply.error(notWritten(outcome));
    // The watch notices that the client has gone.
    const rest: RestOfReply = { heldBytes: 0, isPressed: false, next: firstPart, abandon() {} };
    return Object.assign((reply: RespWriter) => reply.raw(fromLatin1("\n")), { rest });
  };
  return firstPart();
}
