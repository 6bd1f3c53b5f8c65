// Tests the playground's command line on a local database.
import { expect, it, onTestFinished } from "vitest";
import { ReplyParser } from "../../../src/client/text/replies.ts";
import { EXAMPLES } from "../../../src/console/playground/examples.ts";
import type { Session } from "../../../src/console/playground/session.ts";
import { openLocal, openSession } from "./local-database.ts";

/** Runs the JavaScript of a session. Resolves to its database, and to the values that it prints. */
async function runProgram(session: Session) {
  const logged: unknown[] = [];
  const body = session.program.text.replace(/^import .*/, "");
  const program = new Function(
    "openLocal",
    "console",
    `return (async () => {${body}\nreturn db})()`,
  );
  const copy = await program(openLocal, { log: (value: unknown) => logged.push(value) });
  onTestFinished(() => copy.close());
  return { copy, logged };
}

it("replies are parsed wherever the bytes are split", () => {
  const bytes = "+OK\r\n*2\r\n$4\r\na\r\nb\r\n*1\r\n:7\r\n$-1\r\n";
  for (let at = 0; at <= bytes.length; at++) {
    const parser = new ReplyParser();
    expect([...parser.take(bytes.slice(0, at)), ...parser.take(bytes.slice(at))]).toEqual([
      { status: "OK" },
      ["a\r\nb", [7n]],
      null,
    ]);
  }
});

it("SELECT, WATCH and MULTI apply to the following lines", async () => {
  const { db, session, run } = await openSession();
  expect(await run("SELECT 3", "WATCH k", "MULTI", "BLPOP k 0")).toBe("QUEUED");
  expect(session.prompt).toBe("db3(TX)>");
  await db.execute(["SET", "k", "v"], { database: 3 });
  expect(await run("EXEC")).toBe("(nil)");
  expect(session.prompt).toBe("db3>");
});

it("a blocked command does not delay later lines, and a stopped one takes no element", async () => {
  const { session, run, outputs } = await openSession();
  await run("SELECT 1", "BLPOP a 0", "XREAD BLOCK 0 STREAMS s $", "BLPOP b 0");
  expect(session.jobs.size).toBe(3);
  session.interrupt();
  await run("RPUSH a 1");
  await expect.poll(outputs).toContain('1) "a"\n2) "1"');
  expect([...session.jobs].map(({ entry }) => entry.line)).toEqual(["XREAD BLOCK 0 STREAMS s $"]);
  expect(await run("RPUSH b 1", "LLEN b")).toBe("(integer) 1");
});

it("a subscription shows its messages until it is stopped", async () => {
  const { session, run, outputs } = await openSession();
  await run("SUBSCRIBE a b", "PUBLISH b hello");
  await expect.poll(outputs).toContain('1) "message"\n2) "b"\n3) "hello"');
  session.interrupt();
  await expect.poll(() => run("PUBLISH b hello")).toBe("(integer) 0");
  await run("SUBSCRIBE");
  await expect.poll(() => session.jobs.size).toBe(0);
});

it.each(["QUIT", "HELLO 3", "CLIENT REPLY OFF", "UNSUBSCRIBE a b", 'GET "a', "NOSUCH", '""'])(
  "the line %s does not disturb the next one",
  async (line) => {
    const { run } = await openSession();
    await run("SELECT 2", "SET k v", line);
    expect(await run("GET k")).toBe('"v"');
  },
);

it.each(Object.entries(EXAMPLES))(
  "the example %s runs twice without an error or a second subscription",
  async (title, lines) => {
    const { session } = await openSession();
    for (const line of [...lines, ...lines]) await session.runExample(line);
    await expect.poll(() => session.jobs.size).toBe(title === "Pub/Sub" ? 1 : 0);
    expect(session.entries.filter(({ isError }) => isError)).toEqual([]);
  },
);

it("a typed FT.CREATE for an existing index shows the error", async () => {
  const { run } = await openSession();
  const line = "FT.CREATE books SCHEMA title TEXT";
  expect(await run(line, line)).toContain("Index already exists");
});

it("the JavaScript for a session stores the same data, and receives its messages", async () => {
  const { db, session, run } = await openSession();
  await run(...Object.values(EXAMPLES).flat(), "INCR greeting", "MULTI", "SET discarded 1");
  await run("DISCARD", "CLIENT SETNAME page", "SELECT 2", 'RPUSH odd 007 "\\xff" "é\\n\\"]);"');
  const { copy, logged } = await runProgram(session);
  for (const [database, ...command] of [
    [0, "DBSIZE"],
    [0, "HGET", "stock", "apples"],
    [0, "JSON.GET", "user:1"],
    [2, "LRANGE", "odd", 0, -1],
  ] as const) {
    expect(await copy.execute(command, { database, as: "bytes" })).toEqual(
      await db.execute(command, { database }),
    );
  }
  await expect
    .poll(() => new Set(logged))
    .toEqual(new Set([["jobs", "send the invoice"], "Redis runs in this tab"]));
});

it("the JavaScript creates the index and the subscription that an example has reused, once", async () => {
  const { session, run } = await openSession();
  const lines = [...EXAMPLES.Search!, ...EXAMPLES["Pub/Sub"]!];
  await run(...lines, "CLEAR");
  for (const line of [...lines, ...lines]) await session.runExample(line);
  const { copy, logged } = await runProgram(session);
  expect(await copy.execute(["FT._LIST"])).toEqual(["books"]);
  await expect.poll(() => logged).toEqual(Array(2).fill("Redis runs in this tab"));
});

it("the JavaScript for a long session retains its first commands, and runs without a password", async () => {
  const { session, run } = await openSession();
  await run("FT.CREATE books SCHEMA title TEXT", "CONFIG SET masterauth secret");
  await run("MULTI", "CONFIG SET masterauth secret", "INCR n", "EXEC");
  for (let i = 0; i < 1100; i++) session.program.add(["watch", "n"], 0, false);
  expect(session.program.text.match(/WATCH/g)).toHaveLength(997);
  expect(session.program.text).toMatch(/Type CLEAR to start a new program.$/);
  const { copy } = await runProgram(session);
  expect(await copy.execute(["GET", "n"])).toBe("1");
  expect(await copy.execute(["FT._LIST"])).toEqual(["books"]);
});
