// Tests a live migration from a Ringlet source, from the first copy to the cut-over.
import { isDeepStrictEqual } from "node:util";
import { beforeEach, describe, expect, it } from "vitest";
import { type FakeSide, MigrationUnderTest } from "./outbound-under-test.ts";

const VERIFIED = /has every write of source:1\. The keys were verified/;

let migration: MigrationUnderTest;
let source: FakeSide;
let target: FakeSide;

beforeEach(() => {
  migration = new MigrationUnderTest();
  ({ source, target } = migration);
  source.run("SELECT 1", "SET other 1", "SELECT 0");
  source.run("SET text one PX 3600000", "HSET hash a 1", "RPUSH list a b", "ZADD scores 1 a");
});

const caughtUp = () => migration.until(() => isDeepStrictEqual(target.contents, source.contents));

/** Runs `task` once, before the first command to `side` that matches `pattern`. */
function onceBefore(side: FakeSide, pattern: RegExp, task: () => void): void {
  side.fault = (line) => {
    if (!pattern.test(line)) return;
    side.fault = () => undefined;
    task();
  };
}

describe("the first copy", () => {
  it("has the keys of every database, with their expiry times", async () => {
    await migration.follow();
    expect(Object.keys(target.contents)).toHaveLength(5);
    expect(target.contents).toEqual(source.contents);
  });

  it("has a key that is written while its old value is on the way", async () => {
    onceBefore(target, /^\S+ text /, () => source.run("SET text two"));
    await migration.follow();
    await caughtUp();
    expect(target.run("GET text")).toBe("two");
  });

  it("does not start on a target that has keys", async () => {
    target.run("SET own 1");
    migration.start();
    expect(await migration.ended()).toMatchObject({
      message: expect.stringContaining("Nothing was changed"),
    });
    expect(target.run("KEYS *")).toEqual(["own"]);
  });

  it("deletes the keys of the target with --replace", async () => {
    target.run("SET own 1");
    await migration.follow(true);
    expect(target.contents).toEqual(source.contents);
  });

  it("is deleted if the migration is interrupted", async () => {
    await migration.follow();
    migration.stop();
    expect(await migration.ended()).toMatchObject({ code: "MIGRATION_INTERRUPTED" });
    expect([target.contents, target.marker("state")]).toEqual([{}, "failed"]);
  });
});

describe("the target follows", () => {
  it.each([
    ["new and changed keys", ["SET new 1", "HSET hash b 2", "LPOP list"]],
    ["deleted and renamed keys", ["DEL hash", "RENAME list queue"]],
    ["expiry times", ["PERSIST text", "PEXPIRE hash 3600000"]],
    ["a flush", ["FLUSHDB", "SET new 1"]],
    ["a swap of databases", ["SWAPDB 0 1"]],
  ])("%s", async (_, writes) => {
    await migration.follow();
    source.run(...writes);
    expect(target.contents).not.toEqual(source.contents);
    await caughtUp();
  });

  it("the writes that the source has accepted while it was unreachable", async () => {
    await migration.follow();
    source.isReachable = false;
    source.closeConnections();
    source.run("SET new 1", "DEL hash");
    await migration.until(() => target.marker("detail").includes("disconnected"));
    source.isReachable = true;
    await caughtUp();
  });
});

describe("the cut-over", () => {
  it("includes the last write before the pause, and leaves the source paused", async () => {
    await migration.follow();
    onceBefore(source, /^CLIENT PAUSE/, () => source.run("SET last 1"));
    expect(await migration.cutOver()).toMatch(VERIFIED);
    expect(target.run("GET last")).toBe("1");
    expect(target.contents).toEqual(source.contents);
    expect([source.isPaused, target.marker("state")]).toEqual([true, "complete"]);
  });

  it("is cancelled by a write during the pause, and can be repeated", async () => {
    await migration.follow();
    // The pause is extended to hours after the last keys have been compared.
    onceBefore(source, /^CLIENT PAUSE \d{7}/, () => source.run("CLIENT UNPAUSE", "SET late 1"));
    expect(await migration.cutOver()).toMatch(/cancelled.*has accepted a write/);
    expect([source.isPaused, migration.result]).toEqual([false, undefined]);
    expect(await migration.cutOver()).toMatch(VERIFIED);
    expect(target.run("GET late")).toBe("1");
  });

  it("needs --force if the source refuses the pause", async () => {
    source.fault = (line) => (/^CLIENT PAUSE/.test(line) ? { error: "NOPERM no" } : undefined);
    await migration.follow();
    expect(await migration.cutOver()).toMatch(/cancelled.*add --force/);
    expect(await migration.cutOver("force")).toMatch(/not paused.*not verified/);
    expect(target.contents).toEqual(source.contents);
  });
});

describe("a failing target", () => {
  const writesOf = (key: string) => new RegExp(`^(SET|RESTORE) ${key} `);

  it("stops the migration at a key that it refuses, and loses the incomplete copy", async () => {
    target.fault = (line) => (writesOf("text").test(line) ? { error: "OOM no memory" } : undefined);
    migration.start();
    expect(await migration.ended()).toMatchObject({
      code: "MIGRATION_COMMAND_REFUSED",
      message: expect.stringMatching(/cannot store the key "text".*OOM.*copy was deleted/),
    });
    expect([target.contents, target.marker("state")]).toEqual([{}, "failed"]);
  });

  it.each([
    ["an election", { error: "CLUSTERDOWN no leader" }, "refused"],
    ["a connection that stays silent", "hang", "does not answer"],
  ] as const)("receives a key again after %s", async (_, fault, reason) => {
    await migration.follow();
    let attempts = 0;
    target.fault = (line) => (writesOf("new").test(line) && ++attempts === 1 ? fault : undefined);
    source.run("SET new 1");
    await migration.until(() => migration.notes.includes("the target is available again"));
    expect(attempts).toBe(2);
    expect(migration.notes.join("\n")).toContain(`the target at target:1 ${reason}`);
    expect(target.contents).toEqual(source.contents);
  });

  it("receives all keys again if it has lost them", async () => {
    await migration.follow();
    target.closeConnections();
    target.run("FLUSHALL");
    await caughtUp();
    expect(migration.notes.join("\n")).toContain("the target may have lost writes");
  });

  it("stops the migration if it stays unreachable", async () => {
    await migration.follow();
    target.isReachable = false;
    target.closeConnections();
    expect(await migration.ended()).toMatchObject({
      code: "MIGRATION_TARGET_LOST",
      message: expect.stringContaining("do not use it"),
    });
  });
});

describe("the verification", () => {
  it.each([
    ["has another value", "HSET hash a wrong"],
    ["has lost its expiry time", "PERSIST text"],
    ["is missing", "DEL list"],
  ])("copies a key again that %s", async (_, damage) => {
    await migration.follow();
    target.run(damage);
    expect(await migration.cutOver()).toMatch(`"${damage.split(" ")[1]}"`);
    expect(migration.result).toMatch("has every write");
    expect(target.contents).toEqual(source.contents);
  });

  it("cancels the cut-over if the target acknowledges a key without storing it", async () => {
    target.fault = (line) => (/^(SET|RESTORE) text /.test(line) ? "lose" : undefined);
    await migration.follow();
    expect(await migration.cutOver()).toMatch(/cancelled.*"text".*still differs/);
    expect([source.isPaused, migration.result]).toEqual([false, undefined]);
  });

  it("cancels the cut-over for a key that only the target has, and leaves that key", async () => {
    await migration.follow();
    target.run("SET foreign 1");
    expect(await migration.cutOver()).toMatch(
      /cancelled.*may have written to the target.*"foreign"/,
    );
    expect([source.isPaused, target.run("GET foreign")]).toEqual([false, "1"]);
  });
});
