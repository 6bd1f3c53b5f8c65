/**
 * Tests that a client whose ticket covers only some keys cannot reach the other keys with any
 * command. The same commands go to two nodes that differ only in the forbidden keys. The client
 * must not be able to tell the nodes apart or to change those keys.
 */
import { describe, expect, it } from "vitest";
import type { CommandRow } from "../../../src/engine/command-table.ts";
import { type Grant, readGrant } from "../../../src/engine/permissions/grant.ts";
import { Tickets } from "../../../src/server/tickets/tickets.ts";
import { Random } from "../../fuzz/random.ts";
import { settle, type TestClient, TestNode } from "./node-under-test.ts";

const OWN: readonly (readonly string[])[] = [
  ["SET", "own:text", "hello"],
  ["SET", "own:count", "5"],
  ["HSET", "own:hash", "field", "1"],
];
const FOREIGN: readonly (readonly string[])[] = [
  ["SET", "other:text", "hidden"],
  ["SET", "other:count", "7"],
  ["HSET", "other:hash", "field", "hidden"],
  ["SET", "other:hidden", "1"],
  ["SET", "own", "hidden"],
];

/** Words that commands are made of: keys of both kinds, patterns, numbers, options. */
const WORDS = [
  ...["own:text", "own:count", "own:hash", "own:none", "other:text", "other:count", "other:hash"],
  ...[
    "own",
    "other:none",
    "own:*",
    "other:*",
    "*",
    "o*",
    "[o]*",
    "own:*\\",
    "",
    "0",
    "1",
    "2",
    "-1",
  ],
  ...["MATCH", "COUNT", "GET", "SET", "DB", "REPLACE", "NX", "XX", "KEEPTTL", "PX", "AND", "NOT"],
  ...["LEN", "IDX", "u8", "field", "TYPE", "string", "SAMPLES", "DEL", "STATUS", "FOLLOW", "ASYNC"],
  ...["KEY", "PREFIX", "VALUES", "FROM", "other:", "own:", "PROPOSE", "map", "json"],
];

/** Commands that do tell of others' keys, to who may read them. */
const TELLING: readonly string[] = [
  ...["KEYS *", "KEYS o*", "KEYS [o]*", "KEYS own*", "DBSIZE", "GET other:text"],
  ...["SCAN 0 COUNT 1000", "SCAN 0 MATCH own:* COUNT 1000 MATCH *", "SCAN 0 MATCH o* COUNT 1000"],
  ...["MGET own:text other:text", "HGETALL other:hash", "EXISTS own:text own", "STRLEN own"],
  ...[
    "LCS own:text other:text",
    "BITOP OR own:made own:text other:text",
    "COPY other:text own:copy",
  ],
  ...["MEMORY USAGE other:text", "OBJECT ENCODING other:text", "SET other:text own KEEPTTL GET"],
  ...["RINGLET DIGEST", "INFO keyspace"],
  ...["RINGLET CHANGES KEY other:hidden:touched", "RINGLET CHANGES PREFIX other:"],
  ...["RINGLET CHANGES PREFIX own: PREFIX o", "RINGLET CHANGES KEY own:text VALUES PREFIX other:h"],
];

/** Commands of each name that are tried. */
const TRIES = 20;

function grantOf(claim: object): Grant {
  const grant = readGrant(claim);
  if (typeof grant === "string") throw new Error(grant);
  return grant;
}

/** A node that asks for tickets, with keys that the client may not touch, or without. */
class Guarded extends TestNode {
  readonly #admin: TestClient;

  constructor(hasForeign: boolean) {
    super({}, new Tickets({ audiences: [] }));
    this.#admin = this.enter({ admin: true });
    for (const command of [...OWN, ...(hasForeign ? FOREIGN : [])]) this.#admin.run(...command);
  }

  /** A client that has come in with a ticket of this claim. */
  enter(claim: object): TestClient {
    const client = this.connect();
    const sessions = [...this.served.dispatcher.clients].map(({ session }) => session);
    sessions.at(-1)!.admit({ subject: "", expiresAt: Infinity, grant: grantOf(claim), print: "" });
    return client;
  }

  get rows(): readonly CommandRow[] {
    return [...this.served.dispatcher.table.allRows()];
  }

  /**
   * Writes a key that the client may not read, and takes it away again: who follows keys must not
   * hear of it.
   */
  touchForeign(): void {
    this.#admin.run("SET", "other:hidden:touched", "1");
    this.#admin.run("DEL", "other:hidden:touched");
  }

  /** Returns all data except the client's own keys. */
  foreign(): unknown {
    const keys = (this.#admin.run("KEYS", "*") as string[]).filter((key) => !/^own:/.test(key));
    return keys.sort().map((key) => {
      const type = this.#admin.raw("TYPE", key);
      const read = type.includes("hash") ? "HGETALL" : "GET";
      return [key, this.#admin.raw(read, key), this.#admin.raw("PTTL", key)];
    });
  }
}

/**
 * Sends commands to two nodes as a client with this claim, and says whether replies and pushes tell
 * of keys that only one of them has.
 */
async function tells(
  nodes: readonly Guarded[],
  claim: object,
  sent: readonly (readonly string[])[],
): Promise<boolean> {
  const seen: string[] = [];
  for (const node of nodes) {
    const client = node.enter(claim);
    client.send(...sent);
    await settle();
    node.touchForeign();
    await node.runtime.advance(1);
    client.hangUp();
    seen.push(client.take());
  }
  // SCAN tells a place in the table, which depends on all keys: of it, only what it must not tell
  // is looked at.
  const hasPlace = sent.some(([name]) => name!.toLowerCase() === "scan");
  return seen[0]!.includes("hidden") || (seen[0] !== seen[1] && !hasPlace);
}

/** Commands of one client, in protocol 3, alone and in a transaction. */
const asSent = (text: string) => {
  const command = text.split(" ");
  return [
    [["HELLO", "3"], command],
    [["HELLO", "3"], ["MULTI"], command, ["EXEC"]],
  ];
};

it.each(TELLING)("a client that may read all keys learns about them through %s", async (text) => {
  const nodes = [new Guarded(true), new Guarded(false)];
  expect(await tells(nodes, { read: ["*"], write: ["*"], admin: true }, asSent(text)[0]!)).toBe(
    true,
  );
});

describe.each([
  ["reads and writes", { read: ["own:*"], write: ["own:*"] }],
  ["reads", { read: ["own:*"] }],
  ["writes", { write: ["own:*"] }],
])("a client that %s its own keys", (_, claim) => {
  const random = new Random(7);
  const [full, bare] = [new Guarded(true), new Guarded(false)];
  const before = [full.foreign(), bare.foreign()];

  /**
   * A command as it is, in a transaction, or under a number; in protocol 3 where it may have
   * pushes.
   */
  function wrapped(row: CommandRow, command: readonly string[]): (readonly string[])[] {
    const hello = row.fullName.startsWith("ringlet|") ? [["HELLO", "3"]] : [];
    switch (random.below(6)) {
      case 0:
        return [...hello, ["MULTI"], command, ["EXEC"]];
      case 1: {
        const resume = ["RINGLET", "RESUME", `a series with the number ${++series}`];
        return [...hello, resume, ["RINGLET", "ONCE", "1", ...command]];
      }
      default:
        return [...hello, command];
    }
  }
  let series = 0;

  it.each(TELLING)("learns nothing about other keys through %s", async (text) => {
    for (const sent of asSent(text)) expect(await tells([full, bare], claim, sent)).toBe(false);
    expect([full.foreign(), bare.foreign()]).toEqual(before);
  });

  it.each(full.rows.map((row) => [row.fullName, row] as const))(
    "cannot read or change other keys with %s",
    async (name, row) => {
      for (let i = 0; i < TRIES; i++) {
        const more = Array.from({ length: random.below(6) }, () => random.pick(WORDS));
        const sent = wrapped(row, [...name.split("|"), ...more]);
        if (await tells([full, bare], claim, sent)) {
          expect.fail(`${sent.join(" / ")} tells others' keys`);
        }
      }
      expect([full.foreign(), bare.foreign()]).toEqual(before);
    },
  );
});

it.each([
  [{ read: ["own:*"] }, "GET own:text", "SET own:text x"],
  [{ read: ["own:*"] }, "EXISTS own:text", "INCR own:count"],
  [{ write: ["own:*"] }, "SET own:text x", "GET own:text"],
  [{ write: ["own:*"] }, "SET own:text get", "SET own:text x GET"],
  [{ write: ["own:*"] }, "DEL own:none", "GETDEL own:text"],
  [{ read: ["own:text"], write: ["own:*"] }, "COPY own:text own:b", "COPY own:count own:b"],
  [{ read: ["*"], commands: ["@hash"] }, "HGET own:hash field", "GET own:text"],
  [{ read: ["*"], write: ["*"] }, "DBSIZE", "CONFIG GET requirepass"],
  [
    { read: ["own:*"], commands: ["get"] },
    "CONFIG GET proto-max-bulk-len client-query-buffer-limit",
    "CONFIG GET proto-max-bulk-len requirepass",
  ],
  [{ read: ["own:*"], commands: ["get"] }, "CONFIG GET Proto-Max-Bulk-Len", "CONFIG GET *"],
  [{ admin: true, commands: ["config|get"] }, "CONFIG GET maxmemory", "CONFIG SET maxmemory 0"],
])("the claim %j allows %s, and not %s", (claim, allowed, refused) => {
  const client = new Guarded(false).enter(claim);
  expect(client.raw(...allowed.split(" "))).not.toMatch(/^-/);
  expect(client.raw(...refused.split(" "))).toMatch(/^-NOPERM /);
});
