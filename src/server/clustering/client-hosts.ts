/**
 * Records which client hosts may run a Redis Cluster client. Such a client fetches the slots from
 * any one member, so a member asks all others. The request is the host in UTF-8, and the response is
 * one byte with the flags below.
 */

import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import { hostOf } from "../../link/failure.ts";
import type { ClientState } from "../client-state.ts";

export type ClientHostsRing = Pick<RingPort, "topology" | "request" | "onRequest" | "isUp">;

/** The host has fetched the slots. */
const FETCHED = 1;
/** The host has listed the keys in one member's slots, so its keys prove nothing. */
const LISTED = 2;

const MAX_HOSTS = 10_000;
const TIMEOUT_MS = 5000;

export class ClientHosts {
  readonly #ring: ClientHostsRing;
  readonly #flags = new Map<string, number>();
  /** The flags of the hosts that did not fit into the map. */
  #overflow = 0;

  constructor(ring: ClientHostsRing) {
    this.#ring = ring;
    ring.onRequest(REQUEST_KIND.clientHost, ({ body }) =>
      Uint8Array.of(this.#flagsOf(new TextDecoder().decode(body))),
    );
  }

  noteFetched(session: ClientState): void {
    this.#note(session, FETCHED);
  }

  noteListed(session: ClientState): void {
    this.#note(session, LISTED);
  }

  /**
   * Resolves to true if the client's host has fetched the slots from any member, and has listed the
   * share of none. Resolves to false if a member that is up does not respond.
   */
  async mayRouteBySlot({ facts }: ClientState): Promise<boolean> {
    const ring = this.#ring;
    const host = hostOf(facts.remoteAddress);
    const body = new TextEncoder().encode(host);
    const { members, self } = ring.topology;
    const answers = members
      .filter((member) => member !== self && ring.isUp(member))
      .map((member) =>
        ring.request(member, REQUEST_KIND.clientHost, body, TIMEOUT_MS).then(
          ([flags = LISTED]) => flags,
          () => LISTED,
        ),
      );
    const own = this.#flagsOf(host);
    return (await Promise.all(answers)).reduce((all, flags) => all | flags, own) === FETCHED;
  }

  #flagsOf(host: string): number {
    return this.#flags.get(host) ?? this.#overflow;
  }

  #note({ facts }: ClientState, flag: number): void {
    const host = hostOf(facts.remoteAddress);
    if (this.#flags.has(host) || this.#flags.size < MAX_HOSTS) {
      this.#flags.set(host, this.#flagsOf(host) | flag);
    } else this.#overflow |= flag & LISTED;
  }
}
