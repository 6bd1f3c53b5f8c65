// Connects an application to whichever node its home has at the moment.
import { RingletError } from "../../../base/errors.ts";
import type { ExecuteOptions } from "../../../client/call-options.ts";
import { FollowingClient } from "../../../client/following-client.ts";
import { MemoryClient } from "../../../client/memory-client.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import { ANY_NODE } from "../../../client/request-limits.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { ByteStream } from "../../../transport/stream.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { loadClientCodec } from "../wasm/client-codec.ts";
import type { HomeKeeper, KeptNode } from "./home-keeper.ts";

type Keeper = HomeKeeper<KeptNode>;

/**
 * Commands fail at once while there is no node, because the new writer may stay for good.
 * Subscriptions and change streams keep reconnecting.
 */
export class HomeClient extends FollowingClient {
  readonly #keeper: Keeper;
  isDraining = false;
  /** Set if the node's kernel has trapped. */
  failure: RingletError | undefined;

  constructor(keeper: Keeper, as?: AnyFormat, runtime = nodeRuntime) {
    const codec = loadClientCodec();
    super({
      runtime,
      as,
      yields: true,
      name: "embedded",
      password: () => "",
      connect(introduce, isMain) {
        const { node } = keeper;
        if (node !== undefined) return node.served.clientParts(codec).connect(introduce, isMain);
        const closed = new MemoryClient({ codec, limits: ANY_NODE });
        closed.hangUp();
        return closed;
      },
    });
    this.#keeper = keeper;
  }

  /** Returns the node that serves clients. Throws RingletError NOT_READY, CLOSED or `failure`. */
  serving(): KeptNode {
    const keeper = this.#keeper;
    if (keeper.isServing && !this.isClosed) return keeper.node!;
    if (this.failure !== undefined) throw this.failure;
    if (this.isDraining) throw new RingletError("CLOSED", "the node is closed; nothing was sent");
    throw new RingletError("NOT_READY", `the node ${keeper.status.problem}; nothing was sent`);
  }

  /** Drops the connections to a node that has closed, which would keep its table in memory. */
  forgetNode(): void {
    this.connections.close();
  }

  /** Returns a stand-in for Node.served with what the adapters and `ringlet serve` use. */
  served(): ServedNode {
    const keeper = this.#keeper;
    const client = this;
    const standIn = {
      get isDraining() {
        return client.isDraining;
      },
      get clientCount() {
        return keeper.node?.served.clientCount ?? 0;
      },
      get node() {
        return keeper.node?.served.node ?? { settings: keeper.settings };
      },
      get dispatcher() {
        return client.serving().served.dispatcher;
      },
      // A home that has handed over its bucket has no data to save.
      saveAtStop: (isForced?: boolean) => keeper.node?.served.saveAtStop(isForced),
      acceptEmbedded(stream: ByteStream) {
        // ioredis gives up after an exception, and misses a close in the turn of the connect.
        if (keeper.isServing || client.isDraining) client.serving().served.acceptEmbedded(stream);
        else nodeRuntime.after(0, () => stream.destroy());
      },
      answerEmbedded: async (request: Request) => client.serving().served.answerEmbedded(request),
    };
    return standIn as ServedNode;
  }

  override close(): Promise<void> {
    this.isDraining = true;
    return super.close();
  }

  protected override check(options: Pick<ExecuteOptions, "signal">): void {
    this.serving();
    super.check(options);
  }
}
