// Tests that a member runs no command of a closed client that an outage of its network has delayed.
import { expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { PartitionedCluster } from "../cluster/partitions.ts";
import { freePorts, places } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { NOT_RUN, textClient, untilServedBy } from "./clients.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
const post = (body: string) =>
  `POST / HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`;

it.each([["strict databases", ["--strict", "all"]], ...breadth([], [["a ring", QUORUM] as const])])(
  "with %s, late commands are dropped over RESP, memcached and HTTP",
  async (_, flags) => {
    const [web, memcached] = await freePorts(2);
    const doors = [
      "--web-listen",
      `127.0.0.1:${web}`,
      "--memcached-listen",
      `127.0.0.1:${memcached}`,
    ];
    const flagsOf = (index: number) => (index === 0 ? doors : []);
    const network = await PartitionedCluster.start(places(3), flags, flagsOf, []);
    await network.cluster.ready();
    const [member, other] = network.cluster.members;
    const open = async (port: number, request: string, replyEnd?: string) => {
      const client = await textClient(port);
      await client.ask(request, replyEnd);
      return client;
    };
    const [resp, patient] = [await open(member!.port, "PING\r\n"), await textClient(member!.port)];
    const cache = await open(memcached!, "version\r\n");
    const http = await open(web!, get("/ping"), "}");
    const patientHttp = await open(web!, get("/ping"), "}");

    await network.partition([0]);
    await network.heal();
    await network.cluster.ready();
    // The member cannot tell input that is sent now from a retransmission.
    resp.socket.end("SET overResp 1\r\n");
    cache.socket.end("set overMemcached 0 0 1\r\n1\r\n");
    http.socket.write(post('["SET","overHttp","1"]'));
    setTimeout(() => http.socket.resetAndDestroy(), 100);
    expect(await resp.rest()).toBe(NOT_RUN);
    expect(await cache.rest()).toMatch(/^SERVER_ERROR .* was not run\r\n$/);
    expect(await patientHttp.ask(post('["INCR","count"]'), "}")).toContain('{"result":1}');
    expect(await patient.ask("INCR count\r\n")).toBe(":2\r\n");
    const elsewhere = untilServedBy(other!);
    expect(await elsewhere("EXISTS", "overResp", "overMemcached", "overHttp")).toBe(":0\r\n");

    patient.socket.end("INCR count\r\n");
    expect(await patient.rest()).toBe(":3\r\n");
  },
);

it("a closed client of a standalone node takes no job, although it has sent much more", async () => {
  const node = await startNode();
  const [worker, producer] = [await textClient(node.port), await textClient(node.port)];
  worker.socket.write("BLPOP jobs 0\r\n");
  const clients = () => producer.ask("CLIENT LIST\r\n", "\n\r\n");
  await until(async () => (await clients()).includes("flags=b"));
  worker.socket.end("PING\r\n".repeat(200_000));
  await worker.rest();
  await producer.ask("RPUSH jobs job\r\n");
  expect(await producer.ask("LLEN jobs\r\n")).toBe(":1\r\n");
});
