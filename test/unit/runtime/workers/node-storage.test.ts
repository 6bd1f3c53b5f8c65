// The storage of a node whose application has called deleteAll().
import { expect, it } from "vitest";
import { NodeStorage } from "../../../../src/runtime/workers/node-storage.ts";
import type { ObjectStorage } from "../../../../src/runtime/workers/platform.ts";

it("an erased node can neither create its tables again nor write to those of the next node", () => {
  let hasTables = true;
  const executed: string[] = [];
  const exec = (query: string) => {
    if (query.includes("sqlite_master")) return hasTables ? [{}] : [];
    executed.push(query);
    return [];
  };
  const { sql } = new NodeStorage({ sql: { exec } } as unknown as ObjectStorage, () => false);
  sql.exec("INSERT before");
  hasTables = false;
  expect(() => sql.exec("CREATE TABLE IF NOT EXISTS ringlet_log")).toThrow("deleted");
  hasTables = true;
  expect(() => sql.exec("INSERT after")).toThrow("deleted");
  expect(executed).toEqual(["INSERT before"]);
});
