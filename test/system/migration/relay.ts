/** A relay in front of a node, which changes or delays the requests and replies of a test. */

import { once } from "node:events";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { onTestFinished } from "vitest";
import { type Endpoint, HOST } from "./servers.ts";

export interface Interference {
  /** Changes a chunk of requests, or of replies. */
  readonly requests?: (text: string) => string;
  readonly replies?: (text: string) => string;
  /** Runs before the first MDIGEST is passed on. */
  readonly beforeReading?: () => Promise<unknown>;
}

/** Starts a relay in front of a node. */
export async function relayTo(target: Endpoint, interference: Interference): Promise<Endpoint> {
  const { requests = String, replies = String } = interference;
  let { beforeReading } = interference;
  const server = createServer(async (near) => {
    const far = createConnection(target.port, HOST).setEncoding("latin1");
    far.on("data", (text: string) => near.write(replies(text), "latin1"));
    for (const socket of [near, far]) socket.on("error", () => {});
    near.on("close", () => far.destroy());
    try {
      for await (const chunk of near.setEncoding("latin1")) {
        let text = requests(chunk);
        const at = text.search(/\*\d+\r\n\$7\r\nMDIGEST/);
        if (at >= 0 && beforeReading !== undefined) {
          far.write(text.slice(0, at), "latin1");
          await beforeReading();
          beforeReading = undefined;
          text = text.slice(at);
        }
        far.write(text, "latin1");
      }
    } catch {}
  });
  await once(server.listen(0, HOST), "listening");
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, client: target.client };
}

/** Returns a function that replaces only the first occurrence in all chunks. */
export function replacingOnce(pattern: string, replacement: string): (text: string) => string {
  let isDone = false;
  return (text) => {
    if (isDone || !text.includes(pattern)) return text;
    isDone = true;
    return text.replace(pattern, replacement);
  };
}
