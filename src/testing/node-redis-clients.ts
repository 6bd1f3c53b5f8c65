/** Makes each kind of node-redis client, and every copy of one, connect to in-memory nodes. */
import type { Address, TestNodes } from "./test-nodes.ts";

/** The options of all kinds of client that decide where they connect. */
export interface Options {
  readonly url?: string;
  readonly socket?: Address | undefined;
  readonly rootNodes?: readonly Options[];
  readonly defaults?: Options;
  readonly name?: string;
  readonly nodeClientOptions?: Options;
  readonly sentinelClientOptions?: Options;
}

export interface Client {
  readonly options?: Options;
  /** The object that views such as withTypeMapping() inherit from, since node-redis 5. */
  readonly _self?: Client;
  duplicate(overrides?: Options): Client;
}

export type Create = (options?: Options, ...rest: unknown[]) => Client;

/** Returns a function like `create` whose clients connect to in-memory nodes. */
export type Divert = (create: Create) => Create;

/** For the maintenance notifications of Redis Enterprise, node-redis would resolve the host name. */
const NO_LOOKUP = { maintNotifications: "disabled" };

/** Marks a replaced duplicate(). Several test files may share one instance of node-redis. */
const REPLACED = Symbol.for("ringlet.testing.duplicate");

/** Returns a Divert for each kind of client. A pool has the options of a single client. */
export function diversions(nodes: TestNodes): Record<"single" | "cluster" | "sentinel", Divert> {
  const inMemory = (options?: Options, choose = (address: Address) => nodes.at(address)) => ({
    ...options,
    ...NO_LOOKUP,
    socket: { ...options?.socket, ...nodes.diverted(choose) },
  });
  return {
    single:
      (create) =>
      (options, ...rest) =>
        create(inMemory(options), ...rest),
    cluster: replacingOptions(({ rootNodes = [], defaults }) => {
      const node = () => nodes.at(addressOf(rootNodes[0]), true);
      return {
        ...NO_LOOKUP,
        rootNodes: rootNodes.map((each) => inMemory(each, node)),
        defaults: inMemory(defaults, node),
      };
    }),
    // The node of a master name answers SENTINEL, and reports itself as the master.
    sentinel: replacingOptions(({ name, nodeClientOptions, sentinelClientOptions }) => {
      const node = () => nodes.ofSentinel(name);
      return {
        nodeClientOptions: inMemory(nodeClientOptions, node),
        sentinelClientOptions: inMemory(sentinelClientOptions, node),
      };
    }),
  };
}

/**
 * Makes the copy of an in-memory client stay in memory, even with other socket options. The method
 * is replaced in the prototype, because pools and clusters hand out clients that they have created
 * themselves. Clients of real servers are not affected.
 */
export function divertCopies(prototype: Client, diversionOf: TestNodes["diversionOf"]): void {
  const original = prototype.duplicate;
  if (REPLACED in original) return;
  function duplicate(this: Client, overrides?: Options): Client {
    const diversion = diversionOf(this.options?.socket);
    if (diversion === undefined) return original.call(this, overrides);
    const { socket } = { ...this.options, ...overrides };
    return original.call(this, { ...overrides, ...NO_LOOKUP, socket: { ...socket, ...diversion } });
  }
  prototype.duplicate = Object.assign(duplicate, { [REPLACED]: true });
}

/**
 * Returns a view of a client class in which `new`, create() and factory() are diverted. Unlike a
 * subclass, it recognizes all clients with `instanceof`. Older versions do not export the classes.
 */
export function divertedClass<Class>(real: Class, divert: Divert): Class {
  if (typeof real !== "function") return real;
  return new Proxy(real, {
    construct: (target, args, newTarget) =>
      divert((...diverted) => Reflect.construct(target, diverted, newTarget))(...args),
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== "function") return value;
      if (name === "create") return divert(value.bind(target));
      if (name === "factory") return (config: unknown) => divert(value.call(target, config));
      return value;
    },
  });
}

/** Diverts a client and its copies with the options that `replace` derives from the given ones. */
function replacingOptions(replace: (options: Options) => Options): Divert {
  function withCopies(client: Client, options: Options): Client {
    const original: Client["duplicate"] = client.constructor.prototype.duplicate;
    if (original === undefined) return client;
    function value(this: Client, overrides?: Options): Client {
      const merged = { ...options, ...overrides };
      return withCopies(original.call(this, { ...overrides, ...replace(merged) }), merged);
    }
    const method = { value, configurable: true, writable: true };
    Object.defineProperty(client._self ?? client, "duplicate", method);
    return client;
  }
  return (create) =>
    (options = {}) =>
      withCopies(create({ ...options, ...replace(options) }), options);
}

function addressOf({ url, socket = {} }: Options = {}): Address {
  if (url === undefined) return socket;
  const { hostname, port } = new URL(url);
  return { host: hostname, port };
}
