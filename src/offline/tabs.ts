/**
 * Coordinates the tabs of a page. The tab that holds the lock leads: it has the only connection, and
 * reports its status to the others.
 *
 * Messages carry no data. They only make a tab read the store sooner than its timer would, so a lost
 * message delays a change and cannot lose it. Two leaders at once are safe too, because the ledger
 * accepts only the latest session.
 */
import type { Timer } from "../base/runtime.ts";
import type { Connection, ConnectionStatus } from "./connection.ts";
import { type PlainError, plainError, revivedError } from "./page-errors.ts";
import type { PagePlatform } from "./platform.ts";

export interface TabsParts extends Pick<PagePlatform, "runtime" | "lock" | "channel" | "onWake"> {
  /** Opens this tab's connection. */
  readonly connect: (changed: (status: ConnectionStatus) => void) => Connection;
  /** Reads the changes of other tabs from the store. Never rejects. */
  readonly refresh: () => Promise<void>;
  /**
   * Reports the status of the leader's connection. `isNews` is false if the leader only repeats it.
   */
  readonly changed: (status: ConnectionStatus, isNews: boolean) => void;
  /** Called with the reports of this tab's own connection. Returns true if the tab has failed. */
  readonly fails: (status: ConnectionStatus) => boolean;
}

type Message =
  /** The store has changed. */
  | { readonly type: "changed" }
  /** Asks the leader for its status, or to check its connection now. */
  | { readonly type: "ask" | "probe" }
  | {
      readonly type: "status";
      readonly state: ConnectionStatus["state"];
      readonly error: PlainError | undefined;
      readonly isNews: boolean;
    };

/** The interval at which a tab reads the store and asks for the leader's status, in ms. */
const POLL_MS = 2000;
/** A tab takes the lock from a leader that ignores this many questions, as a frozen tab does. */
const MAX_UNANSWERED = 4;

export class Tabs {
  readonly #parts: TabsParts;
  readonly #poll: Timer;
  readonly #endWaking: () => void;
  #release: () => void = () => {};
  /** Set while this tab leads. */
  #connection: Connection | undefined;
  #status: ConnectionStatus = { state: "offline" };
  #unanswered = 0;
  #isClosed = false;

  constructor(parts: TabsParts) {
    this.#parts = parts;
    parts.channel.onMessage((message) => this.#received(message as Message));
    this.#poll = parts.runtime.every(POLL_MS, () => this.#check());
    this.#endWaking = parts.onWake(() => this.probe());
    this.#request(false);
    this.#check();
  }

  /** Call it after every change of the ledger. */
  sendWrites(): void {
    this.#connection?.sendWrites();
  }

  /** Notifies the other tabs that this tab has changed the store. */
  announce(): void {
    this.#post({ type: "changed" });
  }

  /** Makes the leader check its connection now. */
  probe(): void {
    if (this.#connection === undefined) this.#post({ type: "probe" });
    else this.#connection.probe();
  }

  /** Hands the connection over to another tab. announce() still works afterwards. */
  close(): void {
    this.#isClosed = true;
    this.#poll.cancel();
    this.#endWaking();
    this.#resign();
  }

  #post(message: Message): void {
    this.#parts.channel.post(message);
  }

  #request(steal: boolean): void {
    this.#unanswered = 0;
    let isCurrent = true;
    const release = this.#parts.lock.request({
      steal,
      granted: () => {
        if (!isCurrent) return;
        this.#connection = this.#parts.connect((status) => this.#report(status));
        this.#report({ state: "offline" });
      },
      lost: () => {
        if (!isCurrent) return;
        this.#resign();
        this.#parts.changed({ state: "offline" }, true);
        this.#request(false);
      },
    });
    this.#release = () => {
      if (isCurrent) release();
      isCurrent = false;
    };
  }

  #resign(): void {
    this.#connection?.close();
    this.#connection = undefined;
    this.#release();
  }

  #report(status: ConnectionStatus): void {
    if (this.#parts.fails(status)) return;
    this.#status = status;
    this.#postStatus(true);
    this.#parts.changed(status, true);
  }

  #postStatus(isNews: boolean): void {
    const { state, error } = this.#status;
    this.#post({ type: "status", state, error: error && plainError(error), isNews });
  }

  #check(): void {
    void this.#parts.refresh();
    if (this.#connection !== undefined) return;
    if (this.#unanswered++ < MAX_UNANSWERED) this.#post({ type: "ask" });
    else {
      this.#release();
      this.#request(true);
    }
  }

  #received(message: Message): void {
    if (this.#isClosed) return;
    const { refresh, changed } = this.#parts;
    if (message.type === "changed") void refresh();
    else if (message.type === "probe") this.#connection?.probe();
    else if (message.type === "status") {
      const { state, error, isNews } = message;
      this.#unanswered = 0;
      // "online" promises current data, so read the store first.
      void refresh().then(() => {
        if (this.#connection !== undefined || this.#isClosed) return;
        changed({ state, error: error && revivedError(error) }, isNews);
      });
    } else if (this.#connection !== undefined) this.#postStatus(false);
  }
}
