/** Serves the other processes of this machine, for the process that holds the data directory. */
import { Channel, MESSAGE, pack } from "../../../autopilot/forwarding/channel.ts";
import { MOVE_TIMEOUT_MS } from "../../../autopilot/forwarding/hosted-clients.ts";
import { pollUntil } from "../../../autopilot/forwarding/poll-until.ts";
import type { ChooseMove } from "../../../autopilot/forwarding/relay.ts";
import { Splice } from "../../../autopilot/forwarding/splice.ts";
import type { ByteStream } from "../../../transport/stream.ts";
import { nodeRuntime } from "../node-runtime.ts";
import type { Source } from "./source.ts";

/** The interval at which a changed status is sent, in ms. */
const STATUS_MS = 100;

export class ProcessServer {
  readonly #source: Source;
  readonly #channels = new Set<Channel>();
  readonly #splices = new Map<Channel, Splice>();
  /** The status channel of each other process, and the JSON of the status that it has received. */
  readonly #followers = new Map<Channel, string>();
  readonly #timer = nodeRuntime.every(STATUS_MS, () => this.#sendStatus());

  constructor(source: Source) {
    this.#source = source;
  }

  get hasFollowers(): boolean {
    return this.#followers.size !== 0;
  }

  accept(stream: ByteStream): void {
    const channel: Channel = new Channel(stream, {
      received: (type, body) => this.#received(channel, type, body),
      closed: () => {
        for (const all of [this.#channels, this.#splices, this.#followers]) all.delete(channel);
      },
    });
    this.#channels.add(channel);
  }

  /** See Relay.reroute(). */
  reroute(choose?: ChooseMove): void {
    for (const splice of this.#splices.values()) splice.reroute(choose);
  }

  /** Returns all connections to the other processes. Stop the listener first. */
  async moveAway(): Promise<void> {
    const splices = this.#splices;
    for (const channel of this.#channels) {
      if (splices.has(channel)) splices.get(channel)!.moveAway();
      else channel.close();
    }
    await pollUntil(nodeRuntime, MOVE_TIMEOUT_MS, () =>
      [...splices].every(([{ stream }, { hasMoved }]) => hasMoved && stream.bufferedBytes === 0),
    );
  }

  close(): void {
    this.#timer.cancel();
    for (const channel of this.#channels) channel.close();
  }

  #received(channel: Channel, type: number, body: Uint8Array): void {
    if (type === MESSAGE.open) {
      const opened = this.#source.open();
      this.#splices.set(channel, new Splice(channel, new Uint8Array(body), opened));
    } else if (type === MESSAGE.status) {
      this.#followers.set(channel, "");
      this.#sendStatus();
    } else if (type === MESSAGE.end) {
      // The follower is stopping. The reply promises that the node will not be left to it.
      this.#followers.delete(channel);
      channel.send(MESSAGE.end);
    } else if (type === MESSAGE.health) {
      this.#source.health().then(
        (health) => channel.send(MESSAGE.health, pack(health)),
        () => channel.close(),
      );
    }
  }

  #sendStatus(): void {
    const { status } = this.#source;
    const json = JSON.stringify(status);
    for (const [channel, sent] of this.#followers) {
      if (sent !== json) channel.send(MESSAGE.status, pack(status));
      this.#followers.set(channel, json);
    }
  }
}
