/**
 * A client whose command waits until there is something at its keys (BLPOP …). The command goes into the log again when this member has applied a
 * write of one of them, so it finds what is there then, and what it takes nobody else gets.
 */
import type { Runtime, Timer } from "../base/runtime.ts";
import type { ClientRegistry } from "../doors/resp/clients.ts";
import type { LaterReply } from "../doors/resp/feeder.ts";
import type { Session } from "../doors/resp/session.ts";
import { WaitingClient } from "../doors/resp/waiting.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { KeyWish } from "../store/waits/key-wish.ts";
import type { StrictMachine } from "./machine.ts";
import type { Done } from "./units.ts";

export interface BlockedParts {
  readonly machine: StrictMachine;
  readonly runtime: Runtime;
  readonly clients: Pick<ClientRegistry, "setWaiting">;
  /** Has the command run by the log, with these arguments. */
  attempt(words: readonly Uint8Array[]): Promise<Done>;
  /** The reply for an error. */
  errorOf(error: unknown, count: number): Uint8Array;
}

/** After how long it tries again without having heard of a write, in ms: this member may have copied the state meanwhile. */
const RETRY_MS = 5000;

export class BlockedClient {
  readonly reply: LaterReply;
  readonly #parts: BlockedParts;
  readonly #session: Session;
  readonly #words: readonly Uint8Array[];
  #isOver = false;
  #wake = (): void => {};
  #hasNews = false;

  constructor(parts: BlockedParts, session: Session, words: readonly Uint8Array[]) {
    this.#parts = parts;
    this.#session = session;
    this.#words = words;
    this.reply = this.#run();
  }

  async #run(): LaterReply {
    const { attempt, errorOf } = this.#parts;
    try {
      const first = await attempt(this.#words);
      if (first.wish === undefined) return (reply) => reply.raw(first.replies);
      return await this.#wait(first.wish, first.replies);
    } catch (error) {
      return (reply) => reply.raw(errorOf(error, 1));
    }
  }

  #wait(wish: KeyWish, nothing: Uint8Array): LaterReply {
    const { clients, runtime } = this.#parts;
    let timer: Timer | undefined;
    const waiting = new WaitingClient({
      ...{ clients, runtime, id: this.#session.facts.id, timeoutMs: 0 },
      timedOut: (reply) => reply.raw(nothing),
      ended: () => {
        timer?.cancel();
        this.#end();
      },
    });
    // The time ends it between two attempts: what one of them takes must reach the client.
    if (wish.timeoutMs !== 0) timer = runtime.after(wish.timeoutMs, () => this.#end());
    this.#attemptAgain(wish).then((found) => {
      waiting.answer((reply) => reply.raw(found ?? nothing));
    });
    return waiting.reply;
  }

  #end(): void {
    this.#isOver = true;
    this.#wake();
  }

  /** Undefined: its time is over. */
  async #attemptAgain(wish: KeyWish): Promise<Uint8Array | undefined> {
    const { attempt, errorOf, machine } = this.#parts;
    let store: EmbeddedStore | undefined;
    let unwatch = (): void => {};
    try {
      while (!this.#isOver) {
        // It keeps its place among those who wait here, as long as the table is the same.
        if (store !== machine.store) {
          unwatch();
          store = machine.store;
          unwatch = this.#listen(wish);
        }
        this.#hasNews = false;
        // Something may have come before this member listened.
        const { replies, wish: still } = await attempt(wish.args ?? this.#words);
        if (still === undefined) return replies;
        await this.#news();
      }
      return undefined;
    } catch (error) {
      return errorOf(error, 1);
    } finally {
      unwatch();
    }
  }

  #listen({ keys, type, mindsRemoval = false }: KeyWish): () => void {
    const end = this.#parts.machine.store?.waits.begin({
      database: this.#session.database,
      keys: keys.map((index) => this.#words[index]!),
      ...{ type, mindsRemoval },
      retry: () => {
        this.#hasNews = true;
        this.#wake();
        return true;
      },
    });
    return end ?? (() => {});
  }

  async #news(): Promise<void> {
    if (this.#hasNews || this.#isOver) return;
    await new Promise<void>((resolve) => {
      const timer = this.#parts.runtime.after(RETRY_MS, resolve);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
    this.#wake = () => {};
  }
}
