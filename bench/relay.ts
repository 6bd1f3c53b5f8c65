// A child process that only forwards each connection to another local port. It shows the minimum
// cost of a hop through a Node.js process. It is started with fork() and the target port, and
// reports its own port.
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

const to = Number(process.argv[2]);

const server = createServer({ noDelay: true }, (client) => {
  const onward = connect({ host: "127.0.0.1", port: to, noDelay: true });
  pass(client, onward);
  pass(onward, client);
});
server.listen(0, "127.0.0.1", () => process.send!((server.address() as AddressInfo).port));

function pass(from: Socket, to: Socket): void {
  from.on("data", (bytes) => to.write(bytes));
  from.on("close", () => to.destroy());
  // A "close" event follows every error.
  from.on("error", () => {});
}
