// Tests that the console and the playground neither show nor store passwords.
import { expect, it } from "vitest";
import type { Setting } from "../../../src/base/settings/setting.ts";
import { SETTINGS } from "../../../src/base/settings/setting-table.ts";
import { mayHoldSecret, redactedLine } from "../../../src/client/text/secrets.ts";
import { CommandSession } from "../../../src/console/data/command-session.ts";
import { History, type HistoryStorage } from "../../../src/console/playground/history.ts";
import { Session } from "../../../src/console/playground/session.ts";
import {
  type Accept,
  StreamConnection,
} from "../../../src/console/playground/stream-connection.ts";
import { TestNode } from "../server/node-under-test.ts";

const SECRET_SETTINGS = Object.values<Setting>(SETTINGS).flatMap((setting) =>
  setting.type === "text" && setting.secret && setting.atRunTime
    ? [setting.flag!, ...(setting.redisNames ?? [])]
    : [],
);

const SECRET_LINES = [
  "AUTH hunter2",
  ' "auth" user hunter2',
  '"\\x41UTH" hunter2',
  'AUTH "hunter2',
  "AUTH:hunter2",
  "3 AUTH hunter2",
  "HELLO 2 AUTH default hunter2",
  "HELLO 2 hunter2",
  "HELLO AUTH default hunter2",
  "MIGRATE host port key 0 1 AUTH hunter2",
  "MIGRATE host port key 0 1 COPY AUTH2 user hunter2",
  "ACL SETUSER ada on >hunter2",
  "ACL SETUSER ada <hunter2",
  'ACL SETUSER ada "x\'\\nhunter2"',
  "ACL DRYRUN default AUTH hunter2",
  "COMMAND GETKEYS MIGRATE host 1 key 0 1 AUTH hunter2",
  "RINGLET ONCE 1 CONFIG SET masterauth hunter2",
  "CONFIG SET hz 10 MasterAuth hunter2",
  "CONFIG SET requirepas hunter2",
  "CONFIG SET requirepass=hunter2 1",
  "CONFIG SET tls-key-file-pass hunter2",
  "CONFIG requirepass hunter2",
  "SENTINEL SET name auth-pass hunter2",
  "SENTINEL CONFIG SET sentinel-pass hunter2",
  "REPLICAOF redis://user:hunter2@host port",
  `redis-cli -h host -a hunter2${"x".repeat(200)} PING`,
  "ringlet cli --password=hunter2",
  ...SECRET_SETTINGS.map((name) => `CONFIG SET ${name} hunter2`),
];

/** The passwords are set by then, so these lines could return them. */
const READING_LINES = ["CONFIG GET *", "config get MASTERAUTH", "ACL LIST", "SLOWLOG GET 200"];

const LINES = [
  "CONFIG SET slowlog-log-slower-than 0",
  ...SECRET_LINES,
  ...READING_LINES,
  ...["MULTI", "CONFIG SET masterauth hunter2", "ACL SETUSER ada hunter2", "CONFIG GET *", "EXEC"],
];

/** Uses a whole node, because a local database lacks commands such as ACL. */
function openSession() {
  const { served } = new TestNode({ protectedMode: false });
  const accept: Accept = (stream) => served.acceptEmbedded(stream);
  const session = new Session(accept, () => {});
  const run = async (...lines: string[]) => {
    for (const line of lines) await session.run(line);
    return session.entries.at(-1)?.output;
  };
  return { session, run, connection: new StreamConnection(accept, 0) };
}

function memoryStorage(stored?: string): HistoryStorage & { stored: string | undefined } {
  return {
    stored,
    getItem() {
      return this.stored ?? null;
    },
    setItem(_, text) {
      this.stored = text;
    },
    removeItem() {
      this.stored = undefined;
    },
  };
}

it("the console's transcript and history have no password", async () => {
  const { connection } = openSession();
  const session = new CommandSession();
  for (const line of LINES) await session.run(line, connection, () => {});
  expect(JSON.stringify(session.entries).match(/.{0,80}hunter/g)).toBeNull();
  expect(session.entries.at(-1)!.output).toMatch(/"masterauth"\n +\d+\) \(redacted\)/);
  // Recalling a redacted line would set the password to "(redacted)".
  expect(session.history).toEqual(LINES.filter((line) => !line.includes("hunter2")));
});

it("the playground's transcript and program have no password", async () => {
  const { session, run } = openSession();
  expect(await run(...LINES)).toMatch(/"masterauth"\n +\d+\) \(redacted\)/);
  expect(JSON.stringify(session.entries).match(/.{0,80}hunter/g)).toBeNull();
  expect(session.program.text).not.toMatch(/hunter|redacted/);
});

it("a redacted line and its error still say what has failed", async () => {
  const { session, run } = openSession();
  expect(await run("acl setuser ada hunter2")).toBe(
    "(error) ERR Error in ACL SETUSER modifier '(redacted)': Syntax error",
  );
  expect(session.entries[0]!.line).toBe("acl setuser (redacted)");
  expect(await run("CONFIG GET requirepass")).toBe('1) "requirepass"\n2) ""');
});

it("lines and replies without a password are unchanged", async () => {
  const { connection, run } = openSession();
  const [settings] = await connection.read<[string[]]>(["CONFIG", "GET", "*"]);
  const names = settings.filter((_, i) => i % 2 === 0);
  expect(names.filter((name) => mayHoldSecret(`CONFIG SET ${name} 1`)).sort()).toEqual(
    [...new Set([...SECRET_SETTINGS, "tls-key-file-pass", "tls-client-key-file-pass"])].sort(),
  );
  for (const line of [
    ...["SET auth 1", "GET  'password'", "HELLO 2", "AUTH", "ACL GETUSER ada", "ACL GENPASS 32"],
    ...["CONFIG GET requirepass masterauth", "SET url https://example.org/@ada", "HELP AUTH"],
  ]) {
    expect(redactedLine(line)).toBe(line);
  }
  expect(await run("HSET user password 1", "HGETALL user")).toBe('1) "password"\n2) "1"');
});

it("the playground's history stores no password or unknown command, and removes stored passwords", () => {
  const storage = memoryStorage("GET a\nCONFIG SET masterauth hunter2");
  const history = new History(() => storage);
  expect(storage.stored).toBe("GET a");
  for (const line of SECRET_LINES) history.add(line, true);
  history.add("AUHT mistyped", false);
  expect([history.lines, storage.stored]).toEqual([["GET a", "AUHT mistyped"], "GET a"]);
});

it("tabs add to one stored history, and a cleared history stays empty", () => {
  const storage = memoryStorage();
  const [one, other] = [new History(() => storage), new History(() => storage)];
  one.add("GET a", true);
  other.add("GET b", true);
  one.add("GET c", true);
  expect(storage.stored).toBe("GET a\nGET b\nGET c");
  one.clear();
  other.add("GET d", true);
  expect(storage.stored).toBe("GET d");
});
