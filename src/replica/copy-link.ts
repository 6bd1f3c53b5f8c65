/**
 * One feed of the server, from RINGLET COPY until it ends. It brings the copy up to date, applies
 * each commit in one step, and sends the barriers. src/replica/README.md has the protocol.
 */
import { RingletError } from "../base/errors.ts";
import type { CommandArgument, NodeConnection } from "../client/pipelined-client.ts";
import { plainReply, plainText, type Reply, replyError } from "../client/plain-reply.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { COPY_TOPIC, type CopyPosition, formatPosition } from "../store/changes/copy-protocol.ts";
import type { KeyCopy } from "../store/changes/key-copy.ts";
import { MAX_PAGE_KEYS, SYNC_ERROR } from "../store/changes/sync-protocol.ts";
import type { BarrierReply } from "./read-gate.ts";
import type { ReplicaSettings } from "./replica-options.ts";

export interface CopyLinkParts {
  /** Differs from the number of every earlier link of the connection. */
  readonly id: number;
  readonly connection: NodeConnection;
  readonly settings: ReplicaSettings;
  /** The last position that the server has confirmed. */
  readonly known: CopyPosition | undefined;
  /** Returns the copy. It is first called when the server is known to serve replicas. */
  readonly load: () => Promise<KeyCopy>;
  readonly isIdle: () => boolean;
  /** Receives each changed key, except those of the first commit. */
  readonly changed: (key: string) => void;
  readonly committed: (commit: number, term: string, index: number) => void;
  /** Called if the server may have lost writes up to `known`. */
  readonly reset: () => void;
  /** Receives the names of the reads that the client may not run. */
  readonly denied: (names: ReadonlySet<string>) => void;
  /** Called once, unless stop() comes first. TRYAGAIN means that only this feed has ended. */
  readonly ended: (error: RingletError) => void;
}

export class CopyLink {
  readonly #parts: CopyLinkParts;
  #copy: KeyCopy | undefined;
  #commits = 0;
  /** The parts of the next commit, and their size. */
  #staged: Uint8Array[] = [];
  #stagedBytes = 0;
  /** True while the server may have a feed for this link. */
  #hasFeed = false;
  #isStopped = false;

  constructor(parts: CopyLinkParts) {
    this.#parts = parts;
  }

  /** True from the first commit on. */
  get isLoaded(): boolean {
    return this.#commits !== 0;
  }

  start(): void {
    const { connection, known, load, reset } = this.#parts;
    connection.listen(COPY_TOPIC, {
      pushed: (items) => this.#guard(() => this.#pushed(items)),
      isIdle: this.#parts.isIdle,
      ended: (error) => {
        this.#hasFeed = false;
        this.#end(error);
      },
    });
    // This costs less than the digests, and fails on a server that cannot send a current copy.
    const position = known === undefined ? [] : [formatPosition(known)];
    this.#send(["COPY-NOW", "LATEST", ...position], (reply) => {
      if ((reply as Reply[])[0] === 1) reset();
      load().then(
        (copy) => this.#guard(() => this.#request(copy)),
        (error) => this.#end(error),
      );
    });
  }

  /** Sends a barrier. `ended` gets undefined if it fails, and is not called once the link has ended. */
  ask(isLatest: boolean, ended: (reply: BarrierReply | undefined) => void): void {
    const answered = (reply: Reply) => {
      const [, commit, history, term, index, time, denied] = reply as Reply[];
      if (commit === undefined) return ended(undefined);
      if (denied !== undefined) this.#parts.denied(new Set(plainText(denied).split(" ")));
      const position = {
        history: plainText(history!),
        term: plainText(term!),
        index: index as number,
      };
      ended({ commit: commit as number, position, time: time as number });
    };
    this.#send(isLatest ? ["COPY-NOW", "LATEST"] : ["COPY-NOW"], answered, (error) =>
      DENIALS.test(error.code) ? this.#end(error) : ended(undefined),
    );
  }

  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#staged = [];
    const { connection } = this.#parts;
    connection.listen(COPY_TOPIC, undefined);
    if (this.#hasFeed) connection.send(["RINGLET", "COPY-ACK", "STOP"], ignored, ignored);
  }

  #request(copy: KeyCopy): void {
    const { id, settings } = this.#parts;
    this.#copy = copy;
    this.#send(["COPY", id, settings.maxBytes, copy.digests(), ...settings.prefixes], () => {
      this.#hasFeed = true;
    });
  }

  #pushed([id, kind, body, ...position]: readonly RespValue[]): void {
    if (plainReply(id!) !== this.#parts.id || body?.type !== "bulk") return;
    const name = plainText(plainReply(kind!));
    const text = () => plainText(body.bytes);
    if (name === "refused") throw replyError(text());
    if (name === "end") throw endOfFeed(text());
    // The server prepares the next push while this one is applied.
    this.#send(["COPY-ACK"]);
    if (name === "obsolete") this.#copy!.removeObsolete(body.bytes);
    else if (name === "part" && this.isLoaded) this.#stage(body.bytes);
    else this.#apply(body.bytes);
    if (name !== "commit") return;
    const [term, index] = position.map(plainReply);
    this.#parts.committed(++this.#commits, plainText(term!), index as number);
  }

  #stage(batch: Uint8Array): void {
    this.#staged.push(batch.slice());
    this.#stagedBytes += batch.length;
    // A new feed applies its parts at once, because nothing reads the copy meanwhile.
    if (this.#stagedBytes > this.#parts.settings.maxBytes) throw endOfFeed("gap");
  }

  #apply(batch: Uint8Array): void {
    const copy = this.#copy!;
    const { changed, settings } = this.#parts;
    this.#stagedBytes = 0;
    for (const part of [...this.#staged.splice(0), batch]) {
      copy.apply(part, this.isLoaded ? changed : undefined);
    }
    if (copy.bytes > settings.maxBytes || copy.size > MAX_PAGE_KEYS) {
      throw new RingletError(SYNC_ERROR.tooLarge, "the copy has outgrown its limits");
    }
  }

  #send(
    words: readonly CommandArgument[],
    answered?: (reply: Reply) => void,
    failed = (error: RingletError) => this.#end(error),
  ): void {
    const take = (reply: Reply) =>
      this.#guard(() => (reply instanceof RingletError ? failed(reply) : answered?.(reply)));
    const lost = (error: RingletError) => {
      // A full queue is the only failure that leaves the stream open.
      if (error.code !== "BUSY") this.#hasFeed = false;
      take(error);
    };
    this.#parts.connection.send(["RINGLET", ...words], (value) => take(plainReply(value)), lost);
  }

  /** Runs a step unless the link has stopped. If the step throws, the link ends. */
  #guard(step: () => void): void {
    try {
      if (!this.#isStopped) step();
    } catch (error) {
      this.#end(error);
    }
  }

  #end(cause: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    const text = `the copy could not be updated (${cause})`;
    this.#parts.ended(
      cause instanceof RingletError ? cause : new RingletError("BAD_REPLY", text, { cause }),
    );
  }
}

/** The errors of a barrier after which the client must not keep the copy. */
const DENIALS = /^(NOPERM|NOAUTH)$/;

const endOfFeed = (reason: string): RingletError =>
  reason === "forbidden"
    ? new RingletError(
        "NOPERM",
        "the user or ticket may no longer read all keys under the prefixes",
      )
    : new RingletError("TRYAGAIN", `the server has ended the feed (${reason})`);

const ignored = () => {};
