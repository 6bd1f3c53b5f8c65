/**
 * Looks for unreachable members at the configured addresses. After a move, a peer list says where
 * the members are, but not which member is where. The search reads that from their hellos.
 */
import { addressKey, type HostPort } from "../../base/host-port.ts";
import type { Runtime } from "../../base/runtime.ts";
import { addressIn } from "../../link/second-process.ts";
import type { PeerAddress } from "../../transport/transport.ts";
import type { Peers } from "../peers/peers.ts";
import type { Member, Topology } from "../placement/topology.ts";
import { memberIn, type PeerSurvey } from "./peer-survey.ts";

/** The configured addresses at which a restarted member looks for members that it cannot reach. */
export interface AddressSearch {
  readonly addresses: readonly PeerAddress[];
  /** True if the stored addresses are probably wrong, so that the search starts at once. */
  readonly hasMoved: boolean;
}

export interface MemberSearchParts extends AddressSearch {
  readonly runtime: Runtime;
  readonly topology: Topology;
  readonly peers: Peers;
  survey(addresses: readonly HostPort[]): PeerSurvey;
  found(member: Member, address: HostPort): void;
}

/** The pause between two surveys, in ms. */
const PAUSE_MS = 2000;

export class MemberSearch {
  readonly #parts: MemberSearchParts;
  #survey: PeerSurvey | undefined;
  #dueAt = Number.POSITIVE_INFINITY;

  constructor(parts: MemberSearchParts) {
    this.#parts = parts;
  }

  /** Call it once this node listens, so that one of two starting members finds the other. */
  start(): void {
    const { runtime, hasMoved } = this.#parts;
    this.#dueAt = runtime.monotonic() + (hasMoved ? 0 : PAUSE_MS);
    this.tick();
  }

  tick(): void {
    const { runtime, peers, topology, found } = this.#parts;
    if (runtime.monotonic() < this.#dueAt) return;
    const missing = peers.all.filter(({ member }) => !peers.isReached(member));
    if (missing.length > 0) {
      this.#survey ??= this.#parts.survey(this.#unlinked);
      for (const { address, hello } of this.#survey.sightings) {
        if (hello === undefined) continue;
        const id = memberIn(hello, topology.origin ?? topology.digest);
        const peer = missing.find(({ member }) => member.id === id);
        if (peer !== undefined) found(peer.member, addressIn(hello) ?? address);
      }
      if (!this.#survey.hasTriedAll) return;
    }
    this.stop();
    this.#dueAt = runtime.monotonic() + PAUSE_MS;
  }

  stop(): void {
    void this.#survey?.close();
    this.#survey = undefined;
  }

  /** The configured addresses at which neither this node nor a connected member runs. */
  get #unlinked(): HostPort[] {
    const { addresses, peers, topology } = this.#parts;
    const linked = [topology.self, ...peers.open.map(({ member }) => member)];
    const taken = new Set(linked.map(({ address }) => addressKey(address)));
    return addresses.filter((address) => !taken.has(addressKey(address)));
  }
}
