/**
 * Synchronizes a page with the server over one authenticated connection: receives changed keys, and
 * sends the pending writes. src/offline/README.md describes the protocol.
 */
import { RingletError } from "../base/errors.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Timer } from "../base/runtime.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { CommandArgument, PipelinedClient } from "../client/pipelined-client.ts";
import { plainReply, replyError } from "../client/plain-reply.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { Backoff } from "../link/backoff.ts";
import { isPatch } from "../store/changes/key-image.ts";
import {
  DIGEST_BYTES,
  MAX_PAGE_KEYS,
  SYNC_ERROR,
  SYNC_TOPIC,
  TAKES_PATCHES,
} from "../store/changes/sync-protocol.ts";
import { type ConfirmedKey, type Ledger, lastSendable } from "./ledger.ts";
import { deviceForgotten, otherUser, plainError } from "./page-errors.ts";
import type { PagePlatform } from "./platform.ts";

export interface SessionParts extends Pick<PagePlatform, "runtime"> {
  /** The session fails this client to end the connection. */
  readonly client: PipelinedClient;
  readonly ledger: Ledger;
  /** The ID with which the session has claimed the ledger. */
  readonly id: string;
  readonly maxBytes: number;
  /** Reports the state. `error` explains why the server does not accept writes for now. */
  readonly changed: (state: "syncing" | "online", error?: RingletError) => void;
}

/** The delays before writes are sent again after a temporary error, in ms. */
const RESEND_MS = { reconnectMinMs: 250, reconnectMaxMs: 10_000 } as const;
/**
 * A patch makes the page rewrite its whole key. The page delays its acknowledgement to stay below
 * this rate, so that a large collection that changes all the time does not keep the tab busy.
 */
const REWRITTEN_BYTES_PER_MS = 4 * 1024;
const MIN_PAUSE_MS = 50;

export class Session {
  readonly #parts: SessionParts;
  readonly #backoff = new Backoff(RESEND_MS);
  /** The keys of the next commit. Undefined until the server has answered RINGLET SYNC. */
  #keys: Map<string, ConfirmedKey | undefined> | undefined;
  /** The end of the queue of steps, which keeps the ledger in the order of the server's messages. */
  #last: Promise<void> = Promise.resolve();
  #isOnline = false;
  /** The position of the next write to send. Undefined until the device is registered. */
  #next: number | undefined;
  /** Counts how often sending has gone back, so that the errors of later writes are ignored. */
  #attempt = 0;
  #resend: Timer | undefined;
  #writeError: RingletError | undefined;
  #isMarking = false;
  /** The size of the keys that the open commit has patched, and the delayed acknowledgement. */
  #rewrittenBytes = 0;
  #pause: Timer | undefined;

  constructor(parts: SessionParts) {
    this.#parts = parts;
    parts.client.listen(SYNC_TOPIC, {
      pushed: (items) => this.#pushed(items),
      ended: () => {
        this.#resend?.cancel();
        this.#pause?.cancel();
        if (parts.ledger.sender === parts.id) parts.ledger.sender = undefined;
      },
    });
    this.#step(() => this.#sync());
  }

  /** Compares the keys and the clock with the server again. */
  resync(): void {
    if (this.#keys === undefined) return;
    this.#keys = undefined;
    this.#step(() => this.#sync());
  }

  /** Sends the writes that can be sent. Call it after every change of the ledger. */
  sendWrites(): void {
    const { client, ledger, id } = this.#parts;
    if (this.#next === undefined || this.#resend !== undefined || client.isClosed) return;
    const { facts } = ledger;
    if (facts.session !== id) {
      client.hangUp();
      return;
    }
    this.#next = Math.max(this.#next, facts.confirmed + 1);
    while (this.#next <= facts.sent) this.#sendWrite(this.#next++);
    if (facts.sent === lastSendable(facts) || this.#isMarking) return;
    this.#isMarking = true;
    this.#step(async () => {
      await ledger.markSent(id);
      this.#isMarking = false;
      this.sendWrites();
    });
  }

  /** Runs `task` after the earlier steps. An error ends the connection. */
  #step(task: () => void | Promise<void>): void {
    const { client } = this.#parts;
    this.#last = this.#last
      .then(() => (client.isClosed ? undefined : task()))
      .catch((error: unknown) => client.fail(asRingletError(error)));
  }

  #send(command: readonly CommandArgument[], answered: (value: RespValue) => void): void {
    const { client } = this.#parts;
    client.send(command, answered, (error) => client.fail(error));
  }

  #report(): void {
    if (this.#parts.client.isClosed) return;
    this.#parts.changed(this.#isOnline ? "online" : "syncing", this.#writeError);
  }

  #sync(): void {
    const { ledger, maxBytes } = this.#parts;
    const { device, isRegistered, base, confirmed, prefixes } = ledger.facts;
    const byDigest = new Map(Array.from(ledger.keys, ([key, { digest }]) => [digest, key]));
    // A server without patches counts the mark as a key, and would refuse a page that is at the limit.
    const mark = byDigest.size === MAX_PAGE_KEYS ? "" : TAKES_PATCHES;
    const digests = fromLatin1(mark + [...byDigest.keys()].join(""));
    this.#pause?.cancel();
    const from = isRegistered ? confirmed - base : "NEW";
    this.#send(
      ["RINGLET", "SYNC", device, from, maxBytes, digests, ...prefixes.map(fromLatin1)],
      (value) => {
        if (value.type === "error") this.#refused(replyError(value.text));
        else this.#accepted(plainReply(value) as SyncReply, byDigest);
      },
    );
  }

  #accepted(reply: SyncReply, byDigest: ReadonlyMap<string, string>): void {
    const { ledger, id, runtime } = this.#parts;
    const [time, applied, outdated, maxWriteBytes] = reply;
    const clockOffset = time - runtime.now();
    const keys = new Map<string, undefined>();
    for (let at = 0; at < outdated.length; at += DIGEST_BYTES) {
      const key = byDigest.get(latin1(outdated, at, DIGEST_BYTES));
      if (key !== undefined) keys.set(key, undefined);
    }
    this.#keys = keys;
    this.#isOnline = false;
    this.#step(async () => {
      const { base, sent } = ledger.facts;
      // The server has writes that this store never sent, so the store was restored from a copy.
      if (base + applied > sent) return this.#replaceDevice(applied);
      ledger.sender = id;
      await ledger.register(id, { applied, clockOffset, maxWriteBytes });
      this.#next ??= base + applied + 1;
      this.#report();
      this.#acknowledge();
      this.sendWrites();
    });
  }

  /** Ends the connection because of an error reply. */
  #refused(error: RingletError): void {
    const { client, maxBytes } = this.#parts;
    if (error.code === SYNC_ERROR.forgotten) this.#step(() => this.#replaceDevice(0));
    else if (error.code === SYNC_ERROR.foreign) client.fail(otherUser());
    else if (error.code === SYNC_ERROR.tooLarge) client.fail(prefixTooLarge(error, maxBytes));
    else client.fail(/^ERR unknown (sub)?command/.test(error.message) ? oldServer() : error);
  }

  async #replaceDevice(applied: number): Promise<void> {
    await this.#parts.ledger.replaceDevice(this.#parts.id, applied);
    throw deviceForgotten();
  }

  #acknowledge(): void {
    this.#send(["RINGLET", "SYNC-ACK"], () => {});
  }

  #pushed(items: readonly RespValue[]): void {
    const keys = this.#keys;
    if (keys === undefined) return;
    const [kind, changed, applied, failures, time] = items.map(plainReply) as SyncPush;
    if (itemText(kind) === "resync") {
      this.resync();
      return;
    }
    try {
      this.#collect(keys, changed);
    } catch (error) {
      // The next connection compares the digests again.
      this.#parts.client.fail(asRingletError(error));
      return;
    }
    if (itemText(kind) === "keys") {
      this.#acknowledge();
      return;
    }
    const { ledger, id, runtime, maxBytes } = this.#parts;
    const clockOffset = time - runtime.now();
    const rejected = new Map();
    for (let at = 0; at < failures.length; at += 3) {
      const error = plainError(replyError(itemText(failures[at + 1])));
      rejected.set(failures[at], { error, succeeded: failures[at + 2] });
    }
    const pauseMs = this.#rewrittenBytes / REWRITTEN_BYTES_PER_MS;
    this.#rewrittenBytes = 0;
    this.#keys = new Map();
    this.#step(async () => {
      await ledger.commit(id, { keys, applied, rejected, clockOffset });
      if (pauseMs < MIN_PAUSE_MS) this.#acknowledge();
      else this.#pause = runtime.after(pauseMs, () => this.#acknowledge());
      if (!this.#isOnline) {
        this.#isOnline = true;
        this.#report();
      } else if (ledger.keyBytes > maxBytes || ledger.keys.size > MAX_PAGE_KEYS) {
        // The server checks the total size only when a page synchronizes.
        this.resync();
      }
    });
  }

  /** Adds the keys of a push to those of the next commit. Throws if a patch cannot be applied. */
  #collect(keys: Map<string, ConfirmedKey | undefined>, changed: (Uint8Array | null)[]): void {
    const { ledger } = this.#parts;
    for (let at = 0; at < changed.length; at += 3) {
      const key = latin1(changed[at]!);
      const image = changed[at + 2];
      if (!image) keys.set(key, undefined);
      else if (!isPatch(image)) keys.set(key, { image, digest: latin1(changed[at + 1]!) });
      else {
        const before = (keys.has(key) ? keys : ledger.keys).get(key)?.image;
        keys.set(key, ledger.patch(key, before, image));
        this.#rewrittenBytes += before?.length ?? 0;
      }
    }
  }

  #sendWrite(position: number): void {
    const { ledger } = this.#parts;
    const { device, base, confirmed } = ledger.facts;
    const { commands, refusal } = ledger.writes.get(position)!;
    const request: CommandArgument[] = ["RINGLET", "SYNC-WRITE", device];
    request.push(position - base, confirmed - base);
    for (const words of refusal === undefined ? commands : []) {
      request.push(words.length);
      for (const word of words) request.push(fromLatin1(word));
    }
    const attempt = this.#attempt;
    this.#send(request, (value) => {
      if (attempt !== this.#attempt) return;
      if (value.type === "error") this.#writeFailed(position, replyError(value.text));
      else if (this.#writeError !== undefined) {
        this.#writeError = undefined;
        this.#backoff.reset();
        this.#report();
      }
    });
  }

  #writeFailed(position: number, error: RingletError): void {
    const { runtime } = this.#parts;
    const { forgotten, foreign, unsupported } = SYNC_ERROR;
    this.#attempt++;
    if (error.code === forgotten || error.code === foreign || error.code === unsupported) {
      this.#next = undefined;
      this.#refused(error);
      return;
    }
    this.#next = position;
    this.#writeError = error;
    this.#report();
    this.#resend = runtime.after(this.#backoff.next(runtime), () => {
      this.#resend = undefined;
      // A write that was applied in spite of its error is not sent again, so no reply clears it.
      if (position <= this.#parts.ledger.facts.confirmed) {
        this.#writeError = undefined;
        this.#report();
      }
      this.sendWrites();
    });
  }
}

type SyncReply = [time: number, applied: number, outdated: Uint8Array, maxWriteBytes: number];

type SyncPush = [
  kind: unknown,
  keys: (Uint8Array | null)[],
  applied: number,
  failures: unknown[],
  time: number,
];

const itemText = (item: unknown): string =>
  item instanceof Uint8Array ? decodeUtf8(item) : ((item as Error).message ?? String(item));

export const asRingletError = (cause: unknown): RingletError =>
  cause instanceof RingletError
    ? cause
    : new RingletError("BAD_REPLY", `the page cannot synchronize: ${String(cause)}`, { cause });

const prefixTooLarge = (cause: RingletError, maxBytes: number): RingletError =>
  new RingletError(
    "PREFIX_TOO_LARGE",
    `the keys under the page's prefixes exceed its limit: use narrower prefixes, delete keys, or raise "maxBytes" (${maxBytes}). The local data and pending writes are unchanged. The server replied: ${cause.message}`,
    { cause },
  );

const oldServer = (): RingletError =>
  new RingletError(
    SYNC_ERROR.unsupported,
    "the server does not support offline pages: upgrade it. The pending writes stay stored",
  );
