/**
 * Runs the node of a nodeObject() or memberObject(): starts it on first use, and passes it the
 * platform's events. A host serves until the object's storage is erased.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { webRuntime } from "../web/web-runtime.ts";
import { AbandonedMember } from "./abandoned-member.ts";
import { type Handlers, SOCKET_HANDLERS } from "./handlers.ts";
import { type Hibernation, type OwnHandlers, TAG } from "./hibernation/hibernation.ts";
import { closeSocket } from "./hibernation/sleeping-socket.ts";
import type { Stopped } from "./member-parts.ts";
import { type NodeState, nodeState } from "./node-storage.ts";
import { type CallOutcome, type Method, type ObjectCall, serveCall } from "./object-calls.ts";
import { type ObjectParts, type Running, start } from "./object-node.ts";
import { answer } from "./object-requests.ts";
import type { Defer } from "./object-turns.ts";
import type { ObjectState, WorkerSocket } from "./platform.ts";
import { refuseAsleep } from "./refuse-asleep.ts";
import { ShardRecord } from "./shards/record.ts";
import { discardBody } from "./stranger-limits.ts";

interface Started {
  readonly running: Running;
  /** Decides when the node is idle. */
  readonly activity: Hibernation | AbandonedMember;
}

export class ObjectHost {
  readonly state: NodeState;
  readonly #platform: ObjectState;
  readonly #handlers: Handlers;
  readonly #defer: Defer;
  readonly #configure: () => ObjectParts;
  readonly #shard: ShardRecord;
  #started: Promise<Started> | undefined;
  #closing: Promise<void> | undefined;

  constructor(
    platform: ObjectState,
    handlers: Handlers,
    defer: Defer,
    configure: () => ObjectParts,
  ) {
    this.state = nodeState(platform, () => handlers.useOf("alarm") !== "original", handlers.alarm);
    this.#platform = platform;
    this.#handlers = handlers;
    this.#defer = defer;
    this.#configure = configure;
    this.#shard = new ShardRecord(this.state.storage.sql);
    if (this.state.storage.hasData) return;
    // The logins and followed keys of these sockets belong to erased data.
    for (const socket of platform.getWebSockets(TAG)) closeSocket(socket, "stopping");
  }

  async fetch(request: Request): Promise<Response> {
    if (this.#started === undefined) {
      const refusal = await refuseAsleep(request, this.#configure(), this.state.storage);
      if (refusal !== undefined) return refusal;
    }
    try {
      return this.#shard.refuse(request) ?? (await this.#serve((node) => answer(node, request)));
    } catch (error) {
      if (!(error instanceof RingletError) || error.code !== "LEFT_CLUSTER") throw error;
      await discardBody(request, webRuntime);
      return Response.json({ error: `${error.code} ${error.message}` }, { status: 410 });
    }
  }

  /** Handles an event of a socket. If the node cannot start, the event is lost with the socket. */
  async onSocket(socket: WorkerSocket, handle: (hibernation: Hibernation) => void): Promise<void> {
    if (!this.#handlers.reachesNode(...SOCKET_HANDLERS)) return;
    // A subclass may also pass on the events of its own sockets.
    if (this.#platform.getTags?.(socket).includes(TAG) === false) return;
    if (!this.state.storage.hasData) return closeSocket(socket, "stopping");
    try {
      const { hibernation } = (await this.#node(socket)).running;
      if (hibernation !== undefined) handle(hibernation);
    } catch (error) {
      closeSocket(socket, "failed");
      throw error;
    }
  }

  async alarm(): Promise<void> {
    // An alarm can outlive deleteAll(), and a start would create the tables again.
    if (!this.state.storage.hasData) return;
    // A standalone node sets alarms only for its sockets, so this one needs no data to be loaded.
    const isUnused = this.#started === undefined && this.#platform.getWebSockets(TAG).length === 0;
    if (isUnused && this.#configure().member === undefined) return;
    (await this.#node()).running.hibernation?.alarm();
  }

  /** Runs a call of objectClient() or shardedClient(). */
  clientCall(call: ObjectCall): Promise<CallOutcome> {
    const isMember = async () => (await this.#node()).running.member !== undefined;
    const run = (method: Method, args: unknown[]) => this.#run(method, args);
    return serveCall({ shard: this.#shard, run, isMember }, call);
  }

  /** Runs a call of the stub's own methods. NodeObject declares the types of each overload. */
  async stubCall(method: Method, args: unknown[]): Promise<never> {
    this.#shard.check(undefined);
    return this.#run(method, args);
  }

  #run(method: Method, args: unknown[]): Promise<never> {
    return this.#serve(({ client }) => Reflect.apply(client[method], client, args) as never);
  }

  async #serve<T>(work: (running: Running) => Promise<T>): Promise<T> {
    const { running, activity } = await this.#node();
    return activity.during(() => work(running));
  }

  #node(socket?: WorkerSocket): Promise<Started> {
    if (this.#started !== undefined) return this.#started;
    const stopped: Stopped = (next) => {
      if (this.#started !== started) return;
      this.#started = undefined;
      // If this start fails, the next request repeats it and receives the error.
      if (next === "restart") this.#node().catch(() => {});
    };
    const started = this.#start(socket, stopped).catch((error) => {
      stopped();
      throw error;
    });
    this.#started = started;
    return started;
  }

  async #start(socket: WorkerSocket | undefined, stopped: Stopped): Promise<Started> {
    await this.#closing;
    const handlers: OwnHandlers = {
      alarm: this.#handlers.reachesNode("alarm"),
      sockets: this.#handlers.reachesNode(...SOCKET_HANDLERS),
    };
    const { state } = this;
    const running = await start(
      { state, handlers, socket },
      this.#configure(),
      stopped,
      this.#defer,
    );
    const { served, hibernation } = running;
    if (hibernation !== undefined) {
      this.#warnOfLostHibernation(handlers, served.node.log);
      return { running, activity: hibernation };
    }
    const stop = () => {
      served.node.log.info("This member has no links and no clients, and stops until it is used.");
      this.#closing = served.close().catch(() => {});
      stopped();
    };
    return { running, activity: new AbandonedMember(served, stop) };
  }

  #warnOfLostHibernation({ sockets }: OwnHandlers, log: Logger): void {
    const effect = "its objects cannot hibernate or be unloaded while";
    const forAlarm = `${effect} a key's expiry, a ticket or an idle timeout needs an alarm`;
    this.#handlers.warnIfReplaced(log, sockets ? forAlarm : `${effect} a WebSocket is open`);
    this.#handlers.warnIfDelayed(this.state.storage.sharedAlarm, log, forAlarm);
  }
}
