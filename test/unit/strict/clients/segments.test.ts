/** Tests pipelines that use several databases, and therefore become proposals with segments. */
import { expect, it } from "vitest";
import { fromLatin1, latin1 } from "../../../../src/base/latin1.ts";
import { StrictRequests } from "../../../../src/strict/clients/requests.ts";
import { decodeEntry, stampBatch } from "../../../../src/strict/log/entry.ts";
import { Replies, SAME_REQUESTER } from "../../../../src/strict/machine/replies.ts";
import { PipelineConnection } from "../../../sim/strict/pipeline-connection.ts";
import { Cluster, type Seat } from "../cluster-under-test.ts";

const lines = (text: string): string[][] => text.split(", ").map((line) => line.split(" "));
const connect = ({ node, machine, proposals }: Seat) =>
  new PipelineConnection({ process: node.process!, machine, proposals }, ["incr", "get"]);

it("after a failed pipeline, SELECT has its effect, unless it is in a transaction", async () => {
  const cluster = await Cluster.start();
  const client = connect(cluster.leader);
  for (const { node } of cluster.followers) node.crash();
  await cluster.settle(
    client.run(lines("INCR a, SELECT 1, INCR a, MULTI, SELECT 2, INCR a, EXEC")),
  );
  const shown = client.replies.map((reply) => reply.split(/\s/)[0]).join(" ");
  expect(shown).toBe("-UNKNOWN +OK -UNKNOWN +OK +QUEUED +QUEUED -UNKNOWN");
  expect(client.session.database).toBe(1);
});

it("a connection that has closed before its replies selects no database", async () => {
  const cluster = await Cluster.start();
  const client = connect(cluster.leader);
  const ended = client.run(lines("INCR a, SELECT 1, INCR a"));
  Object.assign(client, { closing: true });
  await cluster.settle(ended);
  expect(client.session.database).toBe(0);
});

it("reads of several databases need no entry", async () => {
  const cluster = await Cluster.start();
  await cluster.run(cluster.leader, "SET", "a", "1");
  const { index } = cluster.leader.machine;
  const client = connect(cluster.leader);
  await client.run(lines("GET a, SELECT 1, GET a, SELECT 0, GET a"));
  expect(client.replies.join("")).toBe("$1\r\n1\r\n+OK\r\n$-1\r\n+OK\r\n$1\r\n1\r\n");
  expect(cluster.leader.machine.index).toBe(index);
});

it("the segments of a client that is gone are dropped together, and count as one client", () => {
  const requests = new StrictRequests({ maxWaitingBytes: 1e6 }, () => new Uint8Array(8));
  const flags = { database: 0, protocol: 2, noTouch: false, isRead: false } as const;
  const segments = Array.from({ length: 40 }, (_, at) => ({ database: at % 2, end: at + 1 }));
  let failures = 0;
  const requester = { writes: true, answer() {}, fail: () => void failures++ };
  for (const [letter, isGone] of [["a", true] as const, ["b", false] as const]) {
    const origin = { isGone, untilChecked: () => undefined };
    const bytes = fromLatin1(letter.repeat(segments.length));
    const proposal = { ...flags, isTransaction: false, bytes, segments, origin };
    requests.add(proposal, requester, { monotonic: () => 0 }, 5000);
  }
  const batch = requests.next(0)!;
  stampBatch(batch, 0, { index: 0, digest: 0 });
  const entry = decodeEntry(batch);
  const stored = entry.kind === "batch" ? entry.batch.proposals("each") : [];
  const shown = stored.map(({ database, bytes }) => `${database}${latin1(bytes)}`);
  expect([shown.join(""), failures]).toEqual(["0b1b".repeat(20), 1]);
  expect(requests.scheduler.isBusy).toBe(false);
  requests.giveUpAll("the test ends");
  const single = { ...flags, isTransaction: false, bytes: fromLatin1("c") };
  for (let left = 16; left > 0; left--) requests.add(single, requester, { monotonic: () => 0 }, 1);
  expect(requests.scheduler.targetSize).toBe(8);
});

/** Delivers three replies of four bytes to a client with three segments. */
function deliver(limitBytes?: number, held?: Promise<void>): string[] {
  const events: string[] = [];
  const answer = (bytes: Uint8Array) => void events.push(latin1(bytes));
  const cutOff = () => void events.push("cut off");
  const client = { writes: true, limitBytes, answer, cutOff, fail() {} };
  const requesters = [client, SAME_REQUESTER, SAME_REQUESTER];
  const replies = new Replies();
  replies.limitFor(requesters);
  for (const number of [1, 2, 3]) {
    replies.take(fromLatin1(`:${number}\r\n`));
    replies.end(undefined, number === 2 ? held : undefined);
  }
  replies.deliver(requesters);
  return events;
}

it("the limit for replies applies to all segments together", () => {
  expect(deliver(12)).toEqual([":1\r\n:2\r\n:3\r\n"]);
  expect(deliver(7)).toEqual(["cut off", ":1\r\n"]);
});

it("the replies wait for the clients that any segment has unblocked", async () => {
  const events = deliver(undefined, Promise.resolve());
  expect(events).toEqual([]);
  await expect.poll(() => events).toEqual([":1\r\n:2\r\n:3\r\n"]);
});
