/** Finds the WebSocket for clients: a server has it at its URL, and a Worker at CLIENT_PATH. */
import { hasCode, RingletError } from "../../base/errors.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { CLIENT_PATH } from "../workers/client-path.ts";
import { dialWebSocket, type WebSocketClass } from "./web-socket.ts";

type Dial = (url: string, implementation?: WebSocketClass) => Promise<ByteStream>;

/**
 * Returns a function like dialWebSocket() for one client. Until a URL has worked once, a refused
 * WebSocket is also tried at CLIENT_PATH under that URL.
 */
export function nodeDialer(): Dial {
  const found = new Map<string, string>();
  return async (url, implementation) => {
    const dial = async (address: string) => {
      const stream = await dialWebSocket(address, implementation);
      found.set(url, address);
      return stream;
    };
    try {
      return await dial(found.get(url) ?? url);
    } catch (error) {
      if (found.has(url) || !hasCode(error, "DIAL_FAILED")) throw error;
      const inWorker = new URL(url);
      if (inWorker.pathname.endsWith(CLIENT_PATH)) throw error;
      inWorker.pathname = inWorker.pathname.replace(/(?:\/client)?\/*$/, CLIENT_PATH);
      return dial(inWorker.href).catch((cause: unknown) => {
        const message = `${error.message}, and ${CLIENT_PATH} failed too. Check that the node is running, and that it allows the origin of a web page`;
        throw new RingletError("DIAL_FAILED", message, { cause });
      });
    }
  };
}
