/** The WebSocket transport between members, for networks that allow only HTTP. */

import type { Listener } from "../../../transport/stream.ts";
import type { PeerAddress, Transport } from "../../../transport/transport.ts";
import { MESSAGE_BYTES } from "../../../transport/web-socket-stream.ts";
import { HEAD_TIMEOUT_MS, MAX_HEAD_BYTES } from "./http.ts";
import { http } from "./http-module.ts";
import { NameLookups } from "./name-lookups.ts";
import { listenOn } from "./tcp.ts";
import { dialError } from "./tcp-transport.ts";
import { openWebSocket, webSocketUpgrades } from "./web-sockets.ts";

export function webSocketTransport(): Transport {
  const lookups = new NameLookups();
  return {
    dial: async (address, timeoutMs) => {
      try {
        return await lookups.connect(address.host, timeoutMs, (lookup) =>
          openWebSocket(address, timeoutMs, lookup),
        );
      } catch (error) {
        throw dialError(`${address.host}:${address.port}`, error as NodeJS.ErrnoException);
      }
    },
    listen,
  };
}

function listen(address: PeerAddress, accept: Accept): Promise<Listener> {
  const server = http.createServer(
    { maxHeaderSize: MAX_HEAD_BYTES, headersTimeout: HEAD_TIMEOUT_MS },
    (_, answer) => answer.writeHead(426, { upgrade: "websocket", connection: "close" }).end(),
  );
  const upgrade = webSocketUpgrades({
    maxMessageBytes: MESSAGE_BYTES,
    // Browsers send an Origin header, and members do not.
    refuse: (origin) => (origin === null ? undefined : "only members connect here, not web pages"),
    distrust: () => undefined,
    accept,
  });
  return listenOn(server.on("upgrade", upgrade), address);
}

type Accept = Parameters<Transport["listen"]>[1];
