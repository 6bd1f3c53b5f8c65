// A large stream is trimmed while an export holds it. The data directory must open afterwards, also
// if an earlier release has written it, or the previous release opens it.
import { expect, it } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { type RunOptions, startNode } from "../system/helpers/harness.ts";
import { clientOf } from "../system/members/machine.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";
import { restoreFixture } from "./package/stored-fixtures.ts";

const ENTRIES = 300;
const VALUE = "x".repeat(2000);

/** Returns the stream's description from before the stop. */
async function trimDuringExport(data: string): Promise<unknown> {
  const node = await startNode({ flags: ["--data", data] });
  const [client, exporter] = [clientOf(node), clientOf(node)];
  const add = (id: number) => client.xadd("stream", "MAXLEN", ENTRIES, `${id}-1`, "field", VALUE);
  await Promise.all(Array.from({ length: ENTRIES }, (_, at) => add(at + 1)));
  await exporter.callBuffer("DUMPPART", "stream", 0, 0);
  await add(ENTRIES + 1);
  const before = await client.xinfo("STREAM", "stream");
  expect(before).toEqual(expect.arrayContaining(["entries-added", ENTRIES + 1, "2-1"]));
  await node.stop();
  return before;
}

async function describeStream(data: string, run: RunOptions = {}): Promise<unknown> {
  return clientOf(await startNode({ ...run, flags: ["--data", data] })).xinfo("STREAM", "stream");
}

it.for(["this", "the previous"])(
  "a stream that was trimmed during an export opens in %s release",
  async (reader, context) => {
    const data = testDirectory();
    const run = reader === "this" ? {} : { main: releasedMain(context, PREVIOUS.release) };
    const before = await trimDuringExport(data);
    expect(await describeStream(data, run)).toEqual(before);
  },
);

it("a stream that release 0.8.0 has trimmed during an export opens", async () => {
  const data = testDirectory();
  const before = restoreFixture("23ea5052", "held-stream", data);
  expect(await describeStream(data)).toEqual(before);
});
