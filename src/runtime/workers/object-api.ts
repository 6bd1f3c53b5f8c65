/** The public types of the Durable Object classes. */
import type { CommandMethods } from "../../client/command-client.ts";
import type { Reply } from "../../client/plain-reply.ts";
import type { ObjectState } from "./platform.ts";

/**
 * A node in a Durable Object. A Worker calls these methods through the object's binding. See
 * NodeClient for their options and errors.
 */
export interface NodeObject extends PlatformObject {}

/** With Cloudflare's types, DurableObjectNamespace accepts a NodeObject. */
type PlatformObject = typeof globalThis extends { CloudflareWorkersModule: unknown }
  ? ObjectMethods & StubOverloads & Branded
  : ObjectMethods;

interface ObjectMethods extends CommandMethods {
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
export interface NodeObjectClass<Env> {
  // The compiler ignores type parameters when it compares overloads. A class is therefore checked
  // only against the first signature, which cannot be called, and needs no brand.
  new <_Unused>(state: never, env: never): ObjectMethods;
  new <Self extends NodeObject = NodeObject>(state: ObjectState, env: Env): Self;
}

/** A NodeObjectClass that Cloudflare's types recognize, so that its stubs have its methods. */
export interface DurableNodeClass<Env> {
  new (state: ObjectState, env: Env): ObjectMethods & StubOverloads & DurableBase<Env>;
  // InstanceType uses the last signature, which accepts any NodeObject. `extends` skips this
  // signature because of its type parameter.
  new <_Unused>(state: ObjectState, env: Env): NodeObject & { ctx?: AnyEnv; env?: AnyEnv };
}

/**
 * Cloudflare's types give a stub only the last overload of each method, and exceed the compiler's
 * limits on the recursive type Reply. These overloads describe only the first levels of a reply.
 */
interface StubOverloads {
  execute(...args: Parameters<CommandMethods["execute"]>): Promise<StubReply>;
  transaction(...args: Parameters<CommandMethods["transaction"]>): Promise<StubReply[]>;
}

type StubReply = ReplyOf<ReplyOf<Scalar | object>>;
type ReplyOf<Element> = Scalar | readonly Element[] | ReadonlyMap<string, Element>;
type Scalar = Exclude<Reply, readonly Reply[] | ReadonlyMap<string, Reply>>;

/**
 * The members that an object inherits from DurableObject. "cloudflare:workers" is not imported,
 * because an application may not have Cloudflare's types.
 */
export interface DurableBase<Env> extends Branded {
  [ctx: Redeclarable<"ctx">]: InMethods<this, PlatformState>;
  [env: Redeclarable<"env">]: InMethods<this, Env>;
  /** The handlers that a subclass calls through `super`. */
  [
    handler:
      | Redeclarable<"alarm">
      | Redeclarable<"webSocketMessage">
      | Redeclarable<"webSocketClose">
      | Redeclarable<"webSocketError">
  ]: InMethods<this, (...event: unknown[]) => Promise<void>>;
}

interface Branded {
  /** Marks a Durable Object for Cloudflare's types. It does not exist at run time. */
  readonly __DURABLE_OBJECT_BRAND: never;
}

/**
 * Has the type T in the methods of a subclass, where `this` is generic and the compiler ignores the
 * `any` branch. Elsewhere it accepts any object, so that a subclass can declare its own field with
 * another type. A plain `any` would exceed the compiler's limits in the type of a stub.
 */
type InMethods<This, T> = ({ inside: T } & Record<string, Record<string, AnyEnv>>)[[This] extends [
  unknown,
]
  ? AnyEnv
  : "inside"];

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
