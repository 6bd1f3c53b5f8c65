// The thread of PeerRelays. It is JavaScript, because tests also start it on Node.js 20.

import { connect, createServer } from "node:net";
import { parentPort, workerData } from "node:worker_threads";

const HOST = "127.0.0.1";
const { cutOff, nobody } = workerData;

/** For each socket, the member that accepted its link, and the member that dialled once it is known. */
const links = new Map();
const isCut = (ends) => ends.includes(Atomics.load(cutOff, 0));

parentPort.on("message", (request) => (request === "heal" ? heal() : listen(request)));

function listen({ member, port, answerTo }) {
  const server = createServer({ noDelay: true }, (socket) => relay(socket, member, port));
  server.listen(0, HOST, () => answerTo.postMessage(server.address().port));
}

function heal() {
  for (const [socket, ends] of links) if (isCut(ends)) socket.destroy();
  Atomics.store(cutOff, 0, nobody);
}

function relay(socket, member, port) {
  const ends = [member];
  const target = connect({ host: HOST, port, noDelay: true });
  socket.on("data", (bytes) => {
    // The member that dials names its rack in its hello.
    const rack = ends.length > 1 ? null : /"r(\d)"/.exec(bytes.toString("latin1"));
    if (rack !== null) ends.push(Number(rack[1]) - 1);
  });
  for (const [from, to] of [
    [socket, target],
    [target, socket],
  ]) {
    links.set(from, ends);
    from.on("data", (bytes) => isCut(ends) || to.write(bytes));
    from.on("error", () => {});
    from.on("close", () => {
      links.delete(from);
      if (!isCut(ends)) to.destroy();
    });
  }
}
