/**
 * Keeps this node away from all members while another process runs as the same member. The members
 * that are linked to that process refuse this node, but one that has just restarted would admit it.
 */
import { formatHostPort, type HostPort } from "../../base/host-port.ts";
import type { LinkHub } from "../../link/hub.ts";
import { connectedAddressIn } from "../../link/second-process.ts";
import type { Peers } from "../peers/peers.ts";
import type { Topology } from "../placement/topology.ts";
import { memberIn, type PeerSurvey } from "./peer-survey.ts";

export interface DuplicateWatchParts {
  readonly ring: { readonly topology: Topology; readonly runId: string };
  readonly peers: Peers;
  readonly hub: LinkHub;
  survey(addresses: readonly HostPort[]): PeerSurvey;
}

export class DuplicateWatch {
  /** The reason why this node links with no member. Undefined if it may. */
  refusal: string | undefined;
  readonly #parts: DuplicateWatchParts;
  /** Checks the other process itself, because the text of a refusal is not authenticated. */
  #survey: PeerSurvey | undefined;

  constructor(parts: DuplicateWatchParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { peers, hub, survey } = this.#parts;
    if (peers.open.length > 0) this.stop();
    else if (this.#survey === undefined) {
      const [other] = hub
        .describe()
        .flatMap(({ failure = "" }) => connectedAddressIn(failure) ?? []);
      this.#survey = other && survey([other]);
    } else if (this.#survey.hasTriedAll) this.#check(this.#survey);
  }

  stop(): void {
    void this.#survey?.close();
    this.#survey = undefined;
    this.refusal = undefined;
  }

  #check({ sightings }: PeerSurvey): void {
    const { topology, runId } = this.#parts.ring;
    const { self, digest, origin = digest } = topology;
    const { hello, address } = sightings[0]!;
    if (hello && hello.state.runId !== runId && memberIn(hello, origin) === self.id) {
      this.refusal = `the node at ${formatHostPort(self.address)} is the same member as the running node at ${formatHostPort(address)}: stop one of them. A new member needs an empty data directory, not a copy`;
    } else this.stop();
  }
}
