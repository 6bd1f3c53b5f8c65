/** Implements storeClient(), which reaches a store in another Worker through its HTTP API. */

import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../../client/call-options.ts";
import { httpCommands } from "../../../client/http/http-commands.ts";
import { FORMAT_HEADER } from "../../../client/http/protocol.ts";
import type { AnyFormat } from "../../../client/reply-format.ts";
import { ClientToken } from "../../../regions/client-token.ts";
import { afterApplicationTime } from "../../node/fake-timers.ts";
import { credentialsOf, NO_ORIGIN } from "../../web/node-url.ts";
import type { NodeObject } from "../object-api.ts";
import { readStoreOptions, type StoreClientOptions, type StoreTarget } from "./options.ts";
import { routeTo } from "./routes.ts";

/**
 * The command methods for a store in another Worker. They do not support the options `watch`,
 * `database` and `consistency`. fetch() passes a request on without adding the password.
 */
export interface StoreClient<F extends AnyFormat = "bytes"> extends NodeObject<F> {
  /**
   * Identifies the writes of this client in a store with regions. Assign it to a later client, for
   * example through a cookie, and that client reads these writes too. An invalid token is ignored.
   */
  syncToken: string;
}

/** Returns a client for a store, whose calls return the format `as` by default. */
export function storeClient<F extends AnyFormat = "bytes">(
  target: StoreTarget,
  options: StoreClientOptions & As<F>,
): StoreClient<DefaultFormat<F>>;
/**
 * Returns a client for an object, shards or regions. It holds no connection, so it can be created
 * for each request. Calls that are made together share a request, and run in their order. Throws
 * RingletError BAD_SETTING or BAD_URL.
 *
 * ```js
 * const store = storeClient(env.STORE, { password: env.TOKEN });
 * await store.set("session:1", "Ada", { expiresInMs: 60_000 });
 * ```
 */
export function storeClient<F extends AnyFormat = "bytes">(
  target: StoreTarget,
  options?: StoreClientOptions & AsOrBytes<F>,
): StoreClient<DefaultFormat<F>>;
/** The signature for types that see only the last overload, such as Parameters. */
export function storeClient<_F extends AnyFormat = "bytes">(
  target: StoreTarget,
  options?: StoreClientOptions & AsBytes,
): StoreClient;
export function storeClient(target: StoreTarget, options: StoreClientOptions = {}): StoreClient {
  const read = readStoreOptions(options);
  const route = routeTo(target, read);
  const login = credentialsOf(read.password ?? route.password);
  const token = new ClientToken();
  token.isSent = read.readYourWrites ?? true;
  const fetch = (request: Request) =>
    token.fetch(request.headers, (current) => route.fetch(request, current));
  const url = `${NO_ORIGIN}/pipeline${login.query}`;
  const headers = { ...login.headers, [FORMAT_HEADER]: "resp3" };
  const post = (body: string, signal: AbortSignal) =>
    fetch(new Request(url, { method: "POST", headers, body, signal }));
  return {
    ...httpCommands(post, { after: afterApplicationTime }, read.as),
    fetch,
    get syncToken() {
      return token.text;
    },
    set syncToken(text) {
      token.text = text;
    },
  };
}
