// Finds free ports on this machine for `ringlet dev`.

import { createServer } from "node:net";
import { DEV_HOST, type NodePorts } from "./plan.ts";

export interface FreePorts {
  readonly ports: readonly NodePorts[];
  /** One line for each port that was in use. */
  readonly messages: readonly string[];
}

/** Returns the preferred ports, replacing each port that is in use with a free one. */
export async function findFreePorts(wanted: readonly NodePorts[]): Promise<FreePorts> {
  const messages: string[] = [];
  const taken = new Set<number>();
  const find = async (port: number, what: string): Promise<number> => {
    let free = taken.has(port) || port > 65_535 ? 0 : await tryPort(port);
    while (free === 0 || taken.has(free)) free = await tryPort(0);
    taken.add(free);
    if (free !== port) messages.push(`port ${port} is in use; ${what} ${free} instead`);
    return free;
  };
  const ports: NodePorts[] = [];
  for (const [i, { clients, peers, stats, web }] of wanted.entries()) {
    const node = `node ${i + 1}`;
    ports.push({
      clients: await find(clients, `clients of ${node} connect to`),
      peers: await find(peers, `peers of ${node} connect to`),
      stats: await find(stats, `${node} serves HTTP on`),
      ...(web !== undefined && { web: await find(web, `web clients of ${node} connect to`) }),
    });
  }
  return { ports, messages };
}

/** Briefly listens on a port. Resolves to the bound port, or to 0 if listening fails. */
function tryPort(port: number): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(0));
    server.listen({ host: DEV_HOST, port }, () => {
      const address = server.address();
      const found = typeof address === "object" && address !== null ? address.port : 0;
      server.close(() => resolve(found));
    });
  });
}
