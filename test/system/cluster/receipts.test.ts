// Tests that a replica answers its client's quorum write without a second round trip to the executor.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { places } from "../helpers/cluster-harness.ts";
import { startInProcess } from "./in-process.ts";

const VALUE = "last-value";

/** Starts a proxy that drops everything that a member sends once VALUE has come back to it. */
async function startProxy(port: number): Promise<number> {
  let sender: Socket | undefined;
  let muted: Socket | undefined;
  const forward = (from: Socket, to: Socket) => {
    from.on("error", () => {}).on("close", () => to.destroy());
    from.on("data", (bytes) => {
      if (from !== muted) to.write(bytes);
      if (!bytes.includes(VALUE)) return;
      sender ??= from;
      if (to === sender) muted = sender;
    });
  };
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    forward(near, far);
    forward(far, near);
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

it("replies although the executor never receives the acknowledgement", async () => {
  const cluster = await startInProcess({
    places: places(2),
    flags: ["--write-consistency", "dc_quorum"],
    proxyOf: (_, port) => startProxy(port),
  });
  await cluster.ready();
  const replica = cluster.members[1]!;
  await expect.poll(() => replica.send(["SADD", "ready", "1"])).toEqual([":0\r\n"]);
  expect(await replica.send(["SET", "k", VALUE])).toEqual(["+OK\r\n"]);
});
