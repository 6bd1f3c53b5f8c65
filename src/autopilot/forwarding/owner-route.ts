/**
 * Chooses the owner for each connection of an instance, and decides when a connection should move.
 * An owner uses its own node. A standby prefers the Raft leader, to which any other owner would have
 * to forward its commands.
 */
import { addressKey } from "../../base/host-port.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { InstanceLinks } from "../instance-links.ts";
import type { OwnerRanking } from "../owner-ranking.ts";
import { MESSAGE } from "./channel.ts";
import { dialClient } from "./client-sessions.ts";
import type { HostedClients } from "./hosted-clients.ts";
import type { ChooseMove } from "./relay.ts";

/** The members of Autopilot that a route uses. */
interface Pilot {
  readonly links: InstanceLinks;
  readonly owner: { readonly clients: HostedClients } | undefined;
  readonly ranking: OwnerRanking;
  onChange(listener: () => void): unknown;
}

/** Open connections follow a new leader after it has led for this many ms. New ones do so at once. */
const STABLE_LEADER_MS = 2000;

export class OwnerRoute {
  readonly #pilot: Pilot;
  /** The addressKey() of the owner at the other end of each channel that is not local. */
  readonly #owners = new WeakMap<ByteStream, string>();
  #leader: string | undefined;
  /** Runs until the leader counts as stable. */
  #probation: Timer | undefined;

  /** `reroute` is called whenever some connections may have to move. */
  constructor(runtime: Runtime, pilot: Pilot, reroute: (choose: ChooseMove) => void) {
    this.#pilot = pilot;
    const confirmLeader = () => {
      this.#probation = undefined;
      reroute(this.#chooseMove);
    };
    pilot.onChange(() => {
      const { leader } = pilot.ranking;
      if (leader !== this.#leader) {
        this.#leader = leader;
        this.#probation?.cancel();
        this.#probation = leader ? runtime.after(STABLE_LEADER_MS, confirmLeader) : undefined;
      }
      reroute(this.#chooseMove);
    });
  }

  /** See Route.open(). Resolves to undefined if no owner accepts clients. */
  async open(attempt: number): Promise<ByteStream | undefined> {
    const { owner, ranking, links } = this.#pilot;
    if (owner?.clients.isAccepting) return owner.clients.connect();
    if (ranking.owners.length === 0) return undefined;
    const address = ranking.owners[attempt % ranking.owners.length]!;
    const stream = await dialClient(links, address);
    this.#owners.set(stream, addressKey(address));
    return stream;
  }

  readonly #chooseMove: ChooseMove = (channel) => {
    const { owner, ranking } = this.#pilot;
    const used = this.#owners.get(channel);
    // The local node returns its connections by itself when it stops serving.
    if (used === undefined) return undefined;
    if (owner !== undefined) return MESSAGE.mayMove;
    if (ranking.owners.length === 0) return undefined;
    if (!ranking.suitable.includes(used)) return MESSAGE.mayMove;
    const hasStableLeader = this.#leader !== undefined && this.#probation === undefined;
    return hasStableLeader && used !== this.#leader ? MESSAGE.mayFollow : undefined;
  };
}
