// Tests that a member that thaws runs no command whose client has given up on it.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { freePorts, places } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { pinLeader } from "../strict/pin-leader.ts";
import { expectAbandonedCommandsDropped, FREEZE_MS, textClient, untilServedBy } from "./clients.ts";

const STRICT = ["--strict", "all"];
const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

it.each([
  ["a strict leader", STRICT, true],
  ["a ring member", QUORUM, false],
  ...breadth([], [["a strict follower", STRICT, false] as const]),
])("%s drops the commands of closed connections after a freeze", async (_, flags, leads) => {
  const [web, memcached] = await freePorts(2);
  const doors = [
    "--web-listen",
    `127.0.0.1:${web}`,
    "--memcached-listen",
    `127.0.0.1:${memcached}`,
  ];
  const cluster = await startInProcess({
    places: places(3),
    flags,
    flagsOf: (index) => (index === 2 ? doors : []),
    processes: [2],
  });
  await cluster.ready();
  const [other, , frozen] = cluster.members;
  if (flags === STRICT) {
    const leader = leads ? frozen! : other!;
    await pinLeader(cluster, cluster.members.indexOf(leader));
  }
  const elsewhere = untilServedBy(other!);
  await expectAbandonedCommandsDropped({
    port: frozen!.port,
    elsewhere,
    freeze: () => frozen!.pause(),
    thaw: () => frozen!.goOn(),
    async meanwhile() {
      const [http, cache] = [await textClient(web!), await textClient(memcached!)];
      const body = '["SET","overHttp","1"]';
      http.socket.end(
        `POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
      );
      cache.socket.end("set overMemcached 0 0 1\r\n1\r\n");
    },
  });
  expect(await elsewhere("EXISTS", "overHttp", "overMemcached")).toBe(":0\r\n");

  // The member is healthy again, so it runs the commands of clients that close at once.
  for (let count = 1; count <= 10; count++) {
    const client = await textClient(frozen!.port);
    client.socket.end("INCR sent\r\n");
    expect(await client.rest()).toBe(`:${count}\r\n`);
  }
  const cache = await textClient(memcached!);
  cache.socket.end("set overMemcached 0 0 1\r\n1\r\n");
  expect(await cache.rest()).toBe("STORED\r\n");
});

it("a standalone node runs the commands of closed connections after a freeze", async () => {
  const node = await startNode();
  const [client, reader] = [await textClient(node.port), await textClient(node.port)];
  node.process.kill("SIGSTOP");
  await sleep(100);
  client.socket.end("SET key 1\r\n");
  await sleep(FREEZE_MS);
  node.process.kill("SIGCONT");
  expect(await client.rest()).toBe("+OK\r\n");
  await until(async () => (await reader.ask("EXISTS key\r\n")) === ":1\r\n");
});
