/** The clients that a node serves for the relays of its own instance and of other instances. */
import { TurnBudget } from "../../base/turn-budget.ts";
import type { ServedNode } from "../../doors/served-node.ts";
import { EMBEDDED_ADDRESS } from "../../transport/embedded-address.ts";
import { memoryPipe } from "../../transport/memory-pipe.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { HostedClient } from "./hosted-client.ts";
import { pollUntil } from "./poll-until.ts";
import { TURN_BYTES } from "./session-stream.ts";

/** A client that has not moved after this many ms is disconnected. */
export const MOVE_TIMEOUT_MS = 5000;
/** How long a node that has returned all connections waits for the relays to close them, in ms. */
const LINGER_MS = 1500;
/** How long a new owner waits for the subscribers of its predecessor, in ms. */
const GATHER_MS = 2000;

export class HostedClients {
  readonly #served: ServedNode;
  readonly #clients = new Set<HostedClient>();
  readonly #sending: TurnBudget;
  #movedAway: Promise<void> | undefined;
  #gathering: Promise<void> | undefined;

  constructor(served: ServedNode) {
    this.#served = served;
    this.#sending = new TurnBudget(served.node.runtime, TURN_BYTES);
    // Connections move between nodes, so an ID from one node must not name a client of another.
    const { clients, members, runId } = served.dispatcher;
    if (members === undefined) clients.useUniqueIds(runId);
  }

  get isAccepting(): boolean {
    return this.#movedAway === undefined && !this.#served.isDraining;
  }

  get subscriberCount(): number {
    return [...this.#clients].filter(({ isSubscribed }) => isSubscribed).length;
  }

  /** Runs no command until that many subscribers have moved here, so that they miss no message. */
  expectSubscribers(count: number): void {
    if (count === 0) return;
    const haveArrived = () => this.subscriberCount >= count || !this.isAccepting;
    this.#gathering = pollUntil(this.#served.node.runtime, GATHER_MS, haveArrived);
  }

  /** Serves the channel of a relay, or closes it if the node takes no more clients. */
  accept(stream: ByteStream): void {
    const client: HostedClient = new HostedClient(this.#served, stream, {
      mayBegin: this.#gathering,
      sending: this.#sending,
      closed: () => this.#clients.delete(client),
    });
    if (this.isAccepting) this.#clients.add(client);
    else client.destroy();
  }

  /** Opens a channel for a relay of this process. */
  connect(): ByteStream {
    const [ours, theirs] = memoryPipe(EMBEDDED_ADDRESS);
    this.accept(theirs);
    return ours;
  }

  /** Stops accepting clients, and returns all connections to their relays. */
  moveAway(): Promise<void> {
    this.#movedAway ??= this.#moveAway();
    return this.#movedAway;
  }

  async #moveAway(): Promise<void> {
    const { runtime, ring } = this.#served.node;
    const clients = this.#clients;
    const isEmpty = () => clients.size === 0;
    for (const client of clients) client.move(true);
    await pollUntil(runtime, MOVE_TIMEOUT_MS, () => [...clients].every((one) => one.hasMoved));
    // Subscribers receive the messages of other members here until they have subscribed there.
    if (ring !== undefined) await pollUntil(runtime, MOVE_TIMEOUT_MS, isEmpty);
    for (const client of clients) client.finish();
    await pollUntil(runtime, LINGER_MS, isEmpty);
    for (const client of clients) client.destroy();
  }
}
