/** Implements createClient(), a WebSocket client that works on any runtime with WebSockets. */

import { type OptionReader, readOptions, wrongOption } from "../../base/options/options.ts";
import { callable } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../client/call-options.ts";
import type { ReplicaOption } from "../../client/replica-api.ts";
import type { ReplicaFactory } from "../../client/replica-hook.ts";
import type { AnyFormat } from "../../client/reply-format.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import { REMOTE_READERS, type RemoteOptions, urls } from "../../edge/edge-options.ts";
import { RemoteClient, type RemoteClientParts } from "../../edge/remote-client.ts";
import { nodeDialer } from "./dial-node.ts";
import { onWake } from "./wake.ts";
import { webRuntime } from "./web-runtime.ts";
import type { WebSocketClass } from "./web-socket.ts";

/** The options of createClient(). */
export interface CreateClientOptions extends RemoteOptions {
  /**
   * A node's `--web-listen` address or a Worker's URL: `ws://host:port`, or `wss://` for TLS. With
   * the addresses of several members, the client fails over between them.
   */
  readonly url: string | readonly string[];
  /**
   * In a Durable Object: its `ctx`. The client then keeps a WebSocket, and closes it after a minute
   * without use, so that the object can hibernate. Without this option, a client in a Worker sends
   * its commands over HTTP.
   */
  readonly object?: { readonly id: unknown; readonly storage: unknown } | undefined;
  /**
   * The WebSocket class. Defaults to the runtime's global class. Before Node.js 22, pass the class
   * from the `ws` package.
   */
  readonly WebSocket?: WebSocketClass | undefined;
  /** The result of replica() from `ringlet/replica`. Reads of its prefixes then run locally. */
  readonly replica?: ReplicaOption | undefined;
}

/** Validators for the options that clients and edge nodes have in common. */
export const WEB_READERS = {
  WebSocket: callable<WebSocketClass>(),
} as const;

/** An outgoing socket keeps a Durable Object awake, so it is closed after this many idle ms. */
const OBJECT_IDLE_MS = 60_000;

const objectState: OptionReader<object> = (value, at) => {
  if (typeof value === "object" && value !== null && "storage" in value) return value;
  throw wrongOption(at, "the ctx of a Durable Object", value);
};

const READERS = {
  url: urls,
  ...REMOTE_READERS,
  ...WEB_READERS,
  object: objectState,
  replica: (value: unknown, at: string) => {
    if ((value as Partial<ReplicaFactory>).attach !== undefined) return value as ReplicaFactory;
    throw wrongOption(at, "the result of replica() from ringlet/replica", value);
  },
} as const;

const NAMING = { alsoCalled: { requirepass: "password", connect: "url" } } as const;

/**
 * Creates a client that sends Redis commands over a WebSocket.
 *
 * The client connects on the first command. Throws RingletError BAD_SETTING for invalid options.
 * See NodeClient for failover, retries, the methods and their errors.
 *
 * @example
 * const client = createClient({ url: "ws://127.0.0.1:8104" });
 * await client.set("greeting", "hello");
 * await client.execute(["INCR", "visits"], { timeoutMs: 1000 });
 */
export type CreateClient = {
  <F extends AnyFormat = "bytes">(
    options: CreateClientOptions & As<F>,
  ): RemoteClient<DefaultFormat<F>>;
  <F extends AnyFormat = "bytes">(
    options: CreateClientOptions & AsOrBytes<F>,
  ): RemoteClient<DefaultFormat<F>>;
  <_F extends AnyFormat = "bytes">(options: CreateClientOptions & AsBytes): RemoteClient;
};

/**
 * Builds createClient() from a runtime's codec loader. `withoutSocket` creates the client on a
 * runtime where only a Durable Object can keep a socket.
 */
export function clientMaker(
  loadCodec: () => ClientCodec,
  withoutSocket?: (parts: RemoteClientParts) => RemoteClient,
): CreateClient {
  return (options: CreateClientOptions): RemoteClient => {
    const {
      url,
      password = () => "",
      WebSocket,
      object,
      ...rest
    } = readOptions(READERS, options, NAMING);
    if (url === undefined || url.length === 0) {
      throw new SettingError(
        "url",
        "the node's --web-listen address is required, as in ws://host:port",
      );
    }
    const dial = nodeDialer();
    const parts: RemoteClientParts = {
      ...rest,
      runtime: webRuntime,
      codec: loadCodec(),
      addresses: url,
      dial: (address) => dial(address, WebSocket),
      onWake,
      password,
    };
    if (object !== undefined) return new RemoteClient({ ...parts, idleTimeoutMs: OBJECT_IDLE_MS });
    if (withoutSocket !== undefined && parts.replica !== undefined) {
      throw new SettingError(
        "replica",
        "a Worker cannot keep a connection between requests, so it cannot have a replica: create the client in a Durable Object, and pass its ctx as the option object",
      );
    }
    return withoutSocket?.(parts) ?? new RemoteClient(parts);
  };
}
