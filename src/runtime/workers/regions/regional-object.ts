/** Implements regionalObject(), which replicates a store over one Durable Object in each region. */
import { DurableObject } from "cloudflare:workers";
import { RingletError } from "../../../base/errors.ts";
import type { As, DefaultFormat } from "../../../client/call-options.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import type { Position } from "../../../regions/places.ts";
import type { RequestKind } from "../../../regions/request-kind.ts";
import type { SyncToken } from "../../../regions/sync-token.ts";
import { Handlers } from "../handlers.ts";
import { untilErased } from "../node-storage.ts";
import type { AnyEnv, ObjectClass } from "../object-api.ts";
import type { ObjectCall } from "../object-calls.ts";
import type { ObjectState } from "../platform.ts";
import type { RoutedCalls } from "./client-protocol.ts";
import { type RegionalObjectOptions, readRegionalOptions } from "./options.ts";
import type { Region } from "./region.ts";
import { RegionHost } from "./region-host.ts";
import { type RegionalClient, regionalClient } from "./regional-client.ts";
import { readLedger } from "./sql-ledger.ts";

/** A Durable Object class for a Worker to export, with the functions that reach its regions. */
export interface RegionalObjectClass<Env>
  extends ObjectClass<Env, { fetch(request: Request): Promise<Response> }> {
  /**
   * Serves the HTTP API, and WebSocket clients at "/client". Requests under "/primary" always run
   * in the primary region. Invalid options get a response with status 500.
   */
  readonly fetch: (request: Request, env: Env) => Promise<Response>;
  /**
   * Returns a client that reads in the region nearest to the sender of `request`, and writes as the
   * option `writes` says. Throws RingletError BAD_SETTING.
   */
  readonly nearest: {
    <F extends AnyFormat = "bytes">(
      request: Request,
      env: Env,
      options: As<F>,
    ): RegionalClient<DefaultFormat<F>>;
    <_F extends AnyFormat = "bytes">(request: Request, env: Env): RegionalClient;
  };
  /** Returns a client that uses only the primary region. Throws RingletError BAD_SETTING. */
  readonly primary: {
    <F extends AnyFormat = "bytes">(env: Env, options: As<F>): RegionalClient<DefaultFormat<F>>;
    <_F extends AnyFormat = "bytes">(env: Env): RegionalClient;
  };
}

/** A private field would fail if instrumentation calls the methods on a Proxy of the instance. */
const HOST = Symbol("host");

/**
 * Creates a Durable Object class whose objects replicate one store over several regions. The
 * requirements are the same as for nodeObject().
 *
 * ```js
 * export const Store = regionalObject((env) => ({
 *   namespace: env.STORE, regions: ["enam", "weur", "apac"], primary: "enam", password: env.TOKEN,
 * }));
 * export default { fetch: Store.fetch };
 * ```
 *
 * @param configure Returns the options for the Worker's environment. It is called for each request.
 * @experimental It has run in workerd, but not on Cloudflare.
 */
export function regionalObject<Env = AnyEnv>(
  configure: (env: Env) => RegionalObjectOptions,
): RegionalObjectClass<Env> {
  const configOf = (env: Env) => readRegionalOptions(configure(env));
  const nearest = (request: Request, env: Env, options?: object) =>
    regionalClient(configOf(env), (request as { cf?: Position }).cf, options);

  const warned = new WeakSet<object>();
  return class RegionalObject extends DurableObject<Env> implements RoutedCalls {
    static readonly nearest = nearest;
    static readonly primary = (env: Env, options?: object) =>
      regionalClient(configOf(env), "primary", options);
    static readonly fetch = async (request: Request, env: Env) => {
      try {
        return await nearest(request, env).fetch(request);
      } catch (error) {
        if (!(error instanceof RingletError)) throw error;
        return Response.json({ error: `${error.code} ${error.message}` }, { status: 500 });
      }
    };

    readonly [HOST]: () => RegionHost;

    constructor(state: ObjectState, env: Env) {
      super(state, env);
      const sharing = { storage: state.storage, sharer: () => this[HOST]() };
      const handlers = new Handlers(this, RegionalObject.prototype, warned, sharing);
      this[HOST] = untilErased(() => new RegionHost(this.ctx, handlers, () => configOf(this.env)));
      // The fields of a subclass are defined after this constructor, where nothing can wrap them.
      queueMicrotask(() => {
        if (handlers.reachesNode("alarm") || !readLedger(state.storage)?.isPending) return;
        void this[HOST]().alarm();
      });
    }

    async fetch(request: Request): Promise<Response> {
      return this[HOST]().fetch(request);
    }

    alarm(): Promise<void> {
      return this[HOST]().alarm();
    }

    /** Receives the calls of other regions. */
    ringletRegion(message: Parameters<Region["call"]>[0]): Promise<unknown> {
      return this[HOST]().server.region.call(message);
    }

    ringletRouted(call: ObjectCall, kind: RequestKind, token: SyncToken) {
      return this[HOST]().server.call(call, kind, token);
    }
  } as unknown as RegionalObjectClass<Env>;
}
