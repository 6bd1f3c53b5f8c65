/**
 * Has a running ring work with another topology: everything that was made of the one before is made
 * anew, and the members stay the same objects.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { LinkHub } from "../../link/hub.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { CatchingUp } from "../catch-up/catch-up-driver.ts";
import type { Hints } from "../hints/hints.ts";
import { writeTables } from "../kernel-setup.ts";
import type { Peers } from "../peers/peers.ts";
import { buildPlacement, type HashKey, type Placement } from "../placement/placement.ts";
import { indexesIn, type Topology } from "../placement/topology.ts";
import type { Outboxes } from "../quorum/outboxes.ts";
import type { Readiness } from "../sessions/readiness.ts";
import type { TopologyDocument } from "./document.ts";
import type { ForeignRecords } from "./foreign.ts";
import { haveSameOwners, topologyFrom } from "./from-document.ts";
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
  /** Ms since the epoch. */
  now(): number;
  /** Replicas of other ranges are compared from now on. */
  compareAgain(): void;
  /** What this node holds is not all that it should hold. */
  lose(reason: string): void;
}

export class Installation {
  readonly #parts: InstallParts;

  constructor(parts: InstallParts) {
    this.#parts = parts;
  }

  /** Works with a document in the place of another one. */
  install(document: TopologyDocument, before: TopologyDocument): void {
    const { placement, store, outboxes, hints, catchingUp, readiness } = this.#parts;
    const { copies, foreign } = this.#parts;
    const { topology } = placement;
    // What was written before leaves with the ranges that it was written for.
    outboxes.flushAll();
    hints.take();
    const hadAll = copies().isDone;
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
    // Who stands beside the replicas now was one before: it holds what they do.
    if (topology.moving !== undefined && isRead) topology.moving.answers = !missed;
    this.begin(document);
    this.writeTables();
    this.#parts.compareAgain();
    if (change === undefined) foreign.expect();
    if (missed && isMember) this.#parts.lose("the membership changed while it was down");
    else if (isRead && !isReadStep(before) && !hadAll) {
      this.#parts.lose("it was assigned ranges before it had copied them");
    }
    readiness.considerPeers();
    readiness.publish();
    store.afterCommand();
  }

  /** Begins the copies that a document wants of this node. */
  begin({ change, version }: TopologyDocument): void {
    this.#parts.copies().begin(change?.step === "copying" ? version : 0, change?.givenUp);
  }

  /** Has the kernel route by the placement as it is. */
  writeTables(): void {
    const { store, placement, peers } = this.#parts;
    writeTables(store, placement, peers);
  }

  #replace(document: TopologyDocument, before: TopologyDocument): void {
    const { placement, hashKey } = this.#parts;
    const { topology } = placement;
    const next: Topology = topologyFrom(document, topology.self.index, topology);
    Object.assign(topology, next);
    // Of a thousand members it takes a tenth of a second, in which clients wait.
    if (haveSameOwners(document, before)) return;
    Object.assign(placement, buildPlacement(topology, hashKey));
  }

  #setPeers(): void {
    const { placement, peers, hub, now } = this.#parts;
    const { members, self } = placement.topology;
    peers.setMembers(members, now());
    const others = members.filter((member) => member !== self);
    hub().setPeers(others.map(({ index, address }) => ({ link: index, address })));
  }

  /**
   * What was deleted while this node was away may have no tombstone any more: nothing that it holds
   * can be relied on.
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

const isReadStep = ({ change }: TopologyDocument): boolean =>
  change?.step === "reading" || change?.step === "settling";

/** Whether no change has come and gone between two documents. */
function follows(document: TopologyDocument, before: TopologyDocument): boolean {
  if (document.origin !== before.origin) {
    throw new RingletError("RING_REFUSED", "the topology belongs to another cluster");
  }
  return before.version >= document.began - 1;
}
