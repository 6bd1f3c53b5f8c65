// Tests which connections a member closes while it is cut off from the majority.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { PartitionedCluster } from "../cluster/partitions.ts";
import { freePorts, places } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";
import { NOT_RUN, textClient, untilServedBy } from "./clients.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];

it.each([
  {
    mode: "strict databases",
    flags: ["--strict", "all"],
    error: /^-LOADING CLUSTERDOWN the strict databases have no majority/,
    staleReads: "READONLY\r\n",
  },
  {
    mode: "a ring",
    flags: QUORUM,
    error: /^-ERR Dynomite: Failed to achieve Quorum/,
    staleReads: "RINGLET CONSISTENCY DC_ONE DC_ONE\r\n",
  },
])("with $mode, a member that is cut off lets its clients go", async (mode) => {
  const [web] = await freePorts(1);
  const flagsOf = (index: number) => (index === 0 ? ["--web-listen", `127.0.0.1:${web}`] : []);
  const network = await PartitionedCluster.start(places(3), mode.flags, flagsOf, []);
  await network.cluster.ready();
  const [member, other] = network.cluster.members;
  const open = async (request: string, replyEnd = "\r\n") => {
    const client = await textClient(member!.port);
    expect(await client.ask(request, replyEnd)).not.toMatch(/^-/);
    return client;
  };
  const refused = await open("SET key 1\r\n");
  const subscriber = await open("SUBSCRIBE news\r\n", ":1\r\n");
  const worker = await open("PING\r\nBRPOP jobs 0\r\n");
  const pipeliner = await open("PING\r\n");
  const stay = {
    idle: await open("PING\r\n"),
    operator: await open("PING\r\n"),
    staleReader: await open(mode.staleReads),
    watching: await open("WATCH key\r\n"),
    inMulti: await open("PING\r\n"),
    eventStream: await textClient(web!),
  };
  const httpClient = await textClient(web!);
  const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
  expect(await httpClient.ask(get("/get/key"), "}")).toMatch(/^HTTP\/1.1 200/);
  expect(await stay.eventStream.ask(get("/subscribe/news"))).toMatch(/^HTTP\/1.1 200/);

  const partitioned = network.partition([0]);
  // The second command waits for the first, which gets no majority.
  pipeliner.socket.write("INCR first\r\n");
  await sleep(200);
  pipeliner.socket.end("INCR second\r\n");
  await partitioned;
  expect(await subscriber.rest()).toBe("");
  expect(await worker.rest()).toMatch(/^(-LOADING CLUSTERDOWN .*\r\n)?$/);
  expect((await pipeliner.rest()).split(/(?<=\n)/)).toEqual([expect.stringMatching(/^-/), NOT_RUN]);

  const young = await textClient(member!.port);
  expect(await young.ask("GET key\r\n")).toMatch(mode.error);
  expect(await stay.watching.ask("GET key\r\n")).toMatch(mode.error);
  expect(await stay.inMulti.ask("GET key\r\nMULTI\r\n", "+OK\r\n")).toMatch(mode.error);
  expect(await stay.staleReader.ask("GET key\r\n", "1\r\n")).toBe("$1\r\n1\r\n");
  expect(await stay.operator.ask("INFO server\r\n")).toContain("redis_version");
  refused.socket.write("PING\r\nSET key 2\r\n");
  const [pong, refusal] = (await refused.rest()).split("\r\n");
  expect([pong, refusal]).toEqual(["+PONG", expect.stringMatching(mode.error)]);
  expect(young.socket.closed).toBe(false);
  httpClient.socket.write(get("/get/key"));
  expect(await httpClient.rest()).toMatch(/connection: close/i);
  await young.rest();
  const closed = Object.entries(stay).filter(([, { socket }]) => socket.closed);
  expect(closed.map(([name]) => name)).toEqual([]);
  await member!.logs("closes the connections of the affected clients");

  stay.inMulti.socket.write("DISCARD\r\n");
  expect(await stay.inMulti.rest()).toBe("+OK\r\n");
  await network.heal();
  await until(async () => (await stay.watching.ask("GET key\r\n", "\r\n")).startsWith("$"));
  await stay.watching.ask("UNWATCH\r\n");
  await sleep(300);
  expect(await stay.watching.ask("PING\r\n")).toBe("+PONG\r\n");
  expect(await untilServedBy(other!)("EXISTS", "second")).toBe(":0\r\n");
});
