// Tests that the slow log of a strict cluster names the command that has made the others wait.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { startNodes } from "./targets.ts";

type Entry = [
  id: number,
  time: number,
  duration: number,
  words: string[],
  address: string,
  name: string,
];

const MAX_ENTRIES = 16;
/** The other members wait for this script, and then apply a write that is slow by itself. */
const LOOP = "for i = 1, 2e7 do end return redis.call('SUNIONSTORE', KEYS[1], 'all', 'all')";

let nodes: Node[];
let clients: RawClient[];
let victims: RawClient[];
beforeAll(async () => {
  nodes = await startNodes(3, {
    strict: "all",
    slowlogMaxLen: MAX_ENTRIES,
    slowlogLogSlowerThan: 3000,
  });
  const connect = (at: number) => RawClient.connect({ ...nodes[at % 3]!.address, noDelay: true });
  clients = await Promise.all([0, 1, 2].map(connect));
  victims = await Promise.all(Array.from({ length: 3 * 2 * MAX_ENTRIES }, (_, at) => connect(at)));
  await clients[1]!.send([
    ["CLIENT", "SETNAME", "culprit"],
    ["SADD", "all", ...Array(50_000).keys()],
  ]);
});
afterAll(async () => {
  for (const client of [...clients, ...victims]) client.close();
  await Promise.all(nodes.map((node) => node.close()));
});

/** Runs commands at the second member while all members write. Returns the log of each member. */
async function logsAfter(commands: string[][]): Promise<Entry[][]> {
  for (const client of clients) await client.send([["DBSIZE"], ["SLOWLOG", "RESET"]]);
  await Promise.all([
    clients[1]!.send(commands),
    ...victims.map((victim, at) => victim.send([["SET", `key${at}`, 1]])),
  ]);
  return Promise.all(
    clients.map(async (client) => {
      const [, log] = await client.send([["DBSIZE"], ["SLOWLOG", "GET", -1]]);
      return decodeReply(log!) as Entry[];
    }),
  );
}

const entriesOf = (log: Entry[], command: string[]) =>
  log.filter(([, , , words]) => command.every((word, at) => words[at] === word));

it.each([
  ["a command", ["SUNIONSTORE", "copy", "all", "all"]],
  ["a script", ["EVAL", LOOP, "1", "result"]],
])("every member logs %s once, and its own member names the client", async (_, command) => {
  const logs = await logsAfter([command]);
  expect(logs.map((log) => entriesOf(log, command).map((entry) => entry[5]))).toEqual([
    ["strict-log"],
    ["culprit"],
    ["strict-log"],
  ]);
  for (const log of logs) expect(log.length).toBeLessThanOrEqual(MAX_ENTRIES);
});

it("finds the slow command within a pipeline and within a transaction", async () => {
  const command = ["SUNIONSTORE", "other", "all", "all"];
  const cheap = [
    ["SUNIONSTORE", "empty", "none"],
    ["INCR", "n"],
  ];
  for (const commands of [
    [...cheap, command, ...cheap],
    [["MULTI"], ...cheap, command, ["EXEC"]],
  ]) {
    for (const log of await logsAfter(commands)) expect(entriesOf(log, command)).toHaveLength(1);
  }
});

it("keeps a slow read at the member that has served it", async () => {
  const command = ["SINTERCARD", "2", "all", "all"];
  const logs = await logsAfter([command]);
  expect(logs.map((log) => entriesOf(log, command).length)).toEqual([0, 1, 0]);
});
