/**
 * An instance while it is not the owner of its home. It finds the owner in the last record, and keeps
 * a session to it. Meanwhile it holds no data, and sends no request to the bucket. It loads the data
 * only if no owner with a lease answers, or if the owner has chosen it as its successor.
 *
 * These decisions affect only availability. The protocol of the bucket ensures that there is one owner.
 */

import { type InstanceLinks, sendMessage } from "../../../../autopilot/instance-links.ts";
import { hasCode, messageOf } from "../../../../base/errors.ts";
import { type HostPort, parseHostPort } from "../../../../base/host-port.ts";
import type { Logger } from "../../../../base/logger.ts";
import { readRepairedHead } from "../../../../bucket/ask-for-repair.ts";
import { stopped } from "../../../../bucket/errors.ts";
import type { RecordHeader } from "../../../../bucket/format.ts";
import { WEAKER_SYNC } from "../../../../bucket/properties.ts";
import { FAILURES_TO_WARN } from "../../../../bucket/session.ts";
import type { TakeoverWait } from "../../../../bucket/takeover.ts";
import { encodeMessage } from "../../../../cluster/membership/messages.ts";
import { parseObject } from "../../../../link/host-frame.ts";
import type { LinkSession } from "../../../../link/link.ts";
import type { BucketLink } from "../../bucket/bucket-link.ts";
import type { KeeperStandby, TermRules } from "../../bucket/home-keeper.ts";
import type { HomeTerm } from "../../bucket/home-term.ts";
import { performance } from "../../real-time.ts";
import type { InstanceStatus } from "../instance-api.ts";
import { waitingFor } from "../source.ts";
import type { Conditions } from "./conditions.ts";
import type { SecretProof } from "./secret-proof.ts";
import { BYE, type OwnerReport, STANDBY, type StandbyReport } from "./standby-sessions.ts";
import { OBSTACLES, unreachableText, wrongSecretText } from "./wait-texts.ts";

export interface StandbyParts {
  readonly link: BucketLink;
  readonly links: InstanceLinks;
  readonly proof: SecretProof;
  readonly conditions: Conditions;
  readonly log: Logger;
  /** This instance's peer address. */
  readonly address: string;
  refusesHandover(): boolean;
  /** Called when another instance has become the owner, before any client is forwarded to it. */
  ownerChanged(): void;
  /** Called if the bucket is unusable before the instance has served any client. */
  failed(error: unknown): void;
}

interface OwnerSession {
  readonly session: LinkSession;
  readonly head: RecordHeader;
  readonly address: HostPort;
  report?: OwnerReport;
}

/** One load of the data, after which the instance follows the log and competes for it. */
interface Attempt {
  readonly cancel: AbortController;
  head?: RecordHeader;
  /** Set once the data is loaded. */
  wait?: TakeoverWait;
}

/** The pauses between two searches for the owner, in ms. */
const PAUSE_MS = { expecting: 50, waiting: 1000, refused: 5000 } as const;
/** How long an instance waits for a successor or a new owner, before it loads the data too, in ms. */
const EXPECT_MS = 3000;

export class Standby implements KeeperStandby {
  /** The last record that the instance has seen. */
  head: RecordHeader | undefined;
  hasServed = false;
  /** True once the instance knows that it must wait, and why. */
  isWaiting = false;
  /** The number of subscribers that the previous owner has sent away. */
  subscribers = 0;
  readonly #parts: StandbyParts;
  readonly #closing = new AbortController();
  readonly #startedAt = Date.now();
  #isWriter = false;
  #isLeaving = false;
  #owner: OwnerSession | undefined;
  /** The term of the last owner to which clients were forwarded. */
  #forwardedTerm: number | undefined;
  #attempt: Attempt | undefined;
  /** True if the bucket has no writer that serves this instance. */
  #mustLoad = false;
  /** The term of the owner that has chosen this instance as its successor. */
  #successorOf: number | undefined;
  #unreachable: { readonly head: RecordHeader; readonly obstacle: string } | undefined;
  /** A planned change of the owner, during which the instance stays ready. */
  #handover: { readonly term: number; readonly endsAt: number } | undefined;
  /** Until then, the latest writer may still be starting its node. */
  #writerStartsUntil = 0;
  #hasWarnedOfSync = false;
  /** Why the instance must not or cannot use the bucket, and why its last load has failed. */
  #refusal: string | undefined;
  #loadFailure: string | undefined;
  #hasNews = false;
  #logged: string | undefined;

  constructor(parts: StandbyParts) {
    this.#parts = parts;
    void this.#watch();
  }

  /** The address of an owner that has proved the secret, and has a lease. */
  get ownerAddress(): HostPort | undefined {
    return this.#owner?.report?.hasLease ? this.#owner.address : undefined;
  }

  get status(): InstanceStatus {
    if (this.ownerAddress === undefined && !this.#isHandingOver) return waitingFor(this.#reason);
    const outage = this.#owner?.report?.outage;
    return { role: "standby", isReady: !outage, reason: outage && `the owner ${outage}` };
  }

  async untilWriter(open: (rules: TermRules) => Promise<HomeTerm>): Promise<HomeTerm> {
    const { conditions } = this.#parts;
    const { signal } = this.#closing;
    this.#isWriter = false;
    this.#notify();
    for (;;) {
      await conditions.until(() => signal.aborted || this.#wantsData);
      signal.throwIfAborted();
      const attempt: Attempt = { cancel: new AbortController() };
      this.#attempt = attempt;
      try {
        const term = await open(this.#rulesOf(attempt));
        this.#isWriter = true;
        this.#dropOwner();
        this.#stopCompeting();
        return term;
      } catch (error) {
        if (attempt.cancel.signal.aborted) continue;
        this.#loadFailure = `it cannot load the data: ${clauseOf(error)}`;
        throw error;
      } finally {
        this.#attempt = undefined;
        this.#sendReport();
      }
    }
  }

  /** Call this when the instance's own node has started. */
  noteServing(): void {
    this.hasServed = true;
    this.subscribers = 0;
    this.#handover = this.#refusal = this.#loadFailure = this.#logged = undefined;
  }

  /** Keeps the owner from choosing this instance, which still takes over if nobody else does. */
  leave(): void {
    this.#isLeaving = true;
    this.#sendReport();
  }

  close(): void {
    this.#closing.abort(stopped());
    this.#dropOwner();
    this.#notify();
  }

  get #wantsData(): boolean {
    return this.#mustLoad || this.#successorOf !== undefined;
  }

  get #isHandingOver(): boolean {
    return performance.now() < (this.#handover?.endsAt ?? 0);
  }

  get #reason(): string {
    const { url, bucket } = this.#parts.link;
    const { failuresInARow, lastError } = bucket.counters;
    const failure = this.#refusal ?? this.#loadFailure;
    if (failure !== undefined) return failure;
    if (failuresInARow >= FAILURES_TO_WARN) {
      return `it cannot reach its bucket: ${clauseOf(lastError!.message)}`;
    }
    if (this.#isWriter) return "its node is starting or stopping";
    const other = this.#wantsData ? "loading the data from" : "looking for the owner in";
    return this.#unreachableReason ?? `it is ${other} ${url}`;
  }

  get #unreachableReason(): string | undefined {
    if (this.#unreachable === undefined) return undefined;
    const { head, obstacle } = this.#unreachable;
    return unreachableText(this.#parts.link.url, head, obstacle, this.#isWriterAlive);
  }

  /** True if the unreachable writer has appended a record while this instance was following. */
  get #isWriterAlive(): boolean {
    const wait = this.#attempt?.wait;
    return wait?.isAlive === true && wait.head.term === this.#unreachable?.head.term;
  }

  // ---- Competing for the bucket ----

  #rulesOf(attempt: Attempt): TermRules {
    const { link, address, proof, refusesHandover } = this.#parts;
    const isLatest = (term: number | undefined) =>
      term !== undefined && term === attempt.head?.term;
    return {
      signal: attempt.cancel.signal,
      writer: {
        ...link.writer,
        address,
        get proof() {
          return proof.text;
        },
      },
      refusesHandover,
      mayAsk: () => isLatest(this.#unreachable?.head.term),
      rank: () => {
        if (isLatest(this.#successorOf)) return "successor";
        return this.hasServed ? "standby" : "outsider";
      },
      check: (head) => {
        // A wrong secret cancels the attempt.
        if (!this.#checkSecret(head)) throw stopped();
        const before = attempt.head;
        attempt.head = head;
        if (head.term !== before?.term || head.kind === "release") this.#notify();
      },
      onWait: (wait) => {
        attempt.wait = wait;
        this.#loadFailure = undefined;
        this.#sendReport();
        this.#logUnreachable();
      },
    };
  }

  #checkSecret(head: RecordHeader): boolean {
    const { proof, link } = this.#parts;
    if (proof.matches(head)) return true;
    this.#stopCompeting();
    this.#refuse(wrongSecretText(link.url, head));
    return false;
  }

  /** Discards any loaded data. */
  #stopCompeting(): void {
    this.#mustLoad = false;
    this.#successorOf = this.#unreachable = undefined;
    this.#attempt?.cancel.abort(stopped());
    this.#attempt = undefined;
  }

  #compete(unreachable?: { readonly head: RecordHeader; readonly obstacle: string }): void {
    this.#mustLoad = true;
    this.#unreachable = unreachable;
    this.#logUnreachable();
    this.#parts.conditions.check();
  }

  // ---- Finding the owner ----

  get #needsOwner(): boolean {
    return !this.#isWriter && this.ownerAddress === undefined && !this.#closing.signal.aborted;
  }

  async #watch(): Promise<void> {
    const { conditions, failed } = this.#parts;
    const { signal } = this.#closing;
    while (!signal.aborted) {
      this.#hasNews = false;
      let pauseMs: number | undefined;
      try {
        if (this.#needsOwner) pauseMs = await this.#search();
      } catch (error) {
        if (signal.aborted) return;
        if (!this.hasServed) return failed(error);
        this.#refuse(`it cannot use its bucket: ${clauseOf(error)}`);
        pauseMs = PAUSE_MS.refused;
      }
      await conditions.until(() => this.#hasNews, pauseMs);
    }
  }

  /** Looks for the owner once. Resolves to the pause before the next search, if one is needed. */
  async #search(): Promise<number | undefined> {
    const followed = this.#attempt?.wait && this.#attempt.head;
    const head =
      followed ?? (await readRepairedHead(this.#parts.link.bucket, this.#closing.signal));
    if (!this.#needsOwner) return undefined;
    const isNewWriter =
      (this.head !== undefined || this.#mustLoad) && head?.term !== this.head?.term;
    if (isNewWriter) this.#writerStartsUntil = performance.now() + EXPECT_MS;
    this.head = head;
    if (head?.role === "home" && !this.#checkSecret(head)) return PAUSE_MS.refused;
    this.#refusal = undefined;
    if (this.#isHandingOver && head?.term === this.#handover!.term) return PAUSE_MS.expecting;
    if (head?.term !== this.#owner?.head.term) this.#dropOwner();
    // openHome() refuses a backup.
    if (head?.role !== "home" || head.kind === "release") {
      this.#compete();
      return PAUSE_MS.waiting;
    }
    const obstacle = this.#owner === undefined ? await this.#connect(head) : OBSTACLES.noLease;
    if (this.#isWriter) this.#dropOwner();
    else if (this.#owner !== undefined) this.#checkSync(head);
    if (!this.#needsOwner) return undefined;
    const hasAnswered = obstacle === OBSTACLES.notOwner || obstacle === OBSTACLES.otherCluster;
    if (hasAnswered && performance.now() < this.#writerStartsUntil) return PAUSE_MS.expecting;
    this.#compete({ head, obstacle });
    return PAUSE_MS.waiting;
  }

  /** Warns early, because the takeover that lowers the durability may come days after the start. */
  #checkSync({ properties }: RecordHeader): void {
    const { isSynchronous, log } = this.#parts.link;
    if (isSynchronous || !properties?.isSynchronous || this.#hasWarnedOfSync) return;
    this.#hasWarnedOfSync = true;
    log.warn(WEAKER_SYNC);
  }

  /**
   * Opens a session to the writer, and waits for its report. Resolves to the obstacle, which applies
   * unless `ownerAddress` is set then.
   */
  #connect(head: RecordHeader): Promise<string> {
    const { links, address: own } = this.#parts;
    const address = parseHostPort(head.writer.address ?? "");
    if (address === undefined) return Promise.resolve(OBSTACLES.standalone);
    if (head.writer.address === own) return Promise.resolve(OBSTACLES.ownAddress);
    return new Promise((resolve) => {
      const dialled = links.dial(address, STANDBY, (session) => {
        const owner: OwnerSession = { session, head, address };
        this.#owner = owner;
        this.#loadFailure = undefined;
        this.#sendReport();
        return {
          received: (body) => {
            this.#received(owner, parseObject(body) as OwnerReport | undefined);
            resolve(OBSTACLES.noLease);
          },
          closed: (reason) => {
            this.#lost(owner, reason);
            resolve(OBSTACLES.notOwner);
          },
        };
      });
      dialled.catch((error) => {
        if (hasCode(error, "WRONG_SECRET")) resolve(OBSTACLES.impostor);
        else resolve(hasCode(error, "NOT_ADMITTED") ? OBSTACLES.otherCluster : clauseOf(error));
      });
    });
  }

  #received(owner: OwnerSession, report: OwnerReport | undefined): void {
    if (report === undefined || this.#isWriter) return;
    const { head } = owner;
    if (report.hasLease && !owner.report?.hasLease) {
      const fields = { owner: head.writer.description, address: head.writer.address! };
      this.#parts.log.info("This instance is a standby, and forwards commands.", fields);
    }
    owner.report = report;
    if (report.hasLease) {
      if (this.#forwardedTerm !== head.term) this.#parts.ownerChanged();
      this.#forwardedTerm = head.term;
      this.hasServed = true;
      this.#handover = this.#unreachable = this.#refusal = this.#logged = undefined;
      this.subscribers = report.succession?.subscribers ?? 0;
      if (report.succession === undefined) this.#stopCompeting();
      else this.#successorOf = head.term;
      this.#sendReport();
    }
    this.#notify();
  }

  #lost(owner: OwnerSession, reason: string): void {
    if (this.#owner !== owner) return;
    this.#owner = undefined;
    if (owner.report === undefined) return;
    const { head } = owner;
    if (reason === `peer: ${BYE.handover}`) {
      this.#handover = { term: head.term, endsAt: performance.now() + EXPECT_MS };
    } else if (reason === "timeout") {
      // A frozen owner accepts connections, so the next attempt would only delay the ask.
      this.#compete({ head, obstacle: OBSTACLES.silent });
    }
    this.#notify();
  }

  #dropOwner(): void {
    const owner = this.#owner;
    this.#owner = undefined;
    owner?.session.close("done");
  }

  #sendReport(): void {
    if (this.#owner === undefined) return;
    const report: StandbyReport = {
      startedAt: this.#startedAt,
      isSynchronous: this.#parts.link.isSynchronous,
      isAvailable: !this.#isLeaving && this.#loadFailure === undefined,
      isLoaded: this.#attempt?.wait !== undefined,
    };
    sendMessage(this.#owner.session, encodeMessage(report));
  }

  #notify(): void {
    this.#hasNews = true;
    this.#parts.conditions.check();
  }

  #refuse(reason: string): void {
    this.#refusal = reason;
    this.#logWait("error", reason, reason);
  }

  /** Logs each writer once the data is loaded, and again when it turns out to be alive. */
  #logUnreachable(): void {
    const reason = this.#unreachableReason;
    if (reason === undefined || this.#attempt?.wait === undefined) return;
    this.#logWait("warn", `${this.#unreachable!.head.term} ${this.#isWriterAlive}`, reason);
  }

  #logWait(level: "warn" | "error", key: string, reason: string): void {
    const { link, conditions } = this.#parts;
    if (key !== this.#logged) link.log[level](`The instance is waiting: ${reason}.`);
    this.#logged = key;
    this.isWaiting = true;
    conditions.check();
  }
}

const clauseOf = (error: unknown): string => messageOf(error).replace(/\.$/, "");
