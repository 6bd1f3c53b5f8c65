/** Implements createClient(), a WebSocket client that works on any runtime with WebSockets. */

import { readOptions } from "../../base/options/options.ts";
import { callable, choice, passwordOf, text } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../client/call-options.ts";
import { NodeClient } from "../../client/node-client.ts";
import { type AnyFormat, REPLY_FORMATS } from "../../client/reply-format.ts";
import { StreamClient } from "../../client/stream-client.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import { nodeDialer } from "./dial-node.ts";
import { webRuntime } from "./web-runtime.ts";
import type { WebSocketClass } from "./web-socket.ts";

/** The options of createClient(). */
export interface CreateClientOptions {
  /** The node's `--web-listen` address or a Worker's URL: `ws://host:port`, or `wss://` for TLS. */
  readonly url: string;
  /**
   * The node's password (`--requirepass`) or a ticket (JWT). A function is called for each new
   * connection. Default: none.
   */
  readonly password?: string | (() => string) | undefined;
  /**
   * The WebSocket class. Defaults to the runtime's global class. Before Node.js 22, pass the class
   * from the `ws` package.
   */
  readonly WebSocket?: WebSocketClass | undefined;
}

/** Validators for the options that clients and edge nodes have in common. */
export const WEB_READERS = {
  WebSocket: callable<WebSocketClass>(),
} as const;

const READERS = {
  url: (value: unknown, at: string) => text(value instanceof URL ? value.href : value, at),
  password: passwordOf,
  as: choice(REPLY_FORMATS),
  ...WEB_READERS,
} as const;

const NAMING = { alsoCalled: { requirepass: "password", connect: "url" } } as const;

/**
 * Creates a client that sends Redis commands over a WebSocket.
 *
 * The client connects on the first command. If the connection is lost, pending commands reject with
 * CLOSED and may have run, and the next command reconnects. Throws RingletError BAD_SETTING for
 * invalid options. See NodeClient for the methods and their errors.
 *
 * @example
 * const client = createClient({ url: "ws://127.0.0.1:8104" });
 * await client.set("greeting", "hello");
 * await client.execute(["INCR", "visits"], { timeoutMs: 1000 });
 */
export type CreateClient = {
  <F extends AnyFormat = "bytes">(
    options: CreateClientOptions & As<F>,
  ): NodeClient<DefaultFormat<F>>;
  <F extends AnyFormat = "bytes">(
    options: CreateClientOptions & AsOrBytes<F>,
  ): NodeClient<DefaultFormat<F>>;
  <_F extends AnyFormat = "bytes">(options: CreateClientOptions & AsBytes): NodeClient;
};

/** Builds createClient() from a runtime's codec loader. */
export function clientMaker(loadCodec: () => ClientCodec): CreateClient {
  return (options: CreateClientOptions): NodeClient => {
    const { url, password = () => "", WebSocket, as } = readOptions(READERS, options, NAMING);
    if (url === undefined) {
      throw new SettingError(
        "url",
        "the node's --web-listen address is required, as in ws://host:port",
      );
    }
    const codec = loadCodec();
    const dial = nodeDialer();
    return new NodeClient({
      runtime: webRuntime,
      name: "web",
      connect: (introduce) => {
        const client = new StreamClient(codec, dial(url, WebSocket));
        introduce(client);
        return client;
      },
      password,
      as,
    });
  };
}
