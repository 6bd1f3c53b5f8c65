/**
 * Chooses the owner for the connections of an instance, and decides when they should move. An owner
 * uses its own node. A standby uses one owner for all its connections, because client IDs and search
 * cursors are valid only there. It prefers the Raft leader, to which any other owner would have to
 * forward its commands.
 */
import { hasCode, RingletError } from "../../base/errors.ts";
import { addressKey, type HostPort } from "../../base/host-port.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";
import { TurnBudget } from "../../base/turn-budget.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { InstanceLinks } from "../instance-links.ts";
import type { OwnerRanking } from "../owner-ranking.ts";
import { Channel } from "./channel.ts";
import { dialClient } from "./client-sessions.ts";
import type { HostedClients } from "./hosted-clients.ts";
import type { ChooseMove } from "./relay.ts";
import { TURN_BYTES } from "./session-stream.ts";

/** The members of Autopilot that a route uses. */
interface Pilot {
  readonly links: InstanceLinks;
  readonly owner: { readonly clients: HostedClients } | undefined;
  readonly ranking: OwnerRanking;
  onChange(listener: () => void): unknown;
}

/** The time between an election and the first attempt to follow the leader, and between attempts, in ms. */
const FOLLOW_MS = 2000;
/** Answers to Channel.isTied() are outdated if they take longer to collect, in ms. */
const MAX_ASK_MS = 500;
/** How long a new connection waits for a former leader, in ms. */
const FROZEN_MS = 500;
/** How long the current owner may drop handshakes without accepting any connection, in ms. */
const BUSY_MS = 500;

export class OwnerRoute {
  readonly #runtime: Runtime;
  readonly #pilot: Pilot;
  readonly #reading: TurnBudget;
  readonly #reroute: (choose: ChooseMove) => void;
  /** The addressKey() of the owner at the other end of each channel that is not local. */
  readonly #owners = new WeakMap<ByteStream, string>();
  /** The owner of all connections while the local node takes none. */
  #current: string | undefined;
  /** The owners that have refused a connection since the last successful one. */
  readonly #refusing = new Set<string>();
  /** The monotonic time at which the current owner was chosen, or last accepted a connection. */
  #acceptedAt = 0;
  /** The monotonic time since which the current owner has only dropped handshakes. */
  #droppingSince: number | undefined;
  #leader: string | undefined;
  /** Starts the next attempt to move to the leader. A running attempt is void once this changes. */
  #following: Timer | undefined;

  /** `reroute` must call `choose` for every open channel before it returns. */
  constructor(runtime: Runtime, pilot: Pilot, reroute: (choose: ChooseMove) => void) {
    this.#runtime = runtime;
    this.#pilot = pilot;
    this.#reading = new TurnBudget(runtime, TURN_BYTES);
    this.#reroute = reroute;
    pilot.onChange(() => this.#rankingChanged());
  }

  /** See Route.open(). Resolves to undefined if no owner accepts clients. */
  async open(): Promise<ByteStream | undefined> {
    const local = this.#localClients;
    if (local !== undefined) return local.connect();
    const address = this.#nextOwner();
    if (address === undefined) return undefined;
    const owner = addressKey(address);
    const onAnswer = (hasAccepted: boolean) => {
      if (hasAccepted) this.#accepted(owner);
      else this.#refusing.add(owner);
    };
    const startedAt = this.#runtime.monotonic();
    try {
      const stream = await this.#unlessFrozen(
        owner,
        dialClient(this.#pilot.links, address, { onAnswer, reading: this.#reading }),
      );
      this.#owners.set(stream, owner);
      return stream;
    } catch (error) {
      if (!hasCode(error, "LINK_DOWN") || !this.#mayBeBusy(owner, startedAt)) onAnswer(false);
      throw error;
    }
  }

  /**
   * Records a failed handshake, and returns true if the same owner should be tried again. An owner
   * drops handshakes when too many arrive at once, and moving all connections would overload the next.
   */
  #mayBeBusy(owner: string, dialedAt: number): boolean {
    if (owner !== this.#current || this.#pilot.ranking.deposed.includes(owner)) return false;
    this.#droppingSince ??= Math.max(dialedAt, this.#acceptedAt);
    return this.#runtime.monotonic() - this.#droppingSince < BUSY_MS;
  }

  /** Rejects before the link's timeout if the owner is a former leader that does not respond. */
  #unlessFrozen(owner: string, dialing: Promise<ByteStream>): Promise<ByteStream> {
    return new Promise((resolve, reject) => {
      let isAbandoned = false;
      const timer = this.#runtime.every(FROZEN_MS, () => {
        isAbandoned ||= this.#pilot.ranking.deposed.includes(owner);
        if (isAbandoned) reject(new RingletError("LINK_DOWN", `${owner} does not respond`));
      });
      void dialing
        .then((stream) => (isAbandoned ? stream.destroy() : resolve(stream)), reject)
        .finally(() => timer.cancel());
    });
  }

  get #localClients(): HostedClients | undefined {
    const clients = this.#pilot.owner?.clients;
    return clients?.isAccepting ? clients : undefined;
  }

  /** Returns the current owner, or the best one that has not refused a connection. */
  #nextOwner(): HostPort | undefined {
    const { owners } = this.#pilot.ranking;
    if (owners.every((one) => this.#refusing.has(addressKey(one)))) this.#refusing.clear();
    const usable = owners.filter((one) => !this.#refusing.has(addressKey(one)));
    return usable.find((one) => addressKey(one) === this.#current) ?? usable[0];
  }

  #accepted(owner: string): void {
    const next = this.#nextOwner();
    // The route may have changed while the channel was being opened.
    if (this.#localClients) this.#moveStrays();
    else if (owner === this.#current) this.#forgetFailures();
    else if (next && addressKey(next) !== owner) this.#moveStrays();
    else this.#switchTo(owner);
  }

  #forgetFailures(): void {
    this.#refusing.clear();
    this.#droppingSince = undefined;
    this.#acceptedAt = this.#runtime.monotonic();
  }

  #rankingChanged(): void {
    const { suitable, leader } = this.#pilot.ranking;
    const [best] = suitable;
    const hasNewLeader = leader !== this.#leader;
    this.#leader = leader;
    const mayStay = this.#localClients === undefined && suitable.includes(this.#current ?? "");
    if (best !== undefined && !mayStay) this.#switchTo(best);
    else {
      if (hasNewLeader) this.#followLater();
      this.#moveStrays();
    }
  }

  #switchTo(owner: string): void {
    this.#current = owner;
    this.#forgetFailures();
    this.#followLater();
    this.#moveStrays();
  }

  /** Moves the connections that are at another owner than they should be. */
  #moveStrays(): void {
    const wanted = this.#localClients === undefined ? this.#current : undefined;
    this.#reroute(({ stream }) => {
      const owner = this.#owners.get(stream);
      // The local node returns its connections by itself when it stops serving.
      return owner !== undefined && owner !== wanted;
    });
  }

  /** Cancels any attempt to follow the leader, and schedules the next one if it is needed. */
  #followLater(lastTied?: Channel): void {
    const leader = this.#leader;
    this.#following?.cancel();
    this.#following = undefined;
    if (leader === undefined || leader === this.#current) return;
    this.#following = this.#runtime.after(FOLLOW_MS, () => void this.#follow(leader, lastTied));
  }

  /** Moves all connections to the leader, unless one of them is tied to the current owner. */
  async #follow(leader: string, lastTied: Channel | undefined): Promise<void> {
    const attempt = this.#following;
    // A connection usually stays tied, so that one question is enough for most attempts.
    let tied = (await lastTied?.isTied()) ? lastTied : undefined;
    let mayMove = false;
    if (tied === undefined && (await this.#acceptsClients(leader))) {
      const startedAt = this.#runtime.monotonic();
      tied = await this.#findTied();
      mayMove = tied === undefined && this.#runtime.monotonic() - startedAt <= MAX_ASK_MS;
    }
    if (attempt !== this.#following) return;
    if (mayMove) this.#switchTo(leader);
    else this.#followLater(tied);
  }

  /** Opens a test channel, because an owner that still sends reports may fail new connections. */
  async #acceptsClients(owner: string): Promise<boolean> {
    const { links, ranking } = this.#pilot;
    const address = ranking.owners.find((one) => addressKey(one) === owner);
    const stream = address && (await dialClient(links, address).catch(() => undefined));
    if (stream === undefined) return false;
    const channel = new Channel(stream, { received() {}, closed() {} });
    // A node that takes no clients closes the channel instead of answering.
    await channel.isTied();
    const hasAnswered = !channel.isClosed;
    channel.close();
    return hasAnswered;
  }

  async #findTied(): Promise<Channel | undefined> {
    const channels: Channel[] = [];
    this.#reroute((channel) => {
      if (this.#owners.get(channel.stream) === this.#current) channels.push(channel);
      return false;
    });
    const answers = await Promise.all(channels.map((channel) => channel.isTied()));
    return channels[answers.indexOf(true)];
  }
}
