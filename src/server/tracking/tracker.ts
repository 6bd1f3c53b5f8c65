// The tracking state of one client: its options, and the keys that its commands read. The kernel
// hands all commands of such a client to the host.

import { latin1 } from "../../base/latin1.ts";
import type { RespWriter } from "../../codec/resp-writer.ts";
import type { CommandRow } from "../../engine/command-table.ts";
import type { LaterReply, LateWrite } from "../../engine/kernel-driver.ts";
import type { Keyspace, Keyspaces } from "../../engine/keyspace.ts";
import type { Transaction } from "../../engine/transaction.ts";
import { keyIndexes } from "../../ring/commands/command-keys.ts";
import type { Arguments } from "../../store/arguments.ts";
import type { ScriptReads } from "../../store/commands/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { Invalidations, type InvalidationsHost } from "./invalidations.ts";
import type { TrackedClient } from "./tracked-client.ts";
import type { Tracking } from "./tracking.ts";

export interface TrackerHost extends InvalidationsHost {
  readonly tracking: Tracking;
  readonly store: Pick<EmbeddedStore, "makeRoom">;
  readonly pause: { readonly mode: string | undefined };
  readonly table: { get(fullName: string): CommandRow | undefined };
  readonly keyspaces: Pick<Keyspaces, "of">;
  readonly ring: Keyspace | undefined;
  readonly strict: Keyspace | undefined;
}

export interface TrackingOptions {
  /** Which keys are tracked: all that were read, those chosen by CLIENT CACHING, or prefixes. */
  readonly mode: "default" | "optin" | "optout" | "bcast";
  readonly noLoop: boolean;
}

export class Tracker implements ScriptReads {
  options: TrackingOptions;
  /** True if CLIENT CACHING applies to the next command or transaction. */
  isChosen = false;
  readonly keys = new Set<string>();
  readonly prefixes = new Set<string>();
  readonly pending: Invalidations;
  readonly #host: TrackerHost;
  readonly #client: TrackedClient;
  readonly #leave: () => void;
  /** The keys that the running command may write in a ring. */
  #written: string[] = [];
  /** True while the running command is CLIENT CACHING. */
  #isChoosing = false;
  /** The index of the last command of the running transaction that may write, or -1. */
  #lastWrite = -1;

  /** Throws OutOfMemory. */
  constructor(host: TrackerHost, client: TrackedClient, options: TrackingOptions) {
    this.#host = host;
    this.#client = client;
    this.options = options;
    this.pending = new Invalidations(host, client);
    host.tracking.add(this);
    this.#leave = client.addPusher({ drained: () => {}, closed: () => this.stop() });
  }

  stop(): void {
    this.#host.tracking.remove(this);
    this.pending.clear();
    this.#leave();
    this.#client.session.track(undefined);
  }

  /** Runs CLIENT CACHING. */
  choose(): void {
    this.isChosen = true;
    this.#isChoosing = true;
  }

  /**
   * Tracks the keys of a command that has been admitted. This precedes the read, so that no change
   * can fall between the two. The commands of a transaction are tracked at EXEC.
   */
  before(row: CommandRow, args: Arguments, reply: RespWriter): void {
    const { transaction, replies } = this.#client.session;
    const { store, pause, tracking } = this.#host;
    // Evict before a read, so that the client does not cache a key that is about to be evicted.
    if (this.#isStandalone && row.reads && pause.mode === undefined) store.makeRoom(0);
    tracking.catchUp();
    // Earlier invalidations precede the reply, so that they do not discard the value in it.
    if (this.#isStandalone && replies === "on" && !this.pending.isHeld) this.pending.release(reply);
    if (transaction === undefined) this.#track(row, viewsOf(args));
    else if (row.fullName === "exec") this.#beforeExec(transaction);
  }

  /** A cluster member tracks all queued commands now. A standalone node uses beforeQueued(). */
  #beforeExec(transaction: Transaction): void {
    const { names } = transaction;
    if (this.#isStandalone) {
      this.#lastWrite = names.findLastIndex((name) => this.#host.table.get(name)!.write);
      return;
    }
    for (const index of names.keys()) this.#trackQueued(transaction, index);
  }

  /**
   * On a standalone node, tracks a command of a transaction just before it runs. A key that is read
   * after the last write is then not invalidated by that transaction. The changes are not processed
   * earlier, because their other readers must receive those of a transaction together.
   */
  beforeQueued(transaction: Transaction, index: number): void {
    if (!this.#isStandalone) return;
    if (index === this.#lastWrite + 1) this.#host.tracking.catchUp(this);
    this.#trackQueued(transaction, index);
  }

  beforeScriptRead(fullName: string, args: Arguments): void {
    this.#track(this.#host.table.get(fullName)!, viewsOf(args));
  }

  /** Sends the invalidations after a command's reply. Returns the replacement for `later`. */
  after(later: LaterReply | undefined, reply: RespWriter): LaterReply | undefined {
    if (later === undefined) {
      this.#host.tracking.catchUp(this);
      this.#finish(reply);
      return undefined;
    }
    return later.then((write): LateWrite => {
      const finishing = (to: RespWriter) => {
        write(to);
        this.#host.tracking.catchUp();
        this.#finish(write.rest === undefined ? to : undefined);
      };
      return Object.assign(finishing, write);
    });
  }

  /** In a cluster, scripts and transactions may run at another member, or after a delay. */
  get #isStandalone(): boolean {
    return this.#host.ring === undefined && this.#host.strict === undefined;
  }

  #finish(reply: RespWriter | undefined): void {
    if (this.#client.session.transaction === undefined && !this.#isChoosing) this.isChosen = false;
    this.#isChoosing = false;
    for (const key of this.#written) this.#host.tracking.changed(key, false);
    this.#written = [];
    this.pending.release(reply);
  }

  #trackQueued({ names, commands }: Transaction, index: number): void {
    const name = names[index]!;
    if (name === "client|caching" && this.options.mode === "optin") this.isChosen = true;
    this.#track(this.#host.table.get(name)!, commands[index]!);
  }

  #track({ facts, write }: CommandRow, args: readonly Uint8Array[]): void {
    const { mode } = this.options;
    const { tracking, ring, keyspaces } = this.#host;
    const isReadOnly = facts.flags.includes("readonly");
    const isScript = facts.group === "scripting";
    // A standalone node reports the reads of a script. Otherwise the declared keys stand for them.
    const readsKeys = isScript ? !this.#isStandalone : isReadOnly;
    const isTracked = readsKeys && mode !== "bcast" && this.isChosen === (mode === "optin");
    // A ring may acknowledge a write before a replica has reported the change to this member.
    const isRingWrite =
      (write || (isScript && !isReadOnly)) && keyspaces.of(this.#client.session.database) === ring;
    if ((isReadOnly || isScript) && !facts.flags.includes("blocking")) this.pending.isHeld = true;
    if (!isTracked && !isRingWrite) return;
    for (const index of keyIndexes(facts, args)) {
      const key = latin1(args[index]!);
      if (isTracked) tracking.addKey(this, key);
      if (isRingWrite) this.#written.push(key);
    }
  }
}

function viewsOf(args: Arguments): Uint8Array[] {
  return Array.from({ length: args.length }, (_, index) => args.view(index));
}
