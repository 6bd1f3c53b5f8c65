/**
 * Tests that strict databases with persistence lose nothing when all members are killed at once.
 * In the default run, search.test.ts and persistence/kill-and-restart.test.ts take the same steps.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { restartHere, startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";

it.each(["always", "everysec"])(
  "strict databases keep their data after all members are killed (--fsync %s)",
  async (fsync) => {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-strict-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const folderOf = (index: number) => join(folder, String(index));
    const cluster = await startInProcess({
      places: places(3),
      processes: [0, 1, 2],
      flags: ["--strict", "all", "--fsync", fsync],
      flagsOf: (index) => ["--data", folderOf(index)],
    });
    await cluster.ready();
    const [first, second, third] = cluster.members;
    const increments = Array.from({ length: 500 }, () => ["INCR", "counter"]);
    await Promise.all(cluster.members.map((member) => member.send(...increments)));
    await first!.send(["RPUSH", "list", "a", "b"], ["SET", "lock", "me", "NX", "PX", "600000"]);
    await Promise.all(cluster.members.map((member) => member.kill()));
    expect(readdirSync(folderOf(0)).some((name) => name.startsWith("strict-log-"))).toBe(true);
    await restartHere(...cluster.members);
    await cluster.ready();
    const all = [
      ["INCR", "counter"],
      ["LRANGE", "list", "0", "-1"],
      ["SET", "lock", "you", "NX"],
    ];
    expect(await second!.send(...all)).toEqual([
      ":1501\r\n",
      "*2\r\n$1\r\na\r\n$1\r\nb\r\n",
      "$-1\r\n",
    ]);
    // A member that has lost its disk copies everything from the others.
    await third!.stop();
    rmSync(folderOf(2), { recursive: true });
    await third!.start();
    await third!.ready();
    expect(await third!.send(["GET", "counter"])).toEqual(["$4\r\n1501\r\n"]);
  },
);
