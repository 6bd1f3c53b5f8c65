/**
 * Makes empty ring databases strict while the cluster runs. Each step is a version of the topology
 * document, so the members decide it as they decide a membership change:
 *
 *   fencing   Every member holds back commands on the database, stores the document, drains its
 *             writes and hints, and confirms that the database is empty. If one does not, or if the
 *             coordinating member fails, the next version cancels the conversion.
 *   opening   Only for the first strict database. The members found the Raft group, and one of them
 *             copies the function libraries into its log. This step cannot be cancelled.
 *   (done)    The document lists the database as strict.
 *
 * This file makes a member follow the document. coordinator.ts and member-checks.ts run the
 * "fencing" step, and are loaded on first use.
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Conversion } from "../../cluster/membership/document.ts";
import type { TopologyKeeper } from "../../cluster/membership/keeper.ts";
import { broadcast } from "../../cluster/quorum/broadcast.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import { strictDatabasesIn, strictNameOf } from "../../store/strict-setting.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { ConversionParts } from "./conversion-parts.ts";
import { cancelled, completed } from "./edits.ts";
import { DatabaseFence } from "./fence.ts";

/** How long the "fencing" step may last before another member cancels it, in ms. */
const FENCING_MS = 60_000;
/** The delay before a failed step is tried again, in ms. */
const RETRY_MS = 1000;
const NO_CLIENT = { database: 0, protocol: 2, noTouch: true, reads: "newest" } as const;
/** The request that makes a member apply the Raft log. Other requests are in member-checks.ts. */
const CATCH_UP = new Uint8Array(0);
const LOAD_LIBRARY = ["FUNCTION", "LOAD", "REPLACE"].map(fromLatin1);

export class Conversions {
  /** The ids of the conversions that this member is coordinating. */
  readonly coordinated = new Set<string>();
  readonly #parts: ConversionParts;
  readonly #keeper: TopologyKeeper;
  /** Undefined until the group of the strict databases has started. */
  #strict: StrictKeyspace | undefined;
  #created: StrictKeyspace | undefined;
  #isBusy = false;
  #retryAt = 0;

  /**
   * Replaces --strict with the list in the topology document. Returns false if the document has no
   * list.
   */
  static applyStored({ ring, settings, log }: RingletNode, isExpected = false): boolean {
    const stored = ring?.keeper.document.strict?.databases;
    if (stored === undefined) return false;
    const flag = strictNameOf(settings.get("strictDatabases"));
    if (
      !isExpected &&
      flag !== stored &&
      settings.get("strictDatabases") !== settings.defaultOf("strictDatabases")
    ) {
      log.warn(
        "The cluster has stored its strict databases since `ringlet make-strict`, so --strict is ignored. Remove the flag.",
        { flag, stored },
      );
    }
    settings.impose("strictDatabases", stored);
    return true;
  }

  constructor(parts: ConversionParts) {
    const { node, dispatcher } = parts;
    this.#parts = parts;
    this.#keeper = node.ring!.keeper;
    this.#strict = dispatcher.strict;
    node.ring!.onRequest(REQUEST_KIND.conversion, async ({ body }) => {
      if (body.length === 0) {
        await this.#strict?.catchUp();
        return CATCH_UP;
      }
      const { check } = await import("./member-checks.ts");
      return fromLatin1(await check(parts, JSON.parse(latin1(body))));
    });
    dispatcher.clients.onAdd(({ session }) => {
      if (dispatcher.fence !== undefined) session.keepFenced(dispatcher.fence.databases);
    });
    this.#keeper.onChange(() => {
      Conversions.applyStored(node, dispatcher.fence !== undefined);
      this.#follow();
    });
    this.#follow();
  }

  /**
   * Runs RINGLET MAKE-STRICT, and resolves to its reply. Rejects with RingletError RING_BUSY,
   * RING_REFUSED or RING_UNDECIDED.
   */
  async makeStrict(database: number): Promise<string> {
    const { coordinate } = await import("./coordinator.ts");
    return coordinate(this.#parts, this.coordinated, database);
  }

  /** Does what the current step needs from this member. Call it several times a second. */
  tick(): void {
    const { node, dispatcher } = this.#parts;
    if (dispatcher.fence === undefined || this.#isBusy) return;
    if (node.runtime.monotonic() < this.#retryAt) return;
    this.#isBusy = true;
    this.#advance()
      .catch((error: unknown) => {
        this.#retryAt = node.runtime.monotonic() + RETRY_MS;
        if (node.ring!.isClosed) return;
        const fields = { error: String(error) };
        node.log.warn("A step in making a database strict failed, and will be repeated.", fields);
      })
      .finally(() => {
        this.#isBusy = false;
      });
  }

  /** Routes or fences each database as the current document says. */
  #follow(): void {
    const { node, dispatcher } = this.#parts;
    const { strict: stored, conversion } = this.#keeper.document;
    const listed = strictDatabasesIn(stored?.databases ?? "");
    const strict = listed.size > 0 ? this.#strict : dispatcher.strict;
    if (strict !== undefined) this.#route(strict, listed);
    const fenced = new Set(strict === undefined ? listed : []);
    if (conversion !== undefined) fenced.add(conversion.database);
    const { fence, clients } = dispatcher;
    if ([...fenced].join() === [...(fence?.databases ?? [])].join()) return;
    fence?.lift();
    dispatcher.fence =
      fenced.size === 0
        ? undefined
        : new DatabaseFence(fenced, {
            runtime: node.runtime,
            clients,
            replies: node.ring!.replies,
            movesLibraries: () => dispatcher.strict === undefined,
          });
  }

  #route(strict: StrictKeyspace, listed: ReadonlySet<number>): void {
    const { node, dispatcher } = this.#parts;
    const { keyspaces, clients } = dispatcher;
    const moved = node.store.databases
      .map(({ index }) => index)
      .filter((index) => strict.covers(index) !== (keyspaces.of(index).group === strict.group));
    if (moved.length === 0) return;
    dispatcher.useStrict(strict);
    for (const database of moved) {
      // Nothing that waits for the database in its former keyspace would ever be notified.
      for (const client of clients) {
        const { session } = client;
        session.watched.invalidate(database);
        if (session.following?.database === database) client.kill(true);
        else if (session.database === database && session.isBlockedOnKeys) {
          clients.release(session.id, "timeout");
        }
      }
      if (listed.has(database)) node.log.info("A database is now strict.", { database });
    }
  }

  async #advance(): Promise<void> {
    const { node, dispatcher } = this.#parts;
    const keeper = this.#keeper;
    if (keeper.document.strict !== undefined && this.#strict === undefined) await this.#open();
    const { document } = keeper;
    const { conversion } = document;
    if (conversion === undefined) return;
    if (conversion.step === "fencing") {
      if (this.#isAbandoned(conversion)) await keeper.decide(cancelled(document));
      return;
    }
    const leads = keeper.leader === node.ring!.topology.self;
    if (!leads || document.change !== undefined || this.#strict?.group.isReady !== true) return;
    for (const code of (await dispatcher.scripts?.ringLibraries?.collect()) ?? []) {
      // Another member may have completed the step, and clients may have changed a library since.
      if (keeper.document !== document) return;
      const reply = latin1(await this.#strict.runFor(NO_CLIENT, [...LOAD_LIBRARY, code], false));
      if (reply.startsWith("-")) throw new Error(`a function library was not copied: ${reply}`);
    }
    // The ring runs the libraries of the log from the next version on.
    await broadcast(
      node.ring!,
      REQUEST_KIND.conversion,
      CATCH_UP,
      node.settings.get("requestTimeoutMs"),
      { awaitsSlow: true },
    );
    await keeper.decide(completed(document, ""));
  }

  async #open(): Promise<void> {
    // A node refuses to start if its directory has a Raft log that its document does not explain.
    await this.#keeper.persist();
    this.#created ??= await this.#parts.openStrict();
    await this.#created.group.start();
    if (this.#keeper.document.conversion === undefined) await this.#created.catchUp();
    this.#strict = this.#created;
    this.#follow();
  }

  /** Returns true if this member should cancel a conversion, because nobody coordinates it. */
  #isAbandoned({ id, by, run }: Conversion): boolean {
    const ring = this.#parts.node.ring!;
    const { self, memberAt } = ring.topology;
    if (by === self.index) return !this.coordinated.has(id);
    if (this.#keeper.leader !== self) return false;
    return ring.runIdOf(memberAt(by)!) !== run || this.#keeper.presentForMs > FENCING_MS;
  }
}
