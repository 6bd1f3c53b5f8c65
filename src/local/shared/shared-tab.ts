/**
 * One tab's part in a shared local database. The elected tab is the owner and runs the node. Every
 * tab, the owner too, is a client of that node over a link.
 *
 * A *term* is the life of one node. It ends when its tab closes, is suspended or is deposed, and
 * when a transaction fails. The next owner loads the stored data, which undoes all changes that were
 * not stored. Nothing but the store passes from one term to the next.
 *
 * An owner that cannot download a feature hands over to a tab that has downloaded all features.
 */
import { RingletError } from "../../base/errors.ts";
import type { Timer } from "../../base/runtime.ts";
import { Election, POLL_MS } from "../../offline/election.ts";
import type { PageChannel } from "../../offline/platform.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { NodeAccess } from "../node-access.ts";
import {
  outcomeUnknown,
  ownerChanged,
  storeBlocked,
  storeDeleted,
  tabVersion,
} from "../stored/errors.ts";
import { DEPOSED } from "../stored/records.ts";
import { startStoredNode } from "../stored/stored-node.ts";
import { channelPair, Link } from "./link.ts";
import { Owner } from "./owner.ts";
import type { SharedPlatform } from "./platform.ts";

/** The version of the messages between tabs. Every version must keep "ask" and "owner". */
const PROTOCOL = 1;
/** The time for which a connection waits for an owner, in ms. */
const OWNER_TIMEOUT_MS = 30_000;

type Message =
  | { readonly type: "ask" }
  /** `revision` is undefined while the owner is loading the data. */
  | {
      readonly type: "owner";
      readonly protocol: number;
      readonly term: string;
      readonly revision: number | undefined;
    }
  | Join
  /** The owner cannot download a feature. Tabs answer with a "join" that has `hasCode`. */
  | { readonly type: "lacks-code" }
  /** The owner has stopped, and this tab should take the lock. */
  | { readonly type: "take-over"; readonly tab: string };

/** Asks the owner to serve the link with this name. */
interface Join {
  readonly type: "join";
  readonly term: string;
  readonly link: string;
  /** Absent in release 0.3.0. `hasCode` tells whether the tab could download all features. */
  readonly tab?: {
    readonly id: string;
    readonly build: string;
    readonly hasCode: boolean | undefined;
  };
}

/** A term in which this tab is the owner. */
interface Term {
  readonly id: string;
  /** Undefined while the data is loading. */
  owner?: Owner;
  isHandingOver?: true;
}

/** This tab's link to the owner. */
interface Membership {
  readonly term: string;
  readonly revision: number;
  readonly link: Link;
  isWelcome: boolean;
  /** Sends the request to join. Undefined until the tab holds the link's lock. */
  join?: (hasCode?: boolean) => void;
}

/** Waits for a link to the owner. */
interface Waiter {
  linked(link: Link): void;
  failed(error: RingletError): void;
}

/**
 * Joins the tabs of a database, and resolves when it can run commands. On failure, closes the
 * store and rejects with RingletError TAB_VERSION or one of the STORE_ codes.
 */
export async function openSharedTab(platform: SharedPlatform): Promise<SharedTab> {
  const tab = new SharedTab(platform);
  try {
    await tab.linked();
    return tab;
  } catch (error) {
    await tab.close();
    throw error;
  }
}

export class SharedTab implements NodeAccess {
  readonly #platform: SharedPlatform;
  readonly #id: string;
  readonly #election: Election;
  readonly #poll: Timer;
  readonly #endWatching: () => void;
  readonly #waiters = new Set<Waiter>();
  /** Undefined while the tab is suspended, because a message would evict it from the bfcache. */
  #channel: PageChannel | undefined;
  #term: Term | undefined;
  #membership: Membership | undefined;
  /** "resting": the data could not be loaded, so the tab stays out of the election for a while. */
  #state: "running" | "resting" | "suspended" = "running";
  /** The reason why this tab can no longer use the database. */
  #failure: RingletError | undefined;
  /** Resolves when this tab's earlier nodes have closed. */
  #closing: Promise<unknown> = Promise.resolve();

  constructor(platform: SharedPlatform) {
    this.#platform = platform;
    this.#id = this.#randomId();
    platform.code.onFailure = () => this.#post({ type: "lacks-code" });
    this.#election = new Election(
      platform.lock("owner"),
      () => this.#elected(),
      () => this.#endTerm(ownerChanged()),
    );
    this.#poll = platform.runtime.every(POLL_MS, () => this.#check());
    this.#endWatching = platform.onSuspend((isSuspended) => this.#suspend(isSuspended));
    platform.store.onDeleted(() => this.#fail(storeDeleted(platform.name)));
    this.#enter();
  }

  /** True if this tab runs the node. */
  get isOwner(): boolean {
    return this.#term?.owner !== undefined;
  }

  async dial(): Promise<ByteStream> {
    return (await this.linked()).open();
  }

  /** Resolves to the link to the owner, as soon as there is one. */
  async linked(): Promise<Link> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#membership?.isWelcome) return this.#membership.link;
    const { runtime, name } = this.#platform;
    let waiter!: Waiter;
    const timer = runtime.after(OWNER_TIMEOUT_MS, () => waiter.failed(storeBlocked(name)));
    try {
      return await new Promise<Link>((linked, failed) => {
        waiter = { linked, failed };
        this.#waiters.add(waiter);
      });
    } finally {
      timer.cancel();
      this.#waiters.delete(waiter);
    }
  }

  /** Hands the database over to another tab. Never rejects. */
  async close(): Promise<void> {
    await this.#term?.owner?.drain();
    this.#fail(new RingletError("CLOSED", "the database is closed; the command may have been run"));
    await this.#closing;
  }

  // ---- The election ----

  #enter(): void {
    this.#state = "running";
    if (this.#channel === undefined) {
      this.#channel = this.#platform.channel("tabs");
      this.#channel.onMessage((message) => this.#received(message as Message));
    }
    this.#election.enter();
    this.#check();
  }

  #check(): void {
    if (this.#state === "resting") this.#enter();
    else if (this.#state === "running" && this.#term === undefined) {
      this.#election.poll(() => this.#post({ type: "ask" }));
    }
  }

  #suspend(isSuspended: boolean): void {
    if (isSuspended) {
      this.#state = "suspended";
      this.#withdraw(outcomeUnknown("this tab was suspended"));
    } else if (this.#state === "suspended") this.#enter();
  }

  /** Fails this tab's unanswered commands with `error`, and leaves the election. */
  #withdraw(error: RingletError): void {
    this.#membership?.link.close(error);
    this.#endTerm(error.code === "STORE_DELETED" ? error : ownerChanged());
    this.#election.leave();
    this.#channel?.close();
    this.#channel = undefined;
  }

  /** Ends this tab's use of the database for good. */
  #fail(error: RingletError): void {
    if (this.#failure !== undefined) return;
    const { store, witness } = this.#platform;
    this.#failure = error;
    // The application learns of the deletion now, so the next start need not report it.
    if (error.code === "STORE_DELETED") witness.write(undefined);
    this.#poll.cancel();
    this.#endWatching();
    this.#withdraw(error);
    for (const waiter of this.#waiters) waiter.failed(error);
    this.#closing = this.#closing.then(() => store.close());
  }

  #post(message: Message): void {
    this.#channel?.post(message);
  }

  #received(message: Message): void {
    if (this.#channel === undefined) return;
    const term = this.#term;
    if (term !== undefined) {
      if (message?.type === "ask") this.#announce(term);
      else if (message?.type === "join" && message.term === term.id)
        void this.#answerJoin(term, message);
    } else if (message?.type === "lacks-code") {
      const { code, runtime } = this.#platform;
      void code.downloadAll(runtime).then((hasCode) => this.#membership?.join?.(hasCode));
    } else if (message?.type === "take-over") {
      if (message.tab === this.#id && this.#state === "running") this.#election.enter(true);
    } else if (message?.type === "owner") {
      this.#election.answered();
      if (message.protocol !== PROTOCOL) this.#fail(tabVersion(this.#platform.name));
      else this.#follow(message.term, message.revision);
    }
  }

  // ---- As the owner ----

  #elected(): void {
    const term: Term = { id: this.#randomId() };
    this.#term = term;
    this.#membership?.link.close(ownerChanged());
    this.#announce(term);
    const earlier = this.#closing;
    this.#closing = earlier.then(() => (this.#term === term ? this.#start(term) : undefined));
  }

  async #start(term: Term): Promise<void> {
    const failed = (error: RingletError) => {
      if (this.#term !== term) return;
      if (error.code === "STORE_DELETED" || error.code === "STORE_TOO_NEW")
        return this.#fail(error);
      this.#endTerm(error);
      this.#enter();
    };
    try {
      const node = await startStoredNode(this.#platform, failed);
      if (this.#term !== term) return await node.close();
      term.owner = new Owner(this.#platform, node);
    } catch (error) {
      if (this.#term === term) this.#couldNotStart(error as RingletError);
      return;
    }
    const [near, far] = channelPair();
    this.#link(term.id, term.owner.revision, near);
    term.owner.admitSelf(far);
    this.#announce(term);
  }

  #couldNotStart(error: RingletError): void {
    this.#term = undefined;
    if (error.code === DEPOSED) this.#enter();
    else if (error.code === "STORE_FAILED" || error.code === "STORE_BLOCKED") {
      this.#state = "resting";
      this.#election.leave();
      for (const waiter of this.#waiters) waiter.failed(error);
    } else this.#fail(error);
  }

  /** Admits a tab, or hands over to it if only that tab has the code of all features. */
  async #answerJoin(term: Term, { link, tab }: Join): Promise<void> {
    const { code, runtime } = this.#platform;
    // Another build suggests a deployment. Checking now spares the new tab a failed command.
    if (tab !== undefined && tab.build !== code.build) await code.downloadAll(runtime);
    if (this.#term !== term || term.isHandingOver) return;
    if (!code.isIncomplete || tab === undefined || tab.hasCode === false) term.owner?.admit(link);
    else if (tab.hasCode) await this.#handOver(term, tab.id);
    else this.#post({ type: "lacks-code" });
  }

  /** Ends the term but holds the lock, so that no tab that queued earlier precedes the successor. */
  async #handOver(term: Term, successor: string): Promise<void> {
    term.isHandingOver = true;
    await term.owner?.drain();
    if (this.#term !== term) return;
    this.#endTerm(ownerChanged());
    this.#post({ type: "take-over", tab: successor });
  }

  #announce({ id, owner }: Term): void {
    this.#post({ type: "owner", protocol: PROTOCOL, term: id, revision: owner?.revision });
  }

  #endTerm(error: RingletError): void {
    const owner = this.#term?.owner;
    this.#term = undefined;
    if (owner !== undefined) this.#closing = Promise.all([this.#closing, owner.close(error)]);
  }

  // ---- As a client ----

  /** Handles the announcement of another tab. */
  #follow(term: string, revision: number | undefined): void {
    const current = this.#membership;
    if (current?.term === term) {
      if (!current.isWelcome) current.join?.();
      return;
    }
    // A deposed owner that wakes up may still answer old questions.
    if (revision !== undefined && revision < (current?.revision ?? 0)) return;
    current?.link.close(ownerChanged());
    if (revision === undefined) return;
    const name = `link:${this.#randomId()}`;
    const membership = this.#link(term, revision, this.#platform.channel(name), () => release());
    const release = this.#platform.lock(name).request({
      steal: false,
      granted: () => {
        membership.join = (hasCode) => {
          const tab = { id: this.#id, build: this.#platform.code.build, hasCode };
          this.#post({ type: "join", term, link: name, tab });
        };
        membership.join();
      },
      lost: () => {},
    });
  }

  #link(term: string, revision: number, channel: PageChannel, ended?: () => void): Membership {
    const link = new Link(channel, {
      welcomed: () => {
        membership.isWelcome = true;
        for (const waiter of this.#waiters) waiter.linked(link);
      },
      ended: () => {
        if (this.#membership === membership) this.#membership = undefined;
        ended?.();
      },
    });
    const membership: Membership = { term, revision, link, isWelcome: false };
    this.#membership = membership;
    return membership;
  }

  #randomId(): string {
    return this.#platform.runtime.randomBytes(12).join(".");
  }
}
