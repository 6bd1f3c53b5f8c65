// Users and tickets that are bound to databases, on a standalone node.
import { describe, expect, it } from "vitest";
import { operatorsOf } from "../../../src/doors/admin-http/operators.ts";
import { type Grant, readGrant } from "../../../src/engine/permissions/grant.ts";
import { restoreSession, saveSession } from "../../../src/server/saved-session.ts";
import { fromStored, toStored } from "../../../src/server/users/stored-selectors.ts";
import { usersOf } from "../../../src/server/users/users.ts";
import { UNSIGNED_TICKETS, unsignedTicket } from "../../sim/unsigned-tickets.ts";
import { failed, settle, type TestClient, TestNode } from "./node-under-test.ts";

const DENIED = failed("NOPERM No permissions to access database");
const NO_DATABASE = { error: expect.stringMatching(/^NOPERM No permissions to access database/) };
const ALL_KEYS = { read: ["*"], write: ["*"] };

function start(tickets?: typeof UNSIGNED_TICKETS) {
  const node = new TestNode({ password: "pw" }, tickets);
  /** Sends a command whose words are separated by spaces, and resolves to its reply. */
  const ask = async (client: TestClient, line: string) => {
    client.send(line.split(" "));
    await settle();
    await node.runtime.advance(1);
    return client.read();
  };
  const connect = async (...lines: string[]) => {
    const client = node.connect();
    for (const line of lines) expect([await ask(client, line)], line).not.toHaveProperty("0.error");
    return Object.assign(client, { ask: (line: string) => ask(client, line) });
  };
  const received = async (client: TestClient) => {
    await node.runtime.advance(1);
    return client.take();
  };
  const ticket = (claim: object) => unsignedTicket("ann", claim, node.runtime.now() + 60_000);
  return { node, connect, received, ticket };
}

/** Starts a node with the user "u". */
async function withUser(rules: string) {
  const parts = start();
  const admin = await parts.connect("AUTH pw", `ACL SETUSER u on nopass ${rules}`);
  return { ...parts, admin, login: (...lines: string[]) => parts.connect("AUTH u x", ...lines) };
}

describe("the rules", () => {
  it.each([
    ["db=3,1,1", "db=1,3 -@all"],
    ["db=1 DB=02", "db=2 -@all"],
    ["db=1 alldbs", "-@all"],
    ["db=1 +get resetdbs", "resetdbs -@all +get"],
    ["(db=99999 +get)", "-@all (resetchannels db=99999 -@all +get)"],
  ])("%s is listed in a form that can be read back", async (rules, listed) => {
    const { admin } = await withUser(rules);
    const line = `user u on nopass sanitize-payload resetchannels ${listed}`;
    expect(await admin.ask("ACL LIST")).toContain(line);
    await admin.ask(`ACL SETUSER u reset ${line.slice("user u ".length)}`);
    expect(await admin.ask("ACL LIST")).toContain(line);
  });

  it.each([
    ...["db=", "db=a", "db=1,", "db=1,,2"].map((rule) => [rule, "Syntax error"]),
    ...["db=-1", "db=99999999999"].map((rule) => [
      rule,
      "The provided database ID is out of range",
    ]),
  ])("%s gets Valkey's error", async (rule, text) => {
    const { admin } = await withUser("db=1");
    expect(await admin.ask(`ACL SETUSER u ${rule}`)).toEqual(
      failed(`ERR Error in ACL SETUSER modifier '${rule}': ${text}`),
    );
  });

  it("appear in GETUSER, DRYRUN, LOG and INFO as in Valkey", async () => {
    const { admin, login } = await withUser("~* +@all db=1,2 (+get)");
    expect(((await admin.ask("ACL GETUSER u")) as unknown[]).slice(10)).toEqual([
      ...["databases", "db=1,2", "selectors"],
      [["commands", "-@all +get", "keys", "", "channels", "", "databases", "alldbs"]],
    ]);
    expect(await admin.ask("ACL GETUSER default")).not.toContain("databases");
    await admin.ask("ACL SETUSER u clearselectors");
    const refusal = "User u has no permissions to access database";
    expect(await admin.ask("ACL DRYRUN u get k")).toBe(`${refusal} get`);
    await admin.ask("SELECT 1");
    expect(await admin.ask("ACL DRYRUN u get k")).toBe("OK");
    expect(await admin.ask("ACL DRYRUN u move k 7")).toBe(`${refusal} 7`);
    await (await login()).ask("SELECT 5");
    const [entry] = (await admin.ask("ACL LOG")) as unknown[][];
    expect(entry!.slice(2, 8).join(" ")).toBe("reason database context toplevel object 5");
    expect(await admin.ask("INFO stats")).toContain("acl_access_denied_db:1\r");
  });

  it("are stored so that a release that ignores them allows nothing", async () => {
    const { node } = await withUser("~* &* +@all db=1");
    const [stored] = usersOf(node.served.dispatcher).table.users[0]!.selectors;
    expect(stored).toMatchObject({ commands: ["-@all", "-swapdb"], keys: [], channels: [] });
    const revoked = fromStored({ ...stored!, commands: ["-@all"] });
    expect(revoked).toEqual({ commands: ["-@all"], keys: [], channels: [], databases: [1] });
    expect(fromStored(toStored(revoked))).toEqual(revoked);
  });
});

describe.each(["user", "ticket"])("a %s that is bound to databases 1 and 2", (kind) => {
  async function bound() {
    const parts = start(UNSIGNED_TICKETS);
    const admin = await parts.connect("AUTH pw", "ACL SETUSER u on nopass ~* &* +@all db=1,2");
    const auth = kind === "user" ? "u x" : parts.ticket({ ...ALL_KEYS, databases: [1, 2] });
    const login = (...lines: string[]) => parts.connect(`AUTH ${auth}`, ...lines);
    return { ...parts, admin, login };
  }

  it("starts in database 0, where it can use no key", async () => {
    const client = await (await bound()).login("PING", "PUBLISH news 1", "HELLO 3");
    const lines = ["GET k", "SET k 1", "DBSIZE", "KEYS *", "FLUSHDB", "WATCH k", "MOVE k 1"];
    for (const line of [...lines, "FT._LIST", "RINGLET CHANGES PREFIX k", "EVAL return 0"]) {
      expect(await client.ask(line), line).toEqual(NO_DATABASE);
    }
    expect(await client.ask("SELECT 1")).toBe("OK");
    expect(await client.ask("SET k 1")).toBe("OK");
  });

  it("can name only its own databases", async () => {
    const client = await (await bound()).login("SELECT 1", "SET k 1");
    const others = ["SELECT 0", "MOVE k 3", "COPY k c DB 0", "COPY k c DB 2 REPLACE DB 0"];
    for (const line of [...others, "SWAPDB 1 0", "SWAPDB 3 2", "FLUSHALL"]) {
      expect(await client.ask(line), line).toEqual(NO_DATABASE);
      const script = ["EVAL", "return redis.pcall(unpack(ARGV))", "0", ...line.split(" ")];
      expect(client.run(...script), line).toEqual(NO_DATABASE);
    }
    for (const line of ["COPY k db DB 2", "MOVE k 2", "SWAPDB 1 2", "FLUSHDB"]) {
      expect(await client.ask(line), line).not.toHaveProperty("error");
    }
  });

  it("cannot use what all databases share", async () => {
    const { login } = await bound();
    const client = await login("SELECT 1");
    const lines = ["MONITOR", "ACL SETUSER u alldbs", "SLOWLOG GET", "CONFIG GET requirepass"];
    for (const line of [
      ...lines,
      "FUNCTION FLUSH",
      "RINGLET EXPORT check",
      "RINGLET COUNT-FLAGS",
    ]) {
      expect(await client.ask(line), line).toEqual({ error: expect.stringMatching(/^NOPERM/) });
    }
    expect(await client.ask("CONFIG GET proto-max-bulk-len")).toHaveLength(2);
  });

  it("receives only the keyspace notifications of its databases", async () => {
    const { admin, login, received } = await bound();
    await admin.ask("CONFIG SET notify-keyspace-events KEA");
    const client = await login();
    for (const line of ["SUBSCRIBE __keyevent@0__:set", "PUBLISH __keyspace@0__:k set"]) {
      expect(await client.ask(line), line).toEqual({ error: expect.stringMatching(/^NOPERM/) });
    }
    await client.ask("PSUBSCRIBE *");
    for (const line of ["SET foreign 1", "SELECT 2", "SET own 1"]) await admin.ask(line);
    const text = await received(client);
    expect(text).toContain("__keyspace@2__:own");
    expect(text).not.toContain("foreign");
  });

  it("is sent invalidations only for its databases", async () => {
    const { admin, login, received } = await bound();
    const reader = await login("HELLO 3", "SELECT 1", "CLIENT TRACKING ON", "GET k");
    const listener = await login("HELLO 3", "CLIENT TRACKING ON BCAST");
    for (const line of ["SET k 1", "FLUSHDB"]) await admin.ask(line);
    expect([await received(reader), await received(listener)]).toEqual(["", ""]);
    for (const line of ["SELECT 1", "SET k 1"]) await admin.ask(line);
    for (const client of [reader, listener]) expect(await received(client)).toContain("$1\r\nk\r");
    await admin.ask("FLUSHDB");
    for (const client of [reader, listener]) expect(await received(client)).toContain("invalidate");
  });
});

describe("selectors", () => {
  const RULES = "~* +@all db=1 (~public:* +@read +select db=2)";

  it("apply in their own databases on the kernel's fast path", async () => {
    const client = await (await withUser(RULES.replace("db=1", "db=0,1"))).login();
    const lines = "DEL k,SELECT 1,INCR k,SELECT 2,INCR k,GET k,STRLEN public:k,SELECT 1,INCR k";
    client.send(...lines.split(",").map((line) => line.split(" ")));
    expect(client.take().match(/^\S+/gm)!.join(" ")).toBe(
      ":0 +OK :1 +OK -NOPERM -NOPERM :0 +OK :2",
    );
  });

  it("follow SELECT in transactions and scripts", async () => {
    const client = await (await withUser(RULES)).login("SELECT 1", "MULTI", "SELECT 2");
    expect(await client.ask("SET k 1")).toHaveProperty("error");
    await client.ask("DISCARD");
    const script = "redis.call('select', 2) return redis.pcall('get', ARGV[1])";
    expect(client.run("EVAL", script, "0", "k")).toHaveProperty("error");
    expect(client.run("EVAL", script, "0", "public:k")).toBe(null);
  });

  it("limit search to the keys of the selected database", async () => {
    const { admin, login } = await withUser(RULES);
    for (const line of ["SELECT 2", "FT.CREATE all SCHEMA f TAG"]) await admin.ask(line);
    expect(await (await login("SELECT 2")).ask("FT.SEARCH all *")).toEqual({
      error: expect.stringMatching(/^NOPERM/),
    });
  });

  it("can grant an administrative command", async () => {
    const { node, admin, login } = await withUser(">x ~* +@all db=1 (+config|get)");
    expect(await (await login()).ask("CONFIG GET maxmemory")).toHaveLength(2);
    const isOperator = () => operatorsOf(node.served.dispatcher).accepts(Buffer.from("u:x"));
    expect(await isOperator()).toBe(false);
    await admin.ask("ACL SETUSER u alldbs");
    expect(await isOperator()).toBe(true);
  });
});

it("PUBSUB hides the notification channels of other databases", async () => {
  const { connect, login } = await withUser("~* &* +@all db=1");
  await connect("AUTH pw", "SUBSCRIBE __keyspace@0__:secret news");
  const client = await login();
  expect(await client.ask("PUBSUB CHANNELS")).toEqual(["news"]);
  expect(await client.ask("PUBSUB NUMSUB __keyspace@0__:secret")).toContain(0);
});

describe("a narrower binding", () => {
  it("applies to open connections and queued commands", async () => {
    const { admin, login } = await withUser("~* &* +@all db=1,2");
    const plain = await login("SELECT 1", "GET k");
    const queuing = await login("SELECT 1", "MULTI", "SET k 1", "SELECT 2");
    const staying = await login("SELECT 1", "MULTI", "SELECT 2", "SET k 1");
    await admin.ask("ACL SETUSER u db=2");
    expect(await plain.ask("GET k")).toEqual(DENIED);
    expect(await queuing.ask("EXEC")).toEqual({ error: expect.stringMatching(/^EXECABORT/) });
    expect(await staying.ask("EXEC")).toEqual(["OK", "OK"]);
  });

  it("closes the streams and blocked commands of a lost database", async () => {
    const { admin, login } = await withUser("~* &* +@all db=1,2");
    const follow = (from: number, to: number) =>
      login("HELLO 3", `SELECT ${from}`, "RINGLET CHANGES PREFIX k", `SELECT ${to}`);
    const [lost, kept] = [await follow(1, 2), await follow(2, 1)];
    const subscriber = await login("SUBSCRIBE __keyspace@1__:k");
    const blocked = await login("SELECT 1");
    blocked.send(["BLPOP", "k", "0"]);
    await admin.ask("ACL SETUSER u db=2");
    expect([lost, subscriber, blocked, kept].map(({ closed }) => closed)).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  it("of a renewed ticket applies at once", async () => {
    const { connect, ticket, received } = start(UNSIGNED_TICKETS);
    const admin = await connect("AUTH pw", "CONFIG SET notify-keyspace-events KEA", "SELECT 1");
    const client = await connect(`AUTH ${ticket(ALL_KEYS)}`, "HELLO 3", "SELECT 1", "GET k");
    const pushes = ["PSUBSCRIBE *", "SUBSCRIBE __keyspace@1__:k", "RINGLET CHANGES PREFIX k"];
    for (const line of pushes) await client.ask(line);
    await client.ask(`AUTH ${ticket({ ...ALL_KEYS, databases: [2] })}`);
    await admin.ask("SET k 1");
    expect(await received(client)).toBe("");
    expect(await client.ask("GET k")).toEqual(NO_DATABASE);
  });
});

describe("a saved session", () => {
  const prints = { password: "", keys: new Map([["", ""]]) };
  const newest = (node: TestNode) => [...node.served.dispatcher.clients].at(-1)!;
  const save = (node: TestNode) =>
    JSON.parse(JSON.stringify(saveSession(node.served.dispatcher, newest(node) as never, prints)));

  it("keeps the binding of its ticket, which earlier releases take as expired", async () => {
    const { node, connect, ticket } = start(UNSIGNED_TICKETS);
    await connect(`AUTH ${ticket({ ...ALL_KEYS, databases: [1] })}`, "SELECT 1");
    const saved = save(node);
    expect(saved.login.expiresAt).toBe(0);
    const client = await connect();
    expect(restoreSession(node.served.dispatcher, newest(node), saved, prints)).toBeUndefined();
    expect(await client.ask("GET k")).toBe(null);
    expect(await client.ask("SELECT 0")).toEqual(NO_DATABASE);
  });

  it.each(["RINGLET CHANGES PREFIX k", "SUBSCRIBE __keyspace@1__:k"])(
    "does not resume %s after its user has lost the database",
    async (line) => {
      const { node, admin, login, connect } = await withUser("~* &* +@all db=1");
      await login("HELLO 3", "SELECT 1", line);
      const saved = save(node);
      const restore = async () => {
        await connect();
        return restoreSession(node.served.dispatcher, newest(node), saved, prints);
      };
      expect(await restore()).toBeUndefined();
      await admin.ask("ACL SETUSER u db=2");
      expect(await restore()).toBe("user");
    },
  );
});

it("a ticket with an invalid binding is refused", () => {
  for (const databases of [1, ["1"], [-1], [1.5], null]) {
    expect(readGrant({ databases })).toMatch(/must be a list of at most 256 database numbers/);
  }
  expect(readGrant({ admin: true, databases: [1] })).toMatch(/cannot be combined/);
  expect((readGrant({ read: ["*"] }) as Grant).claim).not.toHaveProperty("databases");
});
