/**
 * Runs a node whenever this process can be the writer of a home. When another process takes over,
 * the keeper closes the node and discards its table. It then follows the log, and starts a new node
 * if that process stops or fails.
 *
 * The keeper knows nothing of listeners or clients: `start` decides what a node is.
 */

import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import type { SettingValues } from "../../../base/settings/setting-table.ts";
import { Settings } from "../../../base/settings/settings.ts";
import { timeText, unrepaired } from "../../../bucket/errors.ts";
import type { RecordHeader } from "../../../bucket/format.ts";
import type { HomeOptions } from "../../../bucket/home.ts";
import { TAKEOVER_MS } from "../../../bucket/lease.ts";
import type { WriterEnd } from "../../../bucket/log-writer.ts";
import { Precedence } from "../../../bucket/precedence.ts";
import type { BucketStatus, WriterStatus } from "../../../bucket/status.ts";
import type { TakeoverWait } from "../../../bucket/takeover.ts";
import type { Node } from "../node-api.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { sleep } from "../real-time.ts";
import type { BucketHooks } from "./bucket-hooks.ts";
import type { BucketLink } from "./bucket-link.ts";
import { HomeTerm, type TermOptions } from "./home-term.ts";

export type KeptNode = Pick<Node, "served" | "closed" | "close">;

export interface HomeKeeperParts<Started extends KeptNode> {
  readonly link: BucketLink;
  /** The settings and the logger of the nodes. */
  readonly settings: Partial<SettingValues>;
  readonly log: Logger;
  /** Passes `options` on to startNode(). Their settings include the changes of CONFIG SET. */
  start(options: { settings: Partial<SettingValues>; bucket: BucketHooks }): Promise<Started>;
  /** Called when `node` has changed. */
  changed(): void;
  /** Set in an instance. Without it, the process competes for the bucket all the time. */
  readonly standby?: KeeperStandby;
}

export type TermRules = Pick<
  HomeOptions,
  "writer" | "signal" | "mayAsk" | "mayTakeOver" | "rank" | "refusesHandover" | "check" | "onWait"
>;

/** Decides when a process loads the data and competes for the bucket. */
export interface KeeperStandby {
  /** True if the process has served clients, also through another process. */
  readonly hasServed: boolean;
  /** Calls `open` whenever the process is to compete. Resolves to the term that it has won. */
  untilWriter(open: (rules: TermRules) => Promise<HomeTerm>): Promise<HomeTerm>;
}

/** The pause after a former writer has failed to load the data or to start a node, in ms. */
const RETRY_MS = 5000;

export class HomeKeeper<Started extends KeptNode> {
  readonly #parts: HomeKeeperParts<Started>;
  readonly #precedence: Precedence;
  /** Aborted when no further term may begin. */
  readonly #finishing = new AbortController();
  #current: { readonly term: HomeTerm; node?: Started } | undefined;
  /** The status and the settings while there is no node. */
  #idle: WriterStatus = { state: "starting" };
  #settings: Settings;
  /** What the operator has configured, without the changes that each node passes on to the next. */
  #configuration: TermOptions["configuration"];
  #values: Partial<SettingValues>;
  #hasServed = false;
  #stopTimeoutMs: number | undefined;
  #hasSuccessor = false;
  /** Ends the current term. */
  #stop: (() => void) | undefined;
  /**
   * Resolves when the keeper has stopped: to the error of the first start, KERNEL_TRAP,
   * BUCKET_UNSAVED, or undefined. Errors of later starts are logged, and the keeper tries again.
   */
  readonly closed: Promise<unknown>;

  constructor(parts: HomeKeeperParts<Started>) {
    this.#parts = parts;
    this.#precedence = new Precedence(parts.link.wantsHandover);
    this.#values = parts.settings;
    this.#configuration = { configured: parts.settings, configuredAt: nodeRuntime.now() };
    this.#settings = new Settings(parts.settings);
    this.closed = this.#run().finally(() => {
      this.#idle = { state: "stopped" };
    });
  }

  /** The running node. It may already be handing over, which isServing shows. */
  get node(): Started | undefined {
    return this.#current?.node;
  }

  get term(): HomeTerm | undefined {
    return this.#current?.term;
  }

  get isServing(): boolean {
    return this.#current?.node !== undefined && this.#current.term.isServing;
  }

  /** The node's settings, or those for the next node. */
  get settings(): Settings {
    return this.node?.served.node.settings ?? this.#settings;
  }

  get status(): BucketStatus {
    return this.#parts.link.status(this.#current?.term.status ?? this.#idle);
  }

  /** Starts no further node. The running one keeps serving. */
  finish(): void {
    this.#finishing.abort();
  }

  /**
   * Uploads the last changes, releases the home, and closes the node. Resolves like `closed`. For
   * `hasSuccessor`, see Home.release().
   */
  close(timeoutMs = this.#parts.link.stopTimeoutMs, hasSuccessor = false): Promise<unknown> {
    this.#hasSuccessor ||= hasSuccessor;
    this.#stopTimeoutMs ??= timeoutMs;
    this.finish();
    this.#stop?.();
    return this.closed;
  }

  async #run(): Promise<unknown> {
    const { signal } = this.#finishing;
    for (let logged: string | undefined; !signal.aborted;) {
      try {
        const failure = await this.#serveTerm();
        if (failure !== undefined) return failure;
        logged = undefined;
      } catch (error) {
        if (signal.aborted) break;
        if (!this.#isInService) return error;
        const reason = messageOf(error);
        this.#idle = { state: "refused", detail: reason };
        if (reason !== logged) this.#parts.link.log.error(CANNOT_RETURN, { reason });
        logged = reason;
        const ref = this.#parts.link.bucket.runtime.holdProcess === undefined;
        await sleep(RETRY_MS, undefined, { signal, ref }).catch(() => {});
      }
    }
    return undefined;
  }

  get #isInService(): boolean {
    return this.#hasServed || this.#parts.standby?.hasServed === true;
  }

  /** Only a new process asks any writer for a handover. For a former writer, see Precedence. */
  get #wantsHandover(): boolean {
    return this.#parts.link.wantsHandover && !this.#isInService;
  }

  #open(rules: TermRules): Promise<HomeTerm> {
    const { link, log } = this.#parts;
    const { signal } = this.#finishing;
    return HomeTerm.open(link, {
      ...rules,
      settings: this.#settings,
      configuration: this.#configuration,
      log,
      signal: rules.signal ? AbortSignal.any([signal, rules.signal]) : signal,
      writer: this.#precedence.identify(rules.writer),
      wantsHandover: this.#wantsHandover,
      reclaims: (head) => this.#precedence.reclaims(head),
    });
  }

  async #openStandalone(): Promise<HomeTerm> {
    const { link } = this.#parts;
    let last: RecordHeader | undefined;
    const term = await this.#open({
      writer: link.writer,
      rank: () => "outsider",
      check: (head) => (last = head),
      mayTakeOver: (head) => !this.#yields(head),
      onWait: (wait) => this.#wait(wait),
    });
    if (last?.writer.proof !== undefined) link.log.warn(WAS_SHARED);
    return term;
  }

  /** Resolves when the term has ended: to a failure that stops the keeper, or to undefined. */
  async #serveTerm(): Promise<RingletError | undefined> {
    const { link, start, changed, standby } = this.#parts;
    const { signal } = this.#finishing;
    const term = await (standby?.untilWriter((rules) => this.#open(rules)) ??
      this.#openStandalone());
    const release = () =>
      term.release(this.#stopTimeoutMs ?? link.stopTimeoutMs, this.#hasSuccessor);
    const stopped = new Promise<void>((resolve) => (this.#stop = resolve));
    const waited = this.#idle.state === "waiting";
    this.#idle = { state: "starting" };
    this.#current = { term };
    let node: Started;
    try {
      signal.throwIfAborted();
      node = await start({ settings: this.#keepChanges(this.#settings), bucket: term });
    } catch (error) {
      await release();
      this.#current = undefined;
      throw error;
    }
    if (standby === undefined && (waited || this.#hasServed)) {
      link.log.info("This process is now the writer of the bucket.");
    }
    this.#hasServed = true;
    this.#current.node = node;
    changed();

    await Promise.race([term.ended, node.closed, stopped]);
    const isStored = await release();
    // An endless script would keep the table in memory. The bucket gets none of its writes.
    node.served.dispatcher.scripts?.abort("ERR the node has stopped");
    await node.close();
    this.#settings = new Settings(this.#keepChanges(node.served.node.settings));
    this.#configuration = {
      ...this.#configuration,
      configured: node.served.node.settings.configured,
    };
    this.#current = undefined;
    changed();
    const trap = await node.closed;
    if (trap !== undefined) return trap;
    const end = await term.ended;
    this.#precedence.noteEnd(term.head!.term, end);
    const { loss } = term;
    if (signal.aborted && loss !== undefined) return unrepaired(link.url, loss);
    if (signal.aborted) return isStored ? undefined : this.#unsaved(end);
    this.#logEnd(end);
    return undefined;
  }

  /** Returns the settings for the next node. A new password, for example, must stay in effect. */
  #keepChanges(settings: Settings): Partial<SettingValues> {
    for (const name of settings.changed) {
      this.#values = { ...this.#values, [name]: settings.get(name) };
    }
    return this.#values;
  }

  /** Returns true, and reports the reason, if this standalone node leaves the home to instances. */
  #yields(head: RecordHeader): boolean {
    const owner = this.#precedence.yieldsTo(head);
    if (owner === undefined) return false;
    const { log, url } = this.#parts.link;
    const detail = `${url} is in use by ${owner.description}, an instance with a secret. This node has no secret, so it does not take over, even when that instance stops. ${HOW_TO_JOIN} To replace them, stop all instances, and then restart this node.`;
    if (detail !== this.#idle.detail) log.warn(detail);
    this.#idle = { state: "refused", detail };
    return true;
  }

  #wait({ head, isAlive }: TakeoverWait): void {
    if (this.#yields(head)) return;
    const wantsHandover = this.#wantsHandover || this.#precedence.reclaims(head);
    const { log, writer, url } = this.#parts.link;
    const other = head.writer.description;
    this.#idle = { state: "waiting", detail: other };
    if (head.kind === "release") return;
    const isFormer = this.#hasServed;
    if (wantsHandover && !head.refusesHandover) {
      if (!isAlive) log.info(`The node has asked ${other} to hand the bucket over.`);
    } else if (isAlive) {
      const advice =
        other === writer.description
          ? " That is this process: if it reloads its modules, use sharedNode()."
          : isFormer || wantsHandover
            ? ""
            : " If this process is meant to replace it, set bucketTakeover (--bucket-takeover yes).";
      log[isFormer ? "info" : "warn"](
        `${url} is in use by ${other}. This node waits, and takes over when that writer stops.${advice}`,
      );
    } else if (!isFormer) {
      log.warn(
        `${other} last wrote to ${url} at ${timeText(head.time)}, and has not released it. This node takes over unless that writer answers within ${TAKEOVER_MS / 1000} s.`,
      );
    }
  }

  #logEnd(end: WriterEnd): void {
    const { log } = this.#parts.link;
    const next = this.#parts.standby
      ? "The instance has closed its connections, and looks for the new owner"
      : "The node has closed its connections, and serves again if it gets the bucket back";
    if (end === "handed over") log.warn(`Another process has asked for the bucket. ${next}.`);
    else {
      const what =
        end === "fenced" ? "Another process has taken over the bucket" : "Uploads failed";
      log.error(`${what}. ${this.#lossText}. ${next}.`);
    }
  }

  get #lossText(): string {
    return this.#parts.link.isSynchronous
      ? "No acknowledged write is lost"
      : "Writes that had not been uploaded are lost";
  }

  #unsaved(end: WriterEnd): RingletError {
    const { url, bucket } = this.#parts.link;
    const reason =
      end === "fenced"
        ? "another process has taken it over"
        : `the upload did not finish in time (${bucket.counters.lastError?.message ?? "no reply"})`;
    return new RingletError(
      "BUCKET_UNSAVED",
      `The node has stopped, but ${url} may lack its last writes, because ${reason}. ${this.#lossText}. The next start continues with the data in the bucket.`,
    );
  }
}

const CANNOT_RETURN = "The node cannot take over the bucket again. It will keep trying.";
const HOW_TO_JOIN =
  "To join the instances, use joinCluster() with their secret (RINGLET_CLUSTER_SECRET for ringlet serve).";
const WAS_SHARED = `This standalone node has taken over a home that instances have shared. They cannot use it while the node runs, and it accepts any secret afterwards. ${HOW_TO_JOIN}`;
