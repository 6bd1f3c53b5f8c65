// One process of the part "idle": a member, an instance, or a bare process that only exchanges
// heartbeats. The arguments are its mode, its position, and the peer ports of all processes.

import { once } from "node:events";
import { connect, createServer } from "node:net";
import { createNode, joinCluster } from "ringlet";

const HOST = "127.0.0.1";
const HEARTBEAT_MS = 50;
const BATCH_KEYS = 500;
const DAY_MS = 86_400_000;

const [mode, position, ...ports] = process.argv.slice(2);
const peers = ports.map((port) => `${HOST}:${port}`);
const dynListen = peers[Number(position)]!;

/** Answers heartbeats, and returns a function that starts sending them. */
async function startBare(): Promise<() => void> {
  const beat = Buffer.alloc(60);
  const ignore = () => {};
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on("data", () => socket.write(beat)).on("error", ignore);
  });
  await once(server.listen(Number(ports[Number(position)]), HOST), "listening");
  const followers: ReturnType<typeof connect>[] = [];
  setInterval(() => {
    for (const follower of followers) follower.write(beat);
  }, HEARTBEAT_MS);
  return () => {
    for (const port of ports.slice(1 + followers.length)) {
      followers.push(connect(Number(port), HOST).setNoDelay().resume().on("error", ignore));
    }
  };
}

/** Starts the node, and returns a function that writes keys with an expiry. */
async function startNode(): Promise<(keys: number) => Promise<void>> {
  const common = { dynListen, logLevel: "error" } as const;
  const node =
    mode === "owner"
      ? await joinCluster({
          data: false,
          ...common,
          discover: peers,
          secret: "only for this benchmark",
          bootstrap: { expect: peers.length },
          strict: "all",
        })
      : await createNode({
          data: false,
          ...common,
          listen: `${HOST}:0`,
          peers,
          strict: mode === "strict",
        });
  await node.ready();
  return async (keys) => {
    const set = (key: number) => node.set(`key:${key}`, "v".repeat(100), { expiresInMs: DAY_MS });
    for (let first = 0; first < keys; first += BATCH_KEYS) {
      await Promise.all(Array.from({ length: BATCH_KEYS }, (_, at) => set(first + at)));
    }
  };
}

const prepare = await (mode === "bare" ? startBare() : startNode());
process.on("message", async (keys: number) => {
  await prepare(keys);
  process.send!("prepared");
});
process.send!("started");
