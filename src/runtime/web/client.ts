/** A client of a node over a WebSocket, on any runtime that has one. */

import { readOptions } from "../../base/options/options.ts";
import { callable, passwordOf, text } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import { NodeClient } from "../../client/node-client.ts";
import { StreamClient } from "../../client/stream-client.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import { webRuntime } from "./web-runtime.ts";
import { dialWebSocket, type WebSocketClass } from "./web-socket.ts";

export interface CreateClientOptions {
  /** Where the node's --web-listen is: ws://host:port, or wss:// over TLS. */
  readonly url: string;
  /** The password of the node (--requirepass), or a ticket; a function is asked with each connection. None by default. */
  readonly password?: string | (() => string) | undefined;
  /** The class of WebSockets; by default the runtime's own. Node.js has one from 22 on, and takes that of the package ws before. */
  readonly WebSocket?: WebSocketClass | undefined;
}

/** What every client and edge node takes. */
export const WEB_READERS = {
  WebSocket: callable<WebSocketClass>(),
} as const;

const READERS = {
  url: (value: unknown, at: string) => text(value instanceof URL ? value.href : value, at),
  password: passwordOf,
  ...WEB_READERS,
} as const;

const NAMING = { alsoCalled: { requirepass: "password", connect: "url" } } as const;

/**
 * Makes a client that sends commands of Redis over a WebSocket. It connects with the first command, and again with the next one after
 * the connection was lost; commands that waited then are rejected with CLOSED, and may have been run. Errors and options are
 * described at NodeClient. Throws RingletError BAD_SETTING for options that there are not.
 *
 * @example
 * const client = createClient({ url: "ws://127.0.0.1:8104" });
 * await client.set("greeting", "hello");
 * await client.execute(["INCR", "visits"], { timeoutMs: 1000 });
 */
export type CreateClient = (options: CreateClientOptions) => NodeClient;

/** createClient() of a runtime, with its way of loading the codec. */
export function clientMaker(loadCodec: () => ClientCodec): CreateClient {
  return (options) => {
    const { url, password = () => "", WebSocket } = readOptions(READERS, options, NAMING);
    if (url === undefined) {
      throw new SettingError(
        "url",
        "give the address of the node's --web-listen, as in ws://host:port",
      );
    }
    const codec = loadCodec();
    return new NodeClient({
      runtime: webRuntime,
      name: "web",
      connect: (introduce) => {
        const client = new StreamClient(codec, dialWebSocket(url, WebSocket));
        introduce(client);
        return client;
      },
      password,
    });
  };
}
