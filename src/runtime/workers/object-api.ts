/** The public types of the Durable Object classes. */

import type { InheritedField } from "#inherited";
import type { CommandMethods } from "../../client/command-client.ts";
import type { Reply } from "../../client/plain-reply.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import type { TransactionCommands } from "../../client/transaction.ts";
import type { InMethods } from "./inherited.ts";
import type { ObjectState } from "./platform.ts";

/**
 * A node in a Durable Object. A Worker calls these methods through the object's binding. See
 * NodeClient for their options and errors. `F` is the option `as` that a client was created with.
 */
export interface NodeObject<F extends AnyFormat = "bytes"> extends CommandMethods<F> {
  /**
   * Handles a request. A WebSocket at "/client" is a client connection from `ringlet/web`, and a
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
export interface DurableNodeClass<Env>
  extends ObjectClass<Env, NodeObject & StubOverloads, NodeObject> {}

/**
 * Constructs Durable Objects that have `Methods`. The compiler ignores type parameters when it
 * compares overloads, so wrappers that demand a subclass of DurableObject accept this class, and a
 * wrapped class has this type again.
 */
export interface ObjectClass<Env, Methods, Double = Methods> {
  // `extends` uses only this signature, whose type parameter has a default.
  new <Self extends Base<Env, Methods> = Base<Env, Methods>>(state: ObjectState, env: Env): Self;
  // InstanceType uses the last signature.
  new <Self extends Instance<Env, Methods, Double>>(state: ObjectState, env: Env): Self;
}

type Base<Env, Methods> = Methods & DurableBase<Env> & OmittedFromStubs;

/** Only Cloudflare's types need the brand. Without them, a test double is also an instance. */
type Instance<Env, Methods, Double> = typeof globalThis extends { CloudflareWorkersModule: unknown }
  ? Methods & DurableFields<Env> & OmittedFromStubs
  : Double & { ctx?: AnyEnv; env?: AnyEnv };

/**
 * Cloudflare's types give a stub only the last overload of each method, and exceed the compiler's
 * limits on the recursive type Reply. These overloads describe only the first levels of a reply.
 */
interface StubOverloads {
  execute(...args: Parameters<CommandMethods["execute"]>): Promise<StubReply>;
  transaction(
    commands: TransactionCommands,
    options?: Parameters<CommandMethods["transaction"]>[1],
  ): Promise<StubReply[]>;
}

type StubReply = ReplyOf<ReplyOf<Scalar | object>>;
type ReplyOf<Element> = Scalar | readonly Element[] | ReadonlyMap<string, Element>;
type Scalar = Exclude<Reply, readonly Reply[] | ReadonlyMap<string, Reply>>;

/**
 * The members that an object inherits from DurableObject. "cloudflare:workers" is not imported,
 * because an application may not have Cloudflare's types.
 */
interface DurableBase<Env> extends Branded, InheritedFields<Env, "ctx", "env"> {
  /** The handlers that a subclass calls through `super`. */
  [handler: Redeclarable<HandlerName>]: InMethods<this, (...event: unknown[]) => Promise<void>>;
}

/** The names are type parameters, so that the compiler does not inspect `this` in this declaration. */
interface InheritedFields<Env, CtxName extends string, EnvName extends string> {
  [ctx: Redeclarable<"ctx">]: InheritedField<this, CtxName, PlatformState>;
  [env: Redeclarable<"env">]: InheritedField<this, EnvName, Env>;
}

/** The inherited members of a class that has not been extended. */
interface DurableFields<Env> extends Branded {
  [ctx: Redeclarable<"ctx">]: PlatformState;
  [env: Redeclarable<"env">]: Env;
}

interface Branded {
  /** Marks a Durable Object for Cloudflare's types. It does not exist at run time. */
  readonly __DURABLE_OBJECT_BRAND: never;
}

/** Omits the inherited members from stubs, where `any` would exceed the compiler's limits. */
interface OmittedFromStubs {
  [inStub: PatternOnly<"ctx" | "env" | HandlerName>]: never;
}

type HandlerName = "alarm" | "webSocketMessage" | "webSocketClose" | "webSocketError";

/**
 * A pattern that matches a name, for an index signature. In contrast to a property, the signature
 * lets a subclass declare its own field of that name, even a private one, without `override`.
 */
type Redeclarable<Name extends string> = Name extends unknown
  ? `${Name}${string}` & `${string}${Name}`
  : never;

/** Matches the pattern Redeclarable<Name>, which the type of a stub looks up, but not the name. */
type PatternOnly<Name extends string> = Name extends unknown
  ? `${Name}${string}${string}` & `${string}${Name}`
  : never;

/** Cloudflare's DurableObjectState if the application has Cloudflare's types, and otherwise `any`. */
type PlatformState = typeof globalThis extends {
  CloudflareWorkersModule: {
    DurableObject: abstract new (ctx: infer State, env: never) => unknown;
  };
}
  ? State
  : AnyEnv;
