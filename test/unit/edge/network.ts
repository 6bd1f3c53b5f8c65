/** Members in virtual time, and a network whose addresses can fall silent, refuse, or be slow. */
import { onTestFinished } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { RemoteClient, type RemoteClientParts } from "../../../src/edge/remote-client.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { ByteStream, StreamHandler } from "../../../src/transport/stream.ts";
import { UNSIGNED_TICKETS, unsignedTicket } from "../../sim/unsigned-tickets.ts";
import { settle, TestNode } from "../server/node-under-test.ts";

const codec = loadCodec();

/** One end of a connection. */
class End implements ByteStream {
  readonly remoteAddress = "127.0.0.1:50000";
  readonly localAddress = "127.0.0.1:8104";
  readonly bufferedBytes = 0;
  peer!: End;
  isClosed = false;
  /** While this is set, the events for this end are stored in it instead of being delivered. */
  held: (() => void)[] | undefined;
  /** If set, this end receives 1,000 bytes after each delay. */
  delay: ((task: () => void) => void) | undefined;
  #handler: StreamHandler | undefined;
  #last = Promise.resolve();

  start(handler: StreamHandler): void {
    this.#handler = handler;
  }
  write(bytes: Uint8Array): void {
    const { peer } = this;
    const size = peer.delay === undefined ? bytes.length : 1000;
    for (let at = 0; at < bytes.length; at += size) {
      const piece = bytes.slice(at, at + size);
      peer.#deliver(() => peer.isClosed || peer.#handler?.received(piece));
    }
  }
  pause(): void {}
  resume(): void {}
  end(): void {
    this.destroy();
  }
  destroy(error?: Error): void {
    if (this.isClosed) return;
    this.isClosed = true;
    queueMicrotask(() => this.#handler?.closed(error));
    this.peer.#deliver(() => this.peer.destroy());
  }
  release(): void {
    const held = this.held ?? [];
    this.held = undefined;
    for (const event of held) this.#deliver(event);
  }
  #deliver(event: () => void): void {
    const { delay, held } = this;
    if (held !== undefined) held.push(event);
    else if (delay === undefined) queueMicrotask(event);
    else this.#last = this.#last.then(() => new Promise<void>(delay)).then(event);
  }
}

/** The addresses "a" and "b" lead to one node, like members that recognize each other's writes. */
export function startNetwork({ hasTickets = false } = {}) {
  const node = new TestNode(
    hasTickets ? { password: "secret" } : {},
    hasTickets ? UNSIGNED_TICKETS : undefined,
  );
  const { runtime } = node;
  // Each series of writes needs its own name.
  let draws = 0;
  runtime.randomBytes = (length) => new Uint8Array(length).fill(++draws % 128);
  const direct = node.connect();
  if (hasTickets) direct.run("AUTH", "secret");
  const connections: { address: string; near: End; far: End }[] = [];
  const silent = new Set<string>();
  const refusing = new Set<string>();
  const dials: string[] = [];
  const dial = async (address: string) => {
    dials.push(address);
    if (refusing.has(address)) throw new RingletError("DIAL_FAILED", "the connection was refused");
    const [near, far] = [new End(), new End()];
    [near.peer, far.peer] = [far, near];
    if (silent.has(address)) [near.held, far.held] = [[], []];
    connections.push({ address, near, far });
    node.accept(far);
    return near;
  };
  const endsAt = (address: string) =>
    connections.flatMap((each) => (each.address === address ? [each.near, each.far] : []));
  return {
    runtime,
    direct,
    connections,
    dials,
    refusing,
    /** The addresses of the connections that the client has not closed. */
    open: () => connections.filter(({ near }) => !near.isClosed).map(({ address }) => address),
    silence(address: string) {
      silent.add(address);
      for (const end of endsAt(address)) end.held ??= [];
    },
    restore(address: string) {
      silent.delete(address);
      for (const end of endsAt(address)) end.release();
    },
    cut() {
      for (const { far } of connections) far.destroy();
    },
    ticket: (seconds: number, grant: object = { read: ["*"], write: ["*"] }) =>
      unsignedTicket("ada", grant, runtime.now() + seconds * 1000),
    async advance(milliseconds = 0) {
      for (let round = 0; round < 10; round++) await settle();
      await runtime.advance(milliseconds);
      for (let round = 0; round < 10; round++) await settle();
    },
    client(parts: Partial<RemoteClientParts> = {}) {
      const defaults = { addresses: ["a", "b"], password: () => "", onWake: () => () => {} };
      const client = new RemoteClient<"text">({
        ...defaults,
        runtime,
        codec,
        dial,
        as: "text",
        ...parts,
      });
      onTestFinished(() => client.close());
      return client;
    },
  };
}

/** Records how a promise settles: with its value, or with the code of its error. */
export function watch(promise: Promise<unknown>) {
  const outcome: { value?: unknown; code?: string } = {};
  promise.then(
    (value) => Object.assign(outcome, { value }),
    (error) => Object.assign(outcome, { code: error.code ?? error.name }),
  );
  return outcome;
}
