// A proxy between a client and a node, which cuts connections, or loses what goes over them without
// either side noticing.
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";

/** What gets through a connection: all, only what the client sends, or nothing. */
type Passing = "all" | "requests" | "nothing";

interface Connection {
  readonly client: Socket;
  passing: Passing;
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

  /** Starts one to a port of this machine; it ends with the test. */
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

  /** Connections that come lead to another port of this machine; those that there are stay. */
  leadTo(target: number): void {
    this.#lead(target);
  }

  /**
   * What gets through the connections that there are; the rest is lost, and those that come are as
   * they should be.
   */
  pass(passing: Passing): void {
    for (const connection of this.#open) connection.passing = passing;
  }

  /** Closes all connections. */
  cut(): void {
    for (const { client } of this.#open) client.destroy();
  }
}
