/**
 * Runs one region in a Durable Object: starts its node on demand, closes the node when it is idle,
 * and answers the alarm and the other regions. See docs/internals/regions.md.
 */
import { hasCode, messageOf, RingletError } from "../../../base/errors.ts";
import { type Logger, SILENT } from "../../../base/logger.ts";
import { sleep } from "../../../base/sleep.ts";
import kernel from "../../../kernel.wasm";
import { AwakeRegion } from "../../../regions/awake-region.ts";
import { Ledger, type LedgerState, newLedgerState } from "../../../regions/ledger.ts";
import { clusterOptionsOf, memberIn } from "../../../regions/members.ts";
import type { RegionName } from "../../../regions/places.ts";
import { requireNoRing, requireSamePrimary } from "../../../regions/primary.ts";
import { webRuntime } from "../../web/web-runtime.ts";
import { memberParts } from "../object-member.ts";
import { type Running, start } from "../object-node.ts";
import type { ObjectState } from "../platform.ts";
import { WorkerTransport } from "../transport.ts";
import type { RegionalConfig } from "./options.ts";
import { type RegionCall, RegionLinks, type RegionReplies } from "./region-links.ts";
import { ledgerStorage, readLedger } from "./sql-ledger.ts";

/** A started node. */
interface Awake {
  readonly running: Running;
  readonly life: AwakeRegion;
}

/**
 * Links stay inside the platform. Hints would cost rows, and a delivery copies the differences
 * anyway. A dial includes the start of the other region.
 */
const DEFAULTS = { requireEncryption: false, hintBytes: 0, dialTimeoutMs: 5000 };

/** How long a region stays awake for the link that a ticket announces, in ms. */
const HANDSHAKE_MS = 2000;
/** The idle time while other objects of the isolate need memory, in ms. */
const CROWDED_IDLE_MS = 1000;
/** How long catchUp() waits for a delivery, and how often it checks, in ms. */
const CATCH_UP_MS = 10_000;
const POLL_MS = 10;
/** How long a primary that may not found a ring repeats that error without asking again, in ms. */
const REFUSAL_MS = 1000;

export class Region {
  readonly #state: ObjectState;
  readonly #name: RegionName;
  readonly #config: RegionalConfig;
  readonly #links: RegionLinks;
  readonly #log: Logger;
  /** Undefined while the region belongs to no ring. */
  #ledger: Ledger | undefined;
  #starting: Promise<Awake> | undefined;
  #awake: Awake | undefined;
  #closing: Promise<void> | undefined;
  #founding: Promise<void> | undefined;
  #requests = 0;
  #hasRemindedPrimary = false;

  constructor(state: ObjectState, name: RegionName, config: RegionalConfig) {
    this.#state = state;
    this.#name = name;
    this.#config = config;
    this.#links = new RegionLinks(name, config);
    this.#log = config.node.log ?? SILENT;
    const stored = readLedger(state.storage);
    this.#ledger = stored && this.#ledgerOf(stored);
  }

  /** The mark of all writes that this region has acknowledged. It is valid inside serve(). */
  get written(): bigint {
    return this.#ledger?.written ?? 0n;
  }

  /** Returns the mark up to which this region has all writes of `origin`. */
  received(origin: RegionName): bigint {
    return origin === this.#name ? this.written : (this.#ledger?.received(origin) ?? 0n);
  }

  /**
   * Runs a client's request on the node. Rejects with RingletError REGION_ELSEWHERE, before `work`
   * has run, if the primary must serve the request instead.
   */
  async serve<T>(work: (running: Running) => Promise<T>): Promise<T> {
    const { primary } = this.#config;
    const isPrimary = this.#name === primary;
    if (this.#ledger !== undefined) requireSamePrimary(this.#ledger.primary, primary);
    else if (isPrimary) await this.#checkFounding();
    else throw this.#elsewhere();
    this.#requests++;
    try {
      const { running, life } = await this.#wake(primary).catch((error: unknown) => {
        if (isPrimary) throw error;
        this.#log.warn("This region cannot start, so the primary serves its clients.", {
          reason: messageOf(error),
        });
        throw this.#elsewhere();
      });
      if (!isPrimary && !life.canServe) throw this.#elsewhere();
      return await work(running);
    } finally {
      this.#requests--;
      this.#awake?.life.touch();
    }
  }

  /** Reports an authenticated request, which may wake other regions for unfinished work. */
  authenticated(): void {
    const life = this.#awake?.life;
    life?.resume();
    const { primary } = this.#config;
    // Without writes, the primary may get no request after a deployment.
    if (this.#name === primary || this.#hasRemindedPrimary || !life?.roster.retiring.length) return;
    this.#hasRemindedPrimary = true;
    this.#links.call(primary, "resume").catch(() => {});
  }

  /**
   * Resolves to true once this region has the writes of `origin` up to `mark`, or all of them if
   * `origin` has not reached that mark. Call it inside serve().
   */
  async catchUp(origin: RegionName, mark: bigint): Promise<boolean> {
    const ring = this.#awake?.running.served.node.ring;
    if (ring === undefined) return false;
    // A region leaves the ring only after it has delivered its writes.
    if (origin === this.#name || memberIn(ring, origin) === undefined) return true;
    let wanted = mark;
    let deadline = webRuntime.monotonic() + CATCH_UP_MS;
    this.#links.call(origin, "deliver").then(
      ({ written, confirmed }) => {
        this.#ledger?.noteReceived(origin, confirmed);
        if (written < wanted) wanted = written;
      },
      () => {
        deadline = Number.NEGATIVE_INFINITY;
      },
    );
    while (this.received(origin) < wanted) {
      if (webRuntime.monotonic() > deadline) return false;
      await sleep(webRuntime, POLL_MS);
    }
    return true;
  }

  /** Accepts the link of another region. Returns undefined for any other request. */
  link(request: Request): Response | undefined {
    const member = this.#awake?.running.member;
    return member && this.#links.answer(request, member.accept);
  }

  /** Answers the call of another region. */
  async call({ kind, from }: RegionCall): Promise<RegionReplies[RegionCall["kind"]]> {
    const ledger = this.#ledger;
    if (kind === "primary") return ledger?.primary ?? (this.#founding && this.#name);
    if (kind === "join") return this.#join(from);
    if (ledger === undefined && this.#starting === undefined) {
      throw new RingletError("NOT_A_MEMBER", `${this.#name} does not belong to the ring`);
    }
    if (kind === "deliver" && ledger?.isPending === false) {
      return { written: ledger.written, confirmed: ledger.written };
    }
    const { running, life } = await (this.#starting ?? this.#wake(ledger!.primary));
    if (kind === "deliver") {
      life.attempt();
      const member = memberIn(running.served.node.ring!, from);
      return { written: this.written, confirmed: member ? life.delivery.confirmedBy(member) : 0n };
    }
    life.resume();
    life.touch(HANDSHAKE_MS);
    return kind === "ticket" ? this.#links.issueTicket(from) : undefined;
  }

  async alarm(): Promise<void> {
    const ledger = this.#ledger;
    if (ledger === undefined) return;
    if (this.#awake?.life.isDone) return ledger.settle();
    // The platform retries a failed alarm only six times, so the next one is set first.
    ledger.renewAlarm();
    try {
      (await this.#wake(ledger.primary)).life.attempt();
    } catch (error) {
      this.#log.error("This region cannot start to deliver its writes, and will try again.", {
        reason: messageOf(error),
      });
    }
  }

  async #join(primary: RegionName): Promise<undefined> {
    requireSamePrimary(this.#ledger?.primary ?? this.#config.primary, primary);
    const { life } = await this.#wake(primary);
    life.attempt();
    // A region that was removed while it was unreachable learns that from its first link.
    life.openLinks();
  }

  #checkFounding(): Promise<void> {
    const primaryOf = (region: RegionName) => this.#links.call(region, "primary");
    this.#founding ??= requireNoRing(this.#name, primaryOf).catch((error: unknown) => {
      webRuntime.after(REFUSAL_MS, () => {
        this.#founding = undefined;
      });
      throw error;
    });
    return this.#founding;
  }

  #wake(primary: RegionName): Promise<Awake> {
    this.#starting ??= this.#start(primary).catch(async (error: unknown) => {
      // The object has crashed between leaving the ring and deleting its data.
      if (hasCode(error, "LEFT_CLUSTER")) await this.#erase();
      this.#starting = undefined;
      throw error;
    });
    return this.#starting;
  }

  async #start(primary: RegionName): Promise<Awake> {
    await this.#closing;
    const config = this.#config;
    const member = memberParts({
      options: clusterOptionsOf(this.#name, primary),
      transport: this.#transport(),
      onLeft: () => this.#erase(),
    });
    const running = await start(
      { state: this.#state, handlers: { alarm: false, sockets: false }, socket: undefined },
      { options: { ...DEFAULTS, ...config.node }, member, groups: undefined, kernel },
      () => {
        if (this.#awake?.running === running) this.#forgetNode();
      },
    );
    if (this.#ledger === undefined) {
      this.#ledger = this.#ledgerOf(newLedgerState(primary));
      this.#ledger.save();
    }
    const [{ served }, ledger] = [running, this.#ledger];
    const invite = (region: RegionName) => this.#links.call(region, "join");
    const awake = { running, life: new AwakeRegion({ served, ledger, config, invite }) };
    served.node.onTick(() => this.#sleepIfIdle(awake, ledger));
    this.#awake = awake;
    this.#log.info("This region is awake.", { region: this.#name });
    return awake;
  }

  #transport() {
    // A region that is joining dials before it has a node.
    const mayDial = () => this.#awake?.life.mayDial ?? this.#ledger === undefined;
    const transport = new WorkerTransport(async ({ host }, timeoutMs) => {
      if (!mayDial()) throw new RingletError("DIAL_FAILED", "this region needs no link now");
      const region = host as RegionName;
      return this.#links.dial(region, timeoutMs).catch((error: unknown) => {
        this.#awake?.life.dialFailed(region);
        throw error;
      });
    });
    return Object.assign(transport, { mayDial });
  }

  #sleepIfIdle({ running, life }: Awake, ledger: Ledger): void {
    const { served, share } = running;
    const idleMs = Math.min(this.#config.idleMs, share.isWanted ? CROWDED_IDLE_MS : Infinity);
    if (this.#requests > 0 || served.isDraining || life.idleForMs < idleMs) return;
    this.#forgetNode();
    this.#closing = served.close().then(
      () => {
        if (life.isDone) ledger.settle();
        ledger.close();
        this.#log.info("This region is idle, and sleeps.", { region: this.#name });
      },
      (error) => this.#log.error("This region failed to close.", { reason: messageOf(error) }),
    );
  }

  #forgetNode(): void {
    this.#awake = undefined;
    this.#starting = undefined;
    this.#hasRemindedPrimary = false;
  }

  /** Deletes all data of a region that has left, so that it can join again as a new member. */
  async #erase(): Promise<void> {
    const { storage } = this.#state;
    this.#ledger = undefined;
    await storage.deleteAll!();
    await storage.deleteAlarm();
    this.#log.info("This region has left the ring, and has deleted its data.", {
      region: this.#name,
    });
  }

  #ledgerOf(state: LedgerState): Ledger {
    const storage = ledgerStorage(this.#state.storage, this.#log);
    return new Ledger({ storage, runtime: webRuntime, idleMs: this.#config.idleMs }, state);
  }

  #elsewhere(): RingletError {
    return new RingletError(
      "REGION_ELSEWHERE",
      `nothing was run: the region ${this.#name} does not have all data now. Use the primary`,
    );
  }
}
