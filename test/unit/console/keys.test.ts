// Tests how the key browser finds keys and reads their values.
import fc from "fast-check";
import { expect, it } from "vitest";
import { bytesOf, shown } from "../../../src/client/text/bytes.ts";
import { type Command, Connection } from "../../../src/console/data/connection.ts";
import { findKeys } from "../../../src/console/data/key-search.ts";
import { readKey } from "../../../src/console/data/read-key.ts";
import type { Page } from "../../../src/console/data/use-pages.ts";
import { openSession } from "./local-database.ts";

/** Resolves to the names on each page of a search. */
async function pagesOf(connection: Connection, text: string, type = ""): Promise<string[][]> {
  const pages: string[][] = [];
  let page: Page<{ name: string }> | undefined = await findKeys(connection, { text, type });
  for (; page !== undefined; page = await page.next?.()) {
    pages.push(page.items.map(({ name }) => name));
  }
  return pages;
}

async function connectionWith(...names: string[]): Promise<Connection> {
  const { connection } = await openSession();
  await connection.read(...names.map((name) => ["SET", name, "v"]));
  return connection;
}

/** Returns a connection on which one command fails, as for a user with limited rights. */
function refusing(connection: Connection, refused: string): Connection {
  return new (class extends Connection {
    readonly database = 0;
    async send(commands: readonly Command[]) {
      const replies = await connection.send(commands);
      return replies.map((reply, i) =>
        commands[i]!.join(" ").startsWith(refused) ? { error: "NOPERM" } : reply,
      );
    }
  })();
}

it("finds every key first by the name that the list shows", async () => {
  const { connection } = await openSession();
  const names = fc.string({ unit: fc.constantFrom(..."ab*?[]^-\\\"' \n\xff"), maxLength: 5 });
  await fc.assert(
    fc.asyncProperty(names, async (name) => {
      await connection.read(["SET", name, "v"]);
      const { items } = await findKeys(connection, { text: shown(name), type: "" });
      expect(items[0]).toEqual({ name, type: "string" });
    }),
  );
});

it.each([
  ["arr[1]", [["arr[1]"], ["arr1"]]],
  ["arr[12]", [["arr1"]]],
  ["arr\\[*", [["arr[1]"]]],
  ["App\\Models\\User:1", [["App\\Models\\User:1"]]],
  ["App\\Models\\User:*", [["App\\Models\\User:1"]]],
  ["App\\\\Models\\\\*", [["App\\Models\\User:1"]]],
  ["App\\\\Models\\\\User:1", [["App\\Models\\User:1"]]],
  ["*", [["*"], ['"a"b"', '"q"', "App\\Models\\User:1", "arr1", "arr[1]"]]],
  ["", [['"a"b"', '"q"', "*", "App\\Models\\User:1", "arr1", "arr[1]"]]],
  ['"q"', [['"q"']]],
  ['"a"b"', [['"a"b"']]],
])("the search %s finds the key of that name, and then the matches", async (text, pages) => {
  const connection = await connectionWith(
    "arr[1]",
    "arr1",
    "App\\Models\\User:1",
    "*",
    '"q"',
    '"a"b"',
  );
  expect(await pagesOf(connection, text)).toEqual(pages);
  expect((await pagesOf(connection, text, "hash")).flat()).toEqual([]);
});

it("a name needs no right to scan, and a pattern no right to the key of that name", async () => {
  const connection = await connectionWith("arr[1]", "arr1");
  const named = await findKeys(refusing(connection, "SCAN"), { text: "arr[1]", type: "" });
  expect(named.items).toEqual([{ name: "arr[1]", type: "string" }]);
  expect(await pagesOf(refusing(connection, "TYPE arr[1]"), "arr[1]")).toEqual([["arr1"]]);
});

it("reads the type that a key has now, and reports a deleted key", async () => {
  const { connection, run } = await openSession();
  const read = async () => (await readKey(connection, "k")).items;
  await run("SET k old");
  expect(await read()).toEqual([{ type: "string", size: 3, expiresAt: null, rows: [["old"]] }]);
  await run("DEL k", "SADD k new");
  expect(await read()).toEqual([{ type: "set", size: 1, expiresAt: null, rows: [["new"]] }]);
  await run("DEL k");
  await expect(read()).rejects.toThrow("has been deleted");
});

it("indents JSON with joined emoji, and escapes only its invisible characters", async () => {
  const { connection } = await openSession();
  const document = { job: "👩‍💻", hidden: "a\u202e\u200b\u0085\u{e0041}\n" };
  await connection.read(["JSON.SET", "k", "$", bytesOf(JSON.stringify(document))]);
  const [text] = (await readKey(connection, "k")).items[0]!.rows[0]!;
  expect(text).toBe(
    '{\n  "job": "👩‍💻",\n  "hidden": "a\\u202e\\u200b\\u0085\\udb40\\udc41\\n"\n}',
  );
  expect(JSON.parse(text!)).toEqual(document);
});

it("shows the fields and values of a stream in separate cells, in pages of whole entries", async () => {
  const { connection } = await openSession();
  const ids = Array.from({ length: 101 }, (_, i) => `1-${i}`);
  await connection.read(...ids.map((id) => ["XADD", "k", id, "a: b", "c", "a", "b: c"]));
  const first = await readKey(connection, "k");
  const last = await first.next!();
  expect([first, last].flatMap(({ items }) => items[0]!.rows)).toEqual(
    ids.flatMap((id) => [
      [id, "a: b", "c"],
      ["", "a", "b: c"],
    ]),
  );
  expect(last.next).toBeUndefined();
});
