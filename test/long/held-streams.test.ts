// A large stream is trimmed while an export holds it. The data directory must open afterwards, also
// if the previous release has written it, or opens it.
import { expect, it } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { startNode } from "../system/helpers/harness.ts";
import { clientOf } from "../system/members/machine.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

const ENTRIES = 300;
const VALUE = "x".repeat(2000);

it.for([
  ["this", "this"],
  ["the previous", "this"],
  ["this", "the previous"],
])(
  "a stream that %s release has trimmed during an export opens in %s release",
  async ([writer, reader], context) => {
    const flags = ["--data", testDirectory()];
    const start = (release?: string) =>
      startNode({
        flags,
        ...(release !== "this" && { main: releasedMain(context, PREVIOUS.release) }),
      });
    const first = await start(writer);
    const [client, exporter] = [clientOf(first), clientOf(first)];
    const add = (id: number) => client.xadd("stream", "MAXLEN", ENTRIES, `${id}-1`, "field", VALUE);
    await Promise.all(Array.from({ length: ENTRIES }, (_, at) => add(at + 1)));
    await exporter.callBuffer("DUMPPART", "stream", 0, 0);
    await add(ENTRIES + 1);
    const before = await client.xinfo("STREAM", "stream");
    expect(before).toEqual(expect.arrayContaining(["entries-added", ENTRIES + 1, "2-1"]));
    await first.stop();
    expect(await clientOf(await start(reader)).xinfo("STREAM", "stream")).toEqual(before);
  },
);
