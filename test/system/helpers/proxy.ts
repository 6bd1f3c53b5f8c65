// A proxy between a client and a node. It can close connections, or drop their traffic without
// either side noticing.
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";

/** The traffic that a connection forwards: both directions, only the client's data, or nothing. */
type Passing = "all" | "requests" | "nothing";

interface Connection {
  readonly client: Socket;
  passing: Passing;
  mutedBy?: string;
}

export class CuttableProxy {
  readonly port: number;
  readonly #open: Set<Connection>;
  readonly #lead: (target: number) => void;

  private constructor(port: number, open: Set<Connection>, lead: (target: number) => void) {
    this.port = port;
    this.#open = open;
    this.#lead = lead;
  }

  /** Starts a proxy to a local port. It is closed when the test finishes. */
  static async start(target: number): Promise<CuttableProxy> {
    const open = new Set<Connection>();
    let port = target;
    const server = createServer((client) => {
      const connection: Connection = { client, passing: "all" };
      open.add(connection);
      const node = connect(port, "127.0.0.1");
      node.on("data", (bytes) => {
        if (connection.passing === "all") client.write(bytes);
      });
      client.on("data", (bytes) => {
        const { mutedBy } = connection;
        if (mutedBy !== undefined && bytes.includes(mutedBy)) connection.passing = "requests";
        if (connection.passing !== "nothing") node.write(bytes);
      });
      for (const socket of [client, node]) {
        socket.on("error", () => {});
        socket.on("close", () => {
          open.delete(connection);
          client.destroy();
          node.destroy();
        });
      }
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const proxy = new CuttableProxy((server.address() as AddressInfo).port, open, (next) => {
      port = next;
    });
    onTestFinished(() => {
      proxy.cut();
      server.close();
    });
    return proxy;
  }

  /** Routes new connections to another local port. Existing connections are not affected. */
  leadTo(target: number): void {
    this.#lead(target);
  }

  /**
   * Sets which traffic the existing connections forward. Other traffic is dropped. New connections
   * are not affected.
   */
  pass(passing: Passing): void {
    for (const connection of this.#open) connection.passing = passing;
  }

  /** Drops the replies of an existing connection from the request on that contains `text`. */
  muteAt(text: string): void {
    for (const connection of this.#open) connection.mutedBy = text;
  }

  /** Closes all connections. */
  cut(): void {
    for (const { client } of this.#open) client.destroy();
  }
}
