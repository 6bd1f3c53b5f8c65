// Tests streams in the snapshot of a standalone node, both as records and as commands for Redis
// servers.
import { describe, expect, it } from "vitest";
import { RecordTranslator } from "../../../src/native-snapshot/commands/record-commands.ts";
import { checkRecord } from "../../../src/native-snapshot/snapshot-body.ts";
import { Harness } from "../store/harness.ts";
import { recordsOf } from "./sent-streams.ts";

function fill(harness: Harness): void {
  for (let i = 1; i <= 5; i++) harness.run("XADD", "s", `${i}-1`, "f", `v${i}`, "g", "w");
  harness.run("XDEL", "s", "5-1");
  harness.run("XGROUP", "CREATE", "s", "group", "0");
  harness.run("XREADGROUP", "GROUP", "group", "ann", "COUNT", "2", "STREAMS", "s", ">");
  harness.run("XGROUP", "CREATE", "s", "other", "3-1");
  harness.run("XGROUP", "CREATECONSUMER", "s", "other", "bob");
  harness.run("XGROUP", "CREATE", "empty", "g", "$", "MKSTREAM");
}

const QUESTIONS = ["s", "empty"].flatMap((key) => [
  ["XRANGE", key, "-", "+"],
  ["XINFO", "GROUPS", key],
]);

describe("a stream in a snapshot", () => {
  it("passes record validation", async () => {
    const harness = new Harness({ types: true });
    fill(harness);
    for (const frame of await recordsOf(harness.store))
      expect(() => checkRecord(frame)).not.toThrow();
  });

  it("is rebuilt from commands with its entries, groups and pending entries", async () => {
    const harness = new Harness({ types: true });
    fill(harness);
    const other = new Harness({ types: true });
    const translator = new RecordTranslator(() => 0);
    for (const frame of await recordsOf(harness.store)) {
      for (const command of [...translator.translate(frame)].flatMap(({ commands }) => commands)) {
        expect(other.raw(...command)).not.toMatch(/^-/);
      }
    }
    for (const question of QUESTIONS) {
      expect(other.run(...question), question.join(" ")).toEqual(harness.run(...question));
    }
    const pending = ["XPENDING", "s", "group", "-", "+", "10"];
    const idOf = (reply: unknown) =>
      (reply as [string, string, number, number][]).map(([id, consumer, , count]) => [
        id,
        consumer,
        count,
      ]);
    expect(idOf(other.run(...pending))).toEqual(idOf(harness.run(...pending)));
    // The ID of the last entry still counts although the entry was deleted.
    expect(other.raw("XADD", "s", "5-1", "f", "v")).toMatch(
      /^-ERR The ID specified in XADD is equal or smaller/,
    );
  });
});
