/** Implements createClient(), a WebSocket client that works on any runtime with WebSockets. */

import { readOptions } from "../../base/options/options.ts";
import { callable } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../client/call-options.ts";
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
  url: urls,
  ...REMOTE_READERS,
  ...WEB_READERS,
} as const;

const NAMING = { alsoCalled: { requirepass: "password", connect: "url" } } as const;

/**
 * Creates a client that sends Redis commands over a WebSocket.
 *
 * The client connects on the first command. Throws RingletError BAD_SETTING for invalid options.
 * See RemoteClient for failover and retries, and NodeClient for the methods and their errors.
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

/** Builds createClient() from a runtime's codec loader. */
export function clientMaker(loadCodec: () => ClientCodec): CreateClient {
  return (options: CreateClientOptions): RemoteClient => {
    const { url, password = () => "", WebSocket, ...rest } = readOptions(READERS, options, NAMING);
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
    return new RemoteClient(parts);
  };
}
