/** One member of a large simulated cluster. See keepers.ts. */

import { RingletError } from "../../../../src/base/errors.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import type { TopologyDocument } from "../../../../src/cluster/membership/document.ts";
import { ForeignRecords } from "../../../../src/cluster/membership/foreign.ts";
import { haveSameOwners } from "../../../../src/cluster/membership/from-document.ts";
import { TopologyKeeper } from "../../../../src/cluster/membership/keeper.ts";
import type { TopologyKeeperParts } from "../../../../src/cluster/membership/keeper-parts.ts";
import { Peers } from "../../../../src/cluster/peers/peers.ts";
import type { Placement } from "../../../../src/cluster/placement/placement.ts";
import { indexesIn, type Member, takersOf } from "../../../../src/cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../../../src/cluster/ring-api.ts";
import { concat } from "../../../../src/codec/concat.ts";
import { encodeWrite } from "../../../../src/link/frame.ts";
import type { LinkSession } from "../../../../src/link/link.ts";
import type { LinkRequestHandler } from "../../../../src/link/requests.ts";
import { EmbeddedPages } from "../../../../src/ring/catch-up/embedded-pages.ts";
import { setUpKernel, writeTables } from "../../../../src/ring/kernel-setup.ts";
import { MovingCopies } from "../../../../src/ring/moving/moving.ts";
import type { EmbeddedStore } from "../../../../src/store/embedded-store.ts";
import { nearWindow } from "../../ring/transfer/near-window.ts";
import { openStore } from "../../store/store-under-test.ts";
import type { Keepers } from "./keepers.ts";

/** A message from one member to another. */
interface Letter {
  readonly from: number;
  readonly kind: number;
  readonly body: Uint8Array;
  /** Undefined if the sender expects no answer. */
  readonly answered?: ((body: Uint8Array) => void) | undefined;
  readonly failed?: ((error: RingletError) => void) | undefined;
}

const SETTINGS = new Settings({});
const PAGE_BYTES = 256 * 1024;
const QUIET = { debug() {}, info() {}, warn() {}, error() {} };
/** The maximum one-way latency of a link, in ms. */
const MOST_LATE_MS = 2;

export class KeeperMember {
  readonly index: number;
  readonly keeper: TopologyKeeper;
  readonly store: EmbeddedStore;
  /** The number of bytes and messages sent about the topology. */
  sentBytes = 0;
  sent = 0;
  readonly #world: Keepers;
  readonly #peers: Peers;
  readonly #state: Readonly<Record<string, unknown>>;
  readonly #session: LinkSession;
  readonly #ring: Placement & { readonly runId: string; readonly isFenced: boolean };
  readonly #pages: EmbeddedPages;
  readonly #handlers = new Map<number, LinkRequestHandler>();
  /** The messages in flight to this member. */
  #letters: Letter[] = [];
  /** The last message sent. The same message usually goes to all members. */
  #last: Letter | undefined;

  constructor(world: Keepers, document: TopologyDocument, index: number) {
    this.index = index;
    this.#world = world;
    this.#state = { fenced: false, runId: `run ${index}` };
    this.#session = world.sessionWith(index, this.#state);
    const ring = { runId: `run ${index}`, isFenced: false, ...this.#viewOf(document) };
    this.#ring = ring;
    this.#peers = new Peers(ring.topology, 0);
    this.store = openStore({ tombstones: true });
    setUpKernel(this.store, SETTINGS, ring);
    this.store.joinRing(index, indexesIn(ring.topology));
    writeTables(this.store, ring, this.#peers);
    const runtime = {
      now: () => Math.floor(world.nowMs),
      monotonic: () => world.nowMs,
      randomBytes: (length: number) => world.random.bytes(length),
      after: (ms: number, task: () => void) => world.after(ms, task),
    };
    const common = { ring, runtime, peers: this.#peers, log: QUIET, store: this.store };
    this.#pages = new EmbeddedPages({ ...common, pageBytes: () => PAGE_BYTES, refused() {} });
    this.#handlers.set(REQUEST_KIND.copy, ({ link, body }) => this.#pages.serve(link, body));
    const copies = new MovingCopies({
      ...common,
      ring: Object.assign(ring, {
        holds: (key: Uint8Array) => takersOf(ring.replicasOf(key)).includes(ring.topology.self),
        request: ({ index: to }: Member, kind: number, body: Uint8Array) =>
          this.#request(to, kind, body),
      }),
      pages: this.#pages,
      windowOf: () => nearWindow(runtime),
      hasCopied: (member, version) => this.keeper.messenger.others.isReady(member, version),
      bytesPerSecond: () => 100_000_000,
      leavesApart: async () => undefined,
      hasVersion: (member, version) => this.keeper.hasVersion(member, version),
      done: () => {
        ring.topology.moving!.answers = true;
        writeTables(this.store, ring, this.#peers);
        this.keeper.messenger.sayToAll();
      },
      noRoom: (reason) => {
        throw new Error(reason);
      },
    });
    const foreign = new ForeignRecords({ ...common, mayCome: () => this.keeper.mayLag });
    const parts = {
      ...common,
      foreign,
      persistence: undefined,
      copies: () => copies,
      outboxes: { flush() {} },
      requests: {
        onRequest: (kind: number, handler: LinkRequestHandler) => this.#handlers.set(kind, handler),
        tell: ({ link: to }: LinkSession, kind: number, body: Uint8Array) =>
          this.#tell(to, kind, body),
        request: ({ link: to }: LinkSession, kind: number, body: Uint8Array) =>
          this.#request(to, kind, body),
      },
      kept: document.version === 0 ? undefined : { document, self: index },
      votes: { version: 0 },
      unavailableReason: () => undefined,
      pendingFormat: () => undefined,
      refusalOf: () => undefined,
      requiresAuth: () => false,
      sharedSettings: () => ({}),
      held: () => ({ keys: 0, bytes: 0, share: 1 }),
      isOwed: () => false,
      isFetchingFrom: () => false,
      lacksUnstored: () => false,
      left() {},
      // Works like Installation, without the parts that need clients, hints or disks.
      install: (next: TopologyDocument, before: TopologyDocument) => {
        foreign.dropAll();
        Object.assign(ring, this.#viewOf(next));
        this.#peers.setMembers(ring.topology.members, 0);
        const { change, version } = next;
        copies.begin(change?.step === "copying" ? version : 0, change);
        if (!haveSameOwners(next, before)) writeTables(this.store, ring, this.#peers);
        if (change === undefined) foreign.expect();
        world.noteVersion(version);
      },
    };
    this.keeper = new TopologyKeeper(parts as unknown as TopologyKeeperParts);
    if (document.version > 0) copies.begin(0);
  }

  /** Stores a record as if a client had written it. */
  hold(key: Uint8Array, value: Uint8Array, stamp: bigint): void {
    const frame = { database: 0, flags: 0, stamp, expiry: 0n, node: 0, key, value };
    this.#pages.applyRow(concat([encodeWrite(frame)]));
  }

  /** Returns the owners of a key according to this member's view of the ring. */
  ownersOf(key: Uint8Array): readonly KeeperMember[] {
    return this.#ring.replicasOf(key).local.map(({ index }) => this.#world.members.get(index)!);
  }

  /** Sets up a link with another member as if it had existed for a long time. */
  meets(other: KeeperMember): void {
    const progress = { version: 0, isReady: true, isClean: true, isLinked: true };
    this.#open(other, other.#session);
    this.keeper.messenger.others.heard(other.#session, progress);
  }

  /** Opens a link with another member after a delay. */
  link(other: KeeperMember): void {
    const world = this.#world;
    world.after(world.random.between(1, 20), () => {
      if (world.members.get(other.index) !== other) return;
      const isKnown = this.#peers.of(other.index) !== undefined;
      if (!isKnown || other.#peers.of(this.index) === undefined) {
        // The other member does not know the new member yet.
        this.link(other);
        return;
      }
      const [here, there] = [other.#hello(), this.#hello()];
      const { messenger } = this.keeper;
      if (!messenger.opened(here) || !other.keeper.messenger.opened(there)) return;
      this.#open(other, here);
      other.#open(this, there);
      this.greet(other);
      other.greet(this);
    });
  }

  /** Sends the first report on a link. */
  greet(other: KeeperMember): void {
    this.keeper.messenger.greet(this.#peers.of(other.index)!);
  }

  /** Handles the loss of a link. */
  loses(index: number): void {
    const peer = this.#peers.of(index);
    if (peer !== undefined) this.#peers.closed(peer, "the connection was reset", 0);
  }

  /** Delivers all messages in flight, in the order in which they were sent. */
  #receive(): void {
    const letters = this.#letters;
    this.#letters = [];
    const isThere = this.#world.members.get(this.index) === this;
    for (const letter of letters) {
      if (isThere) this.#read(letter);
      else letter.failed?.(new RingletError("LINK_LOST", "the member is gone"));
    }
  }

  #read({ from, kind, body, answered, failed }: Letter): void {
    const answer = () => this.#handlers.get(kind)!({ link: from, body, deadline: 0 });
    if (answered === undefined) {
      void answer();
      return;
    }
    new Promise<Uint8Array>((resolve) => resolve(answer())).then(
      (response) => {
        if (kind === REQUEST_KIND.topology) this.sentBytes += response.length;
        this.#world.after(this.#world.random.between(0, MOST_LATE_MS), () => answered(response));
      },
      (error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        failed?.(error);
      },
    );
  }

  #open(other: KeeperMember, session: LinkSession): void {
    const peer = this.#peers.of(other.index)!;
    this.#peers.opened(peer, session, 0);
    peer.state = other.#state as unknown as typeof peer.state;
  }

  #hello(): LinkSession {
    return this.#world.sessionWith(this.index, {
      ...this.#state,
      ...this.keeper.messenger.facts,
    });
  }

  #viewOf(document: TopologyDocument): Placement {
    const view = this.#world.viewOf(document);
    const { topology } = view;
    const { change } = document;
    const answers = change?.step === "reading" || change?.step === "settling";
    const moving = topology.moving && { ...topology.moving, answers };
    return { ...view, topology: { ...topology, moving, self: topology.memberAt(this.index)! } };
  }

  #request(to: number, kind: number, body: Uint8Array): Promise<Uint8Array> {
    return new Promise((answered, failed) => {
      this.#send(to, { from: this.index, kind, body, answered, failed });
    });
  }

  #tell(to: number, kind: number, body: Uint8Array): void {
    if (this.#last?.body !== body) this.#last = { from: this.index, kind, body };
    this.#send(to, this.#last);
  }

  #send(to: number, letter: Letter): void {
    if (letter.kind === REQUEST_KIND.topology) {
      this.sentBytes += letter.body.length;
      this.sent++;
    }
    const other = this.#peers.of(to)?.session && this.#world.members.get(to);
    if (other === undefined) {
      letter.failed?.(new RingletError("LINK_DOWN", "there is no link"));
      return;
    }
    if (other.#letters.length === 0) {
      this.#world.after(this.#world.random.between(0, MOST_LATE_MS), () => other.#receive());
    }
    other.#letters.push(letter);
  }
}
