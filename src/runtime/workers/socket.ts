/** Adapts the WebSockets of Workers to byte streams. */
import type { ByteStream } from "../../transport/stream.ts";
import { streamOver } from "../web/web-socket.ts";
import type { WorkerSocket } from "./platform.ts";

/** Accepts an inbound or outbound WebSocket, and wraps it in a stream. */
export function opened(socket: WorkerSocket, remoteAddress: string): ByteStream {
  const stream = streamOver(socket, { remoteAddress, isEncrypted: false });
  // Workers require the application to complete the closing handshake.
  socket.addEventListener("close", () => socket.close());
  socket.accept();
  return stream;
}
