// Compiles Workers against the types that `wrangler types` generates, and without them.
import { readFileSync } from "node:fs";
import { expect, it, type TestContext } from "vitest";
import { breadth } from "../breadth.ts";
import { type Compiler, typeErrors } from "./package/compilers.ts";
import { projectWith, WORKER_SETTINGS, wrangler } from "./package/wrangler.ts";

const EXAMPLE = new URL("../../examples/worker-regions/worker.ts", import.meta.url);

const WORKER = `
import type { DurableObject } from "cloudflare:workers";
import { type DurableNodeClass, memberObject, nodeObject, objectClient, regionalObject, shardedClient } from "ringlet/workers";
import { Store } from "./regions";

export { Store };
export const regional: ExportedHandler<Env> = { fetch: Store.fetch };

export class Cache extends nodeObject((env: Env) => ({ password: env.TOKEN })) {
  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    this.ctx.blockConcurrencyWhile(() => this.set("token", this.env.TOKEN));
    // @ts-expect-error
    this.ctx.nonsense();
    // @ts-expect-error
    this.env.NONSENSE;
  }
  size() {
    return this.ctx.storage.sql.databaseSize;
  }
  #parts(): [DurableObjectState, Env, string] {
    const { env } = this;
    return [this.ctx, { ...env }, env.TOKEN];
  }
}

export class Logged extends nodeObject(() => ({})) {
  static callsSuper = ["alarm", "webSocketMessage", "webSocketClose"];
  async alarm() {
    await super.alarm();
  }
  webSocketMessage(socket: WebSocket, message: string | ArrayBuffer) {
    return super.webSocketMessage(socket, message);
  }
  webSocketClose(socket: WebSocket, code: number, reason: string, wasClean: boolean) {
    return super.webSocketClose(socket, code, reason, wasClean);
  }
}

const withAnyEnv = (namespace: DurableObjectNamespace<Logged>) => namespace.getByName("main").del("a");
const partsOf = (cache: Cache): [DurableObjectState, Env] => [cache.ctx, cache.env];
const stored = (member: Member) => member.ctx.storage.get<number>("size");
export class Plain extends nodeObject((env: Env) => ({})) {}
export class PlainMember extends memberObject((env: Env) => ({ cluster: { advertise: "host:443", secret: env.TOKEN } })) {}
export class Deeper extends Cache { value = this.ctx.storage.get<number>("size"); }
class Declared extends nodeObject((env: Env) => ({})) { declare ctx: DurableObjectState; }
const storedInDeclared = (one: Declared) => one.ctx.storage.get<number>("size");

// Sentry's wrapper has this constraint.
declare function instrument<C extends new (state: DurableObjectState, env: any) => DurableObject<any>>(Class: C): C;
export class Instrumented extends instrument(nodeObject((env: Env) => ({}))) {}
instrument(regionalObject((env: Env) => ({ namespace: env.STORE, regions: ["enam"], primary: "enam" }))).fetch;

const untyped = (namespace: DurableObjectNamespace) => objectClient(namespace.getByName("main"));

async function inOtherWorker(namespace: DurableObjectNamespace<InstanceType<DurableNodeClass<unknown>>>) {
  const stub = namespace.getByName("main");
  const reply = await stub.execute(["INCR", "visits"]);
  if (typeof reply === "number") reply.toFixed();
  const visits: number = await objectClient(stub).execute(["INCR", "visits"]);
}

export const Member = memberObject((env: Env) => ({ cluster: { advertise: "host:443", secret: env.TOKEN } }));
export type Member = InstanceType<typeof Member>;

export default {
  async fetch(request, env) {
    const stub = env.CACHE.getByName("main");
    const size: number = await stub.size();
    await stub.set("size", size, { expiresInMs: 1000 });
    const bytes: Uint8Array | undefined = await stub.get("size");
    const reply = await stub.execute(["INCR", "visits"]);
    if (typeof reply === "number") reply.toFixed();
    if (reply instanceof Uint8Array) reply.subarray(1);
    const [first] = await stub.transaction([["HGETALL", "user"]]);
    (first as Extract<typeof first, { size: number }>).has("name");
    const removed: number = await env.MEMBER.getByName("main").del("size");
    // @ts-expect-error
    stub.nonsense();
    // @ts-expect-error
    env.MEMBER.getByName("main").nonsense();
    const text: string | undefined = await objectClient(stub).get("size", { as: "text" });
    const visits: number = await shardedClient(env.CACHE, { shards: 2 }).execute(["INCR", "a"]);
    return stub.fetch(request);
  },
} satisfies ExportedHandler<Env>;
`;

/** Uses the types of inherited fields outside a subclass, which TypeScript 7.1 cannot resolve. */
const OUTSIDE = `
import type { Cache, Deeper, Plain } from "./worker";

const storedInSubclass = (cache: Cache) => cache.ctx.storage.get<number>("size");
const lengths = (cache: Cache) => cache.env.TOKEN.split(",").map((part) => part.length);
const inOthers = (one: Plain, other: Deeper) => [one.ctx.storage.get<number>("a"), other.ctx.storage.get<number>("a")];
`;

/** A Worker that declares the platform's members itself, as earlier releases required. */
const EARLIER_WORKER = `
import { type NodeObject, type NodeObjectClass, nodeObject } from "ringlet/workers";

interface Bindings { TOKEN: string }
const Base = nodeObject((env: Bindings) => ({ password: env.TOKEN }));

export class WithFields extends Base {
  environment = 1;
  constructor(private ctx: any, private readonly env: Bindings & { OTHER: string }) {
    super(ctx, env);
  }
  async alarm() {}
}

export class WithDeclaration extends Base {
  declare protected env: Bindings;
  declare execute: NodeObject["execute"];
  declare transaction: NodeObject["transaction"];
}

declare const Fake: new () => Pick<NodeObject, "get" | "set" | "del" | "execute" | "transaction" | "fetch">;
export const classes: NodeObjectClass<Bindings>[] = [Base, Fake];
// @ts-expect-error
export const wrong: NodeObjectClass<Bindings> = class {};

export class WithNarrowFields extends Base {
  constructor(private ctx: { id: unknown }, public env: Partial<Bindings>) {
    super(ctx as never, env as never);
  }
}

export class WithUnrelatedFields extends Base {
  env: unknown;
  ctx?: string;
  alarm = 0;
}

export const early = (one: WithInferredFields, other: WithAssignedFields) => [one.get(one.ctx), other.get(other.env.TOKEN)];
export class WithAssignedFields extends Base {
  env;
  private ctx;
  constructor(ctx: any, env: Bindings) {
    super(ctx, env);
    this.env = env;
    this.ctx = { first: this.get("a"), token: this.env.TOKEN };
  }
}
export class FromNarrow extends WithNarrowFields {}
export class WithInferredFields extends Base {
  env = { name: this.name() };
  get ctx() { return this.env.name; }
  name() { return "a"; }
}

export const double: NodeObject = new Fake();
export const literal: NodeObject = { ...new Fake(), fetch: async () => new Fake().fetch(null as never) };
export class Double extends Fake implements NodeObject {}
declare const traced: (base: NodeObjectClass<Bindings>) => NodeObjectClass<Bindings>;
export const Traced: typeof Base = traced(Base);
export class FromTraced extends traced(Base) {}
export const create = (Class: NodeObjectClass<Bindings>, state: any): NodeObject => new Class(state, state);
export const mixin = <T extends new (...args: any[]) => NodeObject>(Class: T) => class extends Class {};
export class Mixed extends mixin(Base) {}
`;

it("the classes and their stubs have the types that wrangler generates", async (context) => {
  const classes = ["Cache", "Member", "Store"];
  const bindings = classes.map((name) => ({ name: name.toUpperCase(), class_name: name }));
  const folder = projectWith({
    "worker.ts": WORKER,
    "regions.ts": readFileSync(EXAMPLE, "utf8"),
    "earlier.ts": EARLIER_WORKER,
    "outside.ts": OUTSIDE,
    ".dev.vars": "TOKEN=secret",
    "wrangler.json": JSON.stringify({
      ...WORKER_SETTINGS,
      main: "worker.ts",
      durable_objects: { bindings },
      migrations: [{ tag: "v1", new_sqlite_classes: classes }],
    }),
  });
  await wrangler(context, folder, ["types"]);
  const files = ["worker-configuration.d.ts", "worker.ts", "earlier.ts"];
  expect(errorsOf(context, "newest", folder, files)).toBe("");
  for (const compiler of breadth<Compiler[]>(["7.0"], ["7.0", "oldest"])) {
    expect(errorsOf(context, compiler, folder, [...files, "outside.ts"])).toBe("");
  }
});

it.for<Compiler>(["7.0", "newest"])(
  "subclasses compile without Cloudflare's types, with the %s compiler",
  (compiler, context) => {
    const source = `${EARLIER_WORKER} export const fake: InstanceType<typeof Base> = double;`;
    expect(errorsOf(context, compiler, projectWith({ "earlier.ts": source }), ["earlier.ts"])).toBe(
      "",
    );
  },
);

function errorsOf(context: TestContext, compiler: Compiler, cwd: string, files: string[]): string {
  const target = ["--module", "preserve", "--target", "es2024", "--lib", "es2024"];
  return typeErrors(context, compiler, cwd, ["--noImplicitOverride", ...target, ...files]);
}
