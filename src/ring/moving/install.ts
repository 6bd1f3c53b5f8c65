/**
 * Switches a running ring to a new topology. Everything derived from the old topology is rebuilt,
 * but the Member objects keep their identity.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { TopologyDocument } from "../../cluster/membership/document.ts";
import type { ForeignRecords } from "../../cluster/membership/foreign.ts";
import {
  haveSameOwners,
  isSameRing,
  topologyFrom,
} from "../../cluster/membership/from-document.ts";
import { isClosing, repairingIn } from "../../cluster/membership/rack-changes.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { Readiness } from "../../cluster/peers/readiness.ts";
import { buildPlacement, type HashKey, type Placement } from "../../cluster/placement/placement.ts";
import { indexesIn, type Topology } from "../../cluster/placement/topology.ts";
import type { LinkHub } from "../../link/hub.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { CatchingUp } from "../catch-up/catch-up-driver.ts";
import type { Hints } from "../hints/hints.ts";
import { writeTables } from "../kernel-setup.ts";
import type { Outboxes } from "../quorum/outboxes.ts";
import type { MovingCopies } from "./moving.ts";

export interface InstallParts {
  readonly placement: Placement;
  readonly hashKey: HashKey;
  readonly store: EmbeddedStore;
  readonly log: Logger;
  readonly peers: Peers;
  readonly hub: () => LinkHub;
  readonly outboxes: Outboxes;
  readonly hints: Hints;
  readonly catchingUp: CatchingUp;
  readonly readiness: Readiness;
  readonly copies: () => MovingCopies;
  readonly foreign: ForeignRecords;
  /** Returns the time in milliseconds since the epoch. */
  now(): number;
  /** Restarts the comparison of replicas, because the ranges have changed. */
  compareAgain(): void;
  /** Reports that this node is missing data that it should hold. */
  lose(reason: string): void;
}

export class Installation {
  readonly #parts: InstallParts;

  constructor(parts: InstallParts) {
    this.#parts = parts;
  }

  /** Replaces the topology document `before` with `document`. */
  install(document: TopologyDocument, before: TopologyDocument): void {
    const { placement, store, outboxes, hints, catchingUp, readiness } = this.#parts;
    const { copies, foreign } = this.#parts;
    const { topology } = placement;
    if (isSameRing(document, before)) {
      Object.assign(topology, topologyFrom(document, topology.self.index, topology));
      return;
    }
    this.#disconnectReplaced(document);
    // Flush earlier writes first, so that they are routed by the ranges they were written for.
    outboxes.flushAll();
    hints.take();
    const hadAll = copies().hasNewRanges;
    foreign.dropAll();
    const missed = !follows(document, before);
    if (missed) this.#dropEverything();

    this.#replace(document, before);
    const isMember = topology.members.includes(topology.self);
    this.#setPeers();
    hints.setMembers();
    store.joinRing(topology.self.index, indexesIn(topology));
    catchingUp.setSets(placement.sets);
    const { change } = document;
    const isRead = isReadStep(document);
    // From this step on, the extra write targets are the previous replicas, which hold the same
    // data as the new replicas.
    if (topology.moving !== undefined && isRead) topology.moving.answers = !missed;
    this.begin(document);
    this.writeTables();
    this.#parts.compareAgain();
    if (change === undefined) foreign.expect();
    if (missed && isMember) this.#parts.lose("the membership changed while it was down");
    else if (isRead && !isReadStep(before) && !hadAll) {
      this.#parts.lose("it was assigned ranges before it had copied them");
    } else if (inheritsRanges(document, before, topology.self.index)) {
      this.#parts.lose("it has inherited the ranges of a lost member");
    }
    readiness.considerPeers();
    readiness.publish();
    store.afterCommand();
  }

  /** Starts the work that a document requires of this node, such as range copies. */
  begin(document: TopologyDocument): void {
    const { change, version } = document;
    const { self } = this.#parts.placement.topology;
    this.#parts.readiness.isDatacenterClosing = isClosing(document, self.datacenter);
    const repairs = repairingIn(document).some(({ index }) => index === self.index);
    this.#parts.copies().begin(change?.step === "copying" ? version : 0, change, repairs);
  }

  /** Writes the kernel's routing tables for the current placement. */
  writeTables(): void {
    const { store, placement, peers } = this.#parts;
    writeTables(store, placement, peers);
  }

  #replace(document: TopologyDocument, before: TopologyDocument): void {
    const { placement, hashKey } = this.#parts;
    const { topology } = placement;
    const next: Topology = topologyFrom(document, topology.self.index, topology);
    Object.assign(topology, next);
    // With a thousand members, building a placement blocks clients for about 100 ms.
    if (haveSameOwners(document, before)) return;
    Object.assign(placement, buildPlacement(topology, hashKey));
  }

  /** Closes the sessions of former members whose indexes now belong to other members. */
  #disconnectReplaced({ members }: TopologyDocument): void {
    for (const { index, id } of members) {
      const peer = this.#parts.peers.of(index);
      if (peer?.member.id !== id) peer?.session?.close("it has left the cluster");
    }
  }

  #setPeers(): void {
    const { placement, peers, hub, now } = this.#parts;
    const { members, self } = placement.topology;
    peers.setMembers(members, now());
    const others = members.filter((member) => member !== self);
    hub().setPeers(others.map(({ index, address }) => ({ link: index, address })));
  }

  /**
   * Drops all local data. The tombstones of keys that were deleted while this node was down may
   * have been freed, so none of its data can be trusted.
   */
  #dropEverything(): void {
    const { placement, store, peers, foreign, log } = this.#parts;
    const nobody = { ...placement.topology.self, index: -1 };
    const without = { ...placement, topology: { ...placement.topology, self: nobody } };
    writeTables(store, without, peers);
    foreign.expect();
    foreign.dropAll();
    log.warn(
      "Cluster membership changed while this node was down, so the node copies all of its ranges.",
    );
  }
}

const inheritsRanges = (
  { epoch, recovery }: TopologyDocument,
  before: TopologyDocument,
  self: number,
): boolean => epoch !== before.epoch && recovery?.forced?.heirs.includes(self) === true;

const isReadStep = ({ change }: TopologyDocument): boolean =>
  change?.step === "reading" || change?.step === "settling";

/** Returns true if no complete membership change took place between the two documents. */
function follows(document: TopologyDocument, before: TopologyDocument): boolean {
  // A member without a data directory may restart with the hash that the cluster has switched to.
  // The digest of its configuration is then not the origin.
  const hasNewHash =
    before.version === 0 && document.formerHash !== undefined && before.hash === document.hash;
  if (document.origin !== before.origin && !hasNewHash) {
    throw new RingletError("RING_REFUSED", "the topology belongs to another cluster");
  }
  return before.version >= document.began - 1;
}
