// Tests that a table's files are durable before anything depends on them.
import { expect, it, vi } from "vitest";
import { newDisk } from "./persisted.ts";
import { SimulatedProcess } from "./simulated-process.ts";

it("a rewrite syncs the new files and the manifest before it removes the old files", async () => {
  const disk = newDisk();
  const { node, send, runtime } = await SimulatedProcess.start({ disk });
  await send([["SET", "key", "value"]]);
  const events: string[] = [];
  disk.onChange = (event) => events.push(event);
  const written = node.persisted!.writeTable();
  for (let ms = 0; ms < 100; ms++) await runtime.advance(1);
  await written;
  const manifest = ["sync manifest.new", "rename manifest.new", "sync the names"];
  expect(events.filter((event) => /^(sync|rename|remove)/.test(event))).toEqual([
    ...["sync changes-00000002", "sync the names", "sync changes-00000002"],
    ...manifest,
    ...["sync table-00000002.new", "rename table-00000002.new", "sync the names"],
    ...manifest,
    "remove changes-00000001",
  ]);
});

it("the writes that a node found after a crash survive a later power failure", async () => {
  const disk = newDisk();
  const first = await SimulatedProcess.start({ disk, settings: { fsync: "no" } });
  await first.send([["SET", "key", "not synced"]]);
  first.isAlive = false;
  // The earlier files take longer to sync than the rest of the start.
  const lend = disk.lend.bind(disk);
  vi.spyOn(disk, "lend").mockImplementationOnce((runtime, isAlive) => {
    const lent = lend(runtime, isAlive);
    const sync = async (name: string) => {
      await new Promise<void>((done) => runtime.after(200, done));
      await lent.sync(name);
    };
    return { ...lent, sync };
  });
  for (const _ of ["after the crash", "after the power failure"]) {
    const next = await SimulatedProcess.start({ disk });
    expect(await next.send([["GET", "key"]])).toEqual(["not synced"]);
    next.isAlive = false;
    disk.losePower();
  }
});
