/** The public types of the Durable Object classes. */
import type { CommandMethods } from "../../client/command-client.ts";
import type { Reply } from "../../client/plain-reply.ts";
import type { ObjectState } from "./platform.ts";

/**
 * A node in a Durable Object. A Worker calls these methods through the object's binding. See
 * NodeClient for their options and errors.
 */
export interface NodeObject extends CommandMethods {
  /**
   * Handles a request. A WebSocket at CLIENT_PATH is a client connection from `ringlet/web`, and a
   * WebSocket at "/" is a link from another member. Other requests are commands over HTTP.
   */
  fetch(request: Request): Promise<Response>;
}

/** The type of a Worker's `env` if the application does not name one. */
// biome-ignore lint/suspicious/noExplicitAny: The bindings are known only to the application.
export type AnyEnv = any;

/** A Durable Object class for a Worker to export. Each instance is a node. */
export type NodeObjectClass<Env> = new (state: ObjectState, env: Env) => NodeObject;

/** A NodeObjectClass that Cloudflare's types recognize, so that its stubs have its methods. */
export type DurableNodeClass<Env> = new (
  state: ObjectState,
  env: Env,
) => NodeObject & StubOverloads & DurableBase<Env>;

/**
 * Cloudflare's types give a stub only the last overload of each method, and exceed the compiler's
 * limits on the recursive type Reply. These overloads describe only the first levels of a reply.
 */
interface StubOverloads {
  execute(...args: Parameters<NodeObject["execute"]>): Promise<StubReply>;
  transaction(...args: Parameters<NodeObject["transaction"]>): Promise<StubReply[]>;
}

type StubReply = ReplyOf<ReplyOf<Scalar | object>>;
type ReplyOf<Element> = Scalar | readonly Element[] | ReadonlyMap<string, Element>;
type Scalar = Exclude<Reply, readonly Reply[] | ReadonlyMap<string, Reply>>;

/**
 * The members that an object inherits from DurableObject. "cloudflare:workers" is not imported,
 * because an application may not have Cloudflare's types.
 */
export interface DurableBase<Env> {
  /** Marks a Durable Object for Cloudflare's types. It does not exist at run time. */
  readonly __DURABLE_OBJECT_BRAND: never;
  [ctx: Redeclarable<"ctx">]: PlatformState;
  [env: Redeclarable<"env">]: Env;
}

/**
 * A pattern that matches a name, for an index signature. In contrast to a property, the signature
 * lets a subclass declare its own field of that name, even a private one, without `override`.
 */
type Redeclarable<Name extends string> = `${Name}${string}` & `${string}${Name}`;

/** Cloudflare's DurableObjectState if the application has Cloudflare's types, and otherwise `any`. */
type PlatformState = typeof globalThis extends {
  CloudflareWorkersModule: {
    DurableObject: abstract new (ctx: infer State, env: never) => unknown;
  };
}
  ? State
  : AnyEnv;
