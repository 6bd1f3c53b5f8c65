// Requests to a bucket that are counted, repeated after failures, and cancelled together.
import { hasCode } from "../base/errors.ts";
import { toHex } from "../base/hex.ts";
import { offAbort, onAbort } from "../base/on-abort.ts";
import type { Timer } from "../base/runtime.ts";
import type { Bucket } from "./bucket.ts";
import { damaged, stopped } from "./errors.ts";
import { slotOf } from "./format.ts";
import type { ListedObject, ReplyMetadata, RequestOptions } from "./object-store.ts";

/** A record, manifest or snapshot part in a listing. */
export interface NumberedObject extends ListedObject {
  readonly slot: number;
}

/** Runs `task` with a session, which ends with the task or when `signal` is aborted. */
export async function withSession<T>(
  bucket: Bucket,
  signal: AbortSignal | undefined,
  task: (session: Session) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const session = new Session(bucket, "temporary errors");
  const abort = () => session.cancel(signal?.reason);
  onAbort(signal, abort);
  try {
    return await task(session);
  } finally {
    offAbort(signal, abort);
    session.cancel();
  }
}

const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 2000;
/** A store that has answered may only be slow, and its timeouts grow over this many attempts. */
const MIN_ATTEMPTS = 4;
/** Single failures are normal, so only this many in a row cause a warning. */
export const FAILURES_TO_WARN = 3;
/** Listings begin with a small page, because most readers need only the first objects. */
const FIRST_PAGE_OBJECTS = 1000;
const MAX_PAGE_OBJECTS = 64_000;

export class Session {
  readonly bucket: Bucket;
  readonly #repeats: "temporary errors" | "all errors";
  readonly #untilWritable: (() => Promise<void>) | undefined;
  readonly #onCancel = new Set<(reason: unknown) => void>();
  #cancelled: { readonly reason: unknown } | undefined;

  /**
   * A writer repeats after all errors, because it has changes that it must not give up. Each attempt
   * to create or delete an object waits for `untilWritable`.
   */
  constructor(
    bucket: Bucket,
    repeats: "temporary errors" | "all errors",
    untilWritable?: () => Promise<void>,
  ) {
    this.#untilWritable = untilWritable;
    this.bucket = bucket;
    this.#repeats = repeats;
  }

  get url(): string {
    return this.bucket.store.url;
  }

  get isCancelled(): boolean {
    return this.#cancelled !== undefined;
  }

  /** Makes all current and later operations reject with `reason`. */
  cancel(reason: unknown = stopped()): void {
    if (this.#cancelled !== undefined) return;
    this.#cancelled = { reason };
    for (const listener of this.#onCancel) listener(reason);
  }

  throwIfCancelled(): void {
    if (this.#cancelled !== undefined) throw this.#cancelled.reason;
  }

  randomId(): string {
    return toHex(this.bucket.runtime.randomBytes(16));
  }

  /** Settles like the result of `start`, unless the session is cancelled first. */
  wait<T>(start: () => Promise<T>, abandon?: () => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.throwIfCancelled();
      const result = start();
      const cancel = (reason: unknown) => {
        reject(reason);
        abandon?.();
      };
      this.#onCancel.add(cancel);
      result.then(resolve, reject).then(() => this.#onCancel.delete(cancel));
    });
  }

  sleep(ms: number): Promise<void> {
    let timer: Timer;
    return this.wait(
      () => new Promise((resolve) => (timer = this.bucket.runtime.after(ms, resolve))),
      () => timer.cancel(),
    );
  }

  /** Makes one attempt. Each request has its own signal, because signals limit their listeners. */
  async attempt<T>(request: (options: RequestOptions) => Promise<T>): Promise<T> {
    this.throwIfCancelled();
    const controller = new AbortController();
    const sentAt = this.bucket.runtime.monotonic();
    const onReply = ({ date, expiresAt }: ReplyMetadata) => {
      if (expiresAt !== undefined) this.bucket.noteExpiry(expiresAt);
      if (date !== undefined) this.bucket.clock.noteDate(date, sentAt);
    };
    this.bucket.counters.requests++;
    try {
      const result = await this.wait(
        () => request({ signal: controller.signal, onReply }),
        () => controller.abort(),
      );
      this.bucket.counters.failuresInARow = 0;
      this.bucket.hasAnswered = true;
      return result;
    } catch (error) {
      if (!this.isCancelled) this.bucket.noteFailure(error);
      throw error;
    }
  }

  async repeat<T>(task: () => Promise<T>): Promise<T> {
    const { runtime, retryMs } = this.bucket;
    const deadline = runtime.monotonic() + retryMs;
    for (let failures = 1; ; failures++) {
      try {
        return await task();
      } catch (error) {
        this.throwIfCancelled();
        const mayBeSlow = this.bucket.hasAnswered && failures < MIN_ATTEMPTS;
        const hasTime = mayBeSlow || runtime.monotonic() < deadline;
        const mayPass = hasCode(error, "BUCKET_UNAVAILABLE") && hasTime;
        if (!mayPass && this.#repeats !== "all errors") throw error;
        if (failures >= FAILURES_TO_WARN) this.bucket.warnOfRetries(error);
      }
      await this.sleep(Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** (failures - 1)));
    }
  }

  request<T>(request: (options: RequestOptions) => Promise<T>): Promise<T> {
    return this.repeat(() => this.attempt(request));
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.request((options) => this.bucket.store.get(name, options));
  }

  /** Resolves to false if the object exists, which an earlier attempt may have caused. */
  create(name: string, body: Uint8Array): Promise<boolean> {
    return this.repeat(async () => {
      if (this.#untilWritable !== undefined) await this.wait(this.#untilWritable);
      return this.attempt((options) => {
        this.#countUpload(body);
        return this.bucket.store.create(name, body, options);
      });
    });
  }

  /** Makes only one attempt, so that the same bytes never replace a later object. */
  putOnce(name: string, body: Uint8Array): Promise<void> {
    this.#countUpload(body);
    return this.attempt((options) => this.bucket.store.put(name, body, options));
  }

  delete(name: string): Promise<void> {
    return this.repeat(async () => {
      if (this.#untilWritable !== undefined) await this.wait(this.#untilWritable);
      return this.attempt((options) => this.bucket.store.delete(name, options));
    });
  }

  /** Lists objects in pages, so that a long log needs little memory. */
  async *list(prefix: string, first?: string): AsyncGenerator<ListedObject> {
    let after = first;
    for (let limit = FIRST_PAGE_OBJECTS; ; limit = Math.min(MAX_PAGE_OBJECTS, 4 * limit)) {
      const page = await this.request((options) =>
        this.bucket.store.list(prefix, { ...options, after, limit }),
      );
      yield* page;
      if (page.length < limit) return;
      after = page.at(-1)!.name;
    }
  }

  /** Like list(), but skips the objects that are not Ringlet's. */
  async *listNumbered(prefix: string, after?: string): AsyncGenerator<NumberedObject> {
    for await (const { name, bytes } of this.list(prefix, after)) {
      const slot = slotOf(name);
      if (slot !== undefined) yield { name, bytes, slot };
    }
  }

  /** Rejects with RingletError BUCKET_KEY, BUCKET_NEWER or BUCKET_DAMAGED. */
  async open<T>(name: string, sealed: Uint8Array, decode: (contents: Uint8Array) => T): Promise<T> {
    try {
      return decode(await this.bucket.sealer.open(name, sealed));
    } catch (error) {
      if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
      throw damaged(this.url, name, "has been changed", error);
    }
  }

  /** Fetches and opens an object. Resolves to undefined if it does not exist. */
  async read<T>(name: string, decode: (contents: Uint8Array) => T): Promise<T | undefined> {
    const sealed = await this.get(name);
    return sealed === undefined ? undefined : this.open(name, sealed, decode);
  }

  #countUpload(body: Uint8Array): void {
    this.bucket.counters.uploads++;
    this.bucket.counters.uploadedBytes += body.length;
  }
}
