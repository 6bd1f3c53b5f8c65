/** Breaks the code that copies from a Redis server. No copy with a difference may count as complete. */
import { afterAll, describe, expect, it, type TestContext } from "vitest";
import { DeferredExpiry } from "../../../src/migration/replication/deferred-expiry.ts";
import { SourcePause } from "../../../src/migration/replication/source-pause.ts";
import { TargetWriter } from "../../../src/migration/replication/target-writer.ts";
import { breadth } from "../../breadth.ts";
import { until } from "../helpers/until.ts";
import { askMigration, FOLLOWING, startMigration } from "../migration/migration.ts";
import { askOnce, type Command, connected, HOST } from "./connection.ts";
import type { Deployment, Mode } from "./deployment.ts";
import { edited, replace, textOf } from "./faults.ts";
import { Pool } from "./pool.ts";
import { LATER } from "./samples.ts";
import { expectedVerdict, verdictOf } from "./verdict.ts";

const KEYS: readonly Command[] = [
  ["SET", "lease", "value-a", "PXAT", LATER],
  ["SADD", "team", "member-a", "member-b"],
  ["XADD", "events", "1-1", "f", "entry-a"],
  ["XGROUP", "CREATE", "events", "workers", 0],
];

/** Replaces a text in every command that the target gets. */
function editCommands(from: string, to: string): void {
  replace(TargetWriter, "sendRun", (send, run) =>
    send({ ...run, requests: edited(run.requests, from, to) }),
  );
  replace(TargetWriter, "send", (send, command: Uint8Array[], original) =>
    send(
      command.map((word) => edited(word, from, to)),
      original,
    ),
  );
}

const dropCommandsOn = (key: string): void =>
  replace(
    TargetWriter,
    "send",
    (send, command, original) => textOf(command[1]) === key || send(command, original),
  );

const OF_SNAPSHOT: [fault: string, report: string, inject: () => void][] = [
  ["changes a byte", '"lease" (different)', () => editCommands("value-a", "value-b")],
  ["drops an element", '"team" (different)', () => editCommands("member-a", "member-b")],
  ["drops a key", '"events" (missing)', () => dropCommandsOn("events")],
  ["changes an expiry", '"lease" (different)', () => editCommands("PXAT", "EXAT")],
];
const FAULTS = OF_SNAPSHOT.slice(0, breadth(1, Number.POSITIVE_INFINITY));

const REPAIRED = "copied again from the source, and then verified";

const JOIN: Command = ["RINGLET", "MIGRATION", "JOIN"];

const pool = new Pool();
afterAll(() => pool.stop());

async function filledPair(context: TestContext, to: Mode): Promise<[Deployment, Deployment]> {
  const [source, target] = [await pool.get(context, "redis"), await pool.get(context, to)];
  await connected(source, (one) => one.askAll([["CLIENT", "UNPAUSE"], ["FLUSHALL"], ...KEYS]));
  return [source, target];
}

describe.for(breadth<Mode[]>(["standalone"], ["standalone", "strict", "ring"]))(
  "the cut-over to %s",
  (to) => {
    async function following(context: TestContext) {
      const [source, target] = await filledPair(context, to);
      await startMigration(source, target, "--replace").shows(FOLLOWING);
      const cutOver = (...flags: string[]) => askMigration("cutover", target, ...flags);
      return { source, target, cutOver };
    }

    /** Writes to the source between the comparison of all keys and the pause. */
    function beforePause(source: Deployment, ...commands: Command[]): void {
      let writes: Promise<unknown> | undefined;
      replace(SourcePause, "hold", async (hold, ms) => {
        await (writes ??= connected(source, (one) => one.askAll(commands)));
        return hold(ms);
      });
    }

    it.for(FAULTS)("repairs the key if the copy %s", async ([, report, inject], context) => {
      inject();
      const { source, target, cutOver } = await following(context);
      expect(await cutOver()).toContain(`1 key was ${REPAIRED}: ${report}`);
      expect(await verdictOf(source, target)).toEqual(expectedVerdict([]));
    });

    it("repairs the writes that are dropped between the comparison and the pause", async (context) => {
      const { source, target, cutOver } = await following(context);
      dropCommandsOn("team");

      const moves: Command[] = [
        ["COPY", "team", "other", "DB", 1],
        ["MOVE", "team", 2],
      ];
      beforePause(source, ["SREM", "team", "member-a"], ...moves);
      // A key that only the target has may be a client's.
      expect(await cutOver()).toMatch(/^failed: .*1 key differs: "team" \(extra\)/);
      await connected(target, (one) => one.askAll([JOIN, ["DEL", "team"]]));
      const summary = await cutOver();
      expect(summary).toContain(`2 keys were ${REPAIRED}`);
      expect(summary).toContain('"other" in database 1 (missing), "team" in database 2 (missing)');
      expect(await verdictOf(source, target)).toEqual(expectedVerdict([]));
    });

    it("compares a whole database again after a flush", async (context) => {
      const { source, cutOver } = await following(context);
      dropCommandsOn("ASYNC");
      beforePause(source, ["FLUSHDB", "ASYNC"]);
      expect(await cutOver()).toMatch(/^failed: .*3 keys differ: .*\(extra\)/);
    });

    it("is refused if many keys differ, and leaves the source writable", async (context) => {
      const { source, target, cutOver } = await following(context);
      const pairs = Array.from({ length: 101 }, (_, at) => [`extra:${at}`, at]);
      await connected(target, (one) =>
        one.askAll([JOIN, ...pairs.map((pair) => ["SET", ...pair])]),
      );
      expect(await cutOver()).toMatch(/^failed: .* at least 101 keys differ: "extra:/);
      expect(await askOnce(source, "SET", "unpaused", 1)).toBe("OK");
    });

    it("is refused if a key still differs after it was copied again", async (context) => {
      editCommands("value-a", "value-b");
      replace(DeferredExpiry, "defer", (defer, name, command: Uint8Array[]) =>
        defer(
          name,
          command.map((word) => edited(word, "value-a", "value-b")),
        ),
      );
      const { cutOver } = await following(context);
      expect(await cutOver()).toMatch(/^failed: .*"lease" \(different\). It still differs/);
    });

    it("is refused if the expiry times are not restored", async (context) => {
      replace(DeferredExpiry, "restore", async () => {});
      const { cutOver } = await following(context);
      expect(await cutOver()).toMatch(/^failed: .*restored expiry times .*"lease"/);
    });

    it("accepts what a source does not replicate, and keys that have expired", async (context) => {
      const { source, target, cutOver } = await following(context);
      const read = (consumer: string, id: string) =>
        ["XREADGROUP", "GROUP", "workers", consumer, "STREAMS", "events", id] as const;
      await connected(source, (one) =>
        one.askAll([read("a", ">"), read("a", "0"), read("b", ">")]),
      );
      let writes: Promise<unknown> | undefined;
      replace(SourcePause, "hold", async (hold, ms) => {
        const soon = Date.now() + 50;
        writes ??= connected(source, (one) =>
          one.askAll([
            ["SET", "brief", 1, "PXAT", soon],
            ["HSET", "fields", "brief", 1, "lasting", 2],
            ["HPEXPIREAT", "fields", soon, "FIELDS", 1, "brief"],
          ]),
        );
        await writes;
        const positions = await hold(ms);
        await until(() => Date.now() > soon);
        return positions;
      });
      expect(await cutOver()).toContain("The keys were verified against the source");
      expect(await verdictOf(source, target)).toEqual(expectedVerdict([]));
    });
  },
);

describe("REPLICAOF", () => {
  async function follow(context: TestContext) {
    const [source, target] = await filledPair(context, "standalone");
    context.onTestFinished(async () => void (await askOnce(target, "REPLICAOF", "NO", "ONE")));
    await askOnce(target, "REPLICAOF", HOST, source.port);
    let info = "";
    await until(async () => {
      info = (await askOnce(target, "INFO", "replication")) as string;
      return /master_link_status:up|master_link_error/.test(info);
    });
    return { source, target, info };
  }

  it.for(FAULTS)("stops if the copy %s", async ([, report, inject], context) => {
    inject();
    const { target, info } = await follow(context);
    const [key] = report.split(" ");
    expect(info).toContain(`does not equal the source's snapshot: 1 key differs: ${key}`);
    await expect(askOnce(target, "GET", "lease")).rejects.toThrow("MASTERDOWN");
  });

  it.runIf(breadth(false, true))("leaves a dropped write to ringlet compare", async (context) => {
    const { source, target } = await follow(context);
    dropCommandsOn("team");
    await connected(source, (one) =>
      one.askAll([
        ["SREM", "team", "member-a"],
        ["WAIT", 1, 0],
      ]),
    );
    expect((await verdictOf(source, target)).differing).toHaveLength(1);
  });
});
