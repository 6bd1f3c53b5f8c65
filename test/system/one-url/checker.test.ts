// Negative controls: the checker must notice a store that runs a command once more, much later.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { type Call, findViolations } from "../../../bench/client-failover/one-url/checker.ts";
import { User, type Workload } from "../../../bench/client-failover/one-url/user.ts";
import { until } from "../helpers/until.ts";
import { ROOT } from "./haproxy.ts";

/** Runs a user on a store that repeats the first `command` before call number 30. */
async function withRepeated(workload: Workload, command: string) {
  const strings = new Map<string, string>();
  const list: string[] = [];
  const run = ([name, key, value]: string[]) => {
    if (name === "SET") return strings.set(key!, value!) && "OK";
    if (name === "DEL") return Number(strings.delete(key!));
    if (name === "GET") return strings.get(key!) ?? null;
    if (name === "LPUSH") return list.unshift(value!);
    return name === "RPOP" ? (list.pop() ?? null) : [key, list.pop()];
  };
  const received: string[][] = [];
  const user = new User("user", {
    async call(...args) {
      const repeated = received.find(([name]) => name === command);
      if (received.push(args) === 30 && repeated) run(repeated);
      return run(args);
    },
    close() {},
  });
  const done = user.run(workload, 1);
  await until(() => user.steps >= 30);
  user.finish();
  await done;
  return user.calls;
}

it.each([
  ["keys", "SET", "undone write"],
  ["keys", "DEL", "undone write"],
  ["jobs", "RPOP", "lost job"],
  ["jobs", "BRPOP", "lost job"],
] as const)(
  "%s: a late %s is reported (%s), unless it was running at the fault",
  async (workload, command, kind) => {
    const calls = await withRepeated(workload, command);
    const { began } = calls.find((call) => call.command === command)!;
    expect(findViolations(calls, [began - 1e-6])).toMatchObject([{ kind }]);
    expect(findViolations(calls, [began])).toEqual([]);
    expect(findViolations(await withRepeated(workload, "nothing"), [])).toEqual([]);
  },
);

it("a failed write may take effect, but only before the next acknowledged write", () => {
  const call = (command: Call["command"], value: string): Call => ({
    command,
    key: "key",
    value,
    began: 0,
    ended: 0,
  });
  const failed = { ...call("SET", "1"), error: "closed" };
  expect(findViolations([failed, call("GET", "1")], [])).toEqual([]);
  expect(findViolations([failed, call("SET", "2"), call("GET", "1")], [])).toEqual([
    { kind: "undone write", text: "key is 1, and not 2" },
  ]);
});

it("the checker shares no code with the product", () => {
  const source = readFileSync(join(ROOT, "bench/client-failover/one-url/checker.ts"), "utf8");
  expect(source).not.toMatch(/\bimport\b/);
});
