// Subscribers in a strict cluster whose other members run the previous release.
import { expect, it, onTestFinished } from "vitest";
import { RawClient } from "../system/differential/raw-client.ts";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

it("UNSUBSCRIBE waits for the messages of a member of the previous release", async (context) => {
  const released = { main: releasedMain(context, PREVIOUS.release) };
  const cluster = await startCluster({
    places: places(3),
    flags: ["--strict", "all"],
    runOf: (index) => (index === 0 ? {} : released),
  });
  await cluster.ready();
  const connect = async (index: number) => {
    const { port } = cluster.members[index]!;
    const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
    onTestFinished(() => client.close());
    return client;
  };
  const [upgraded, old] = [await connect(0), await connect(1)];
  for (let round = 0; round < 100; round++) {
    await upgraded.send([["SUBSCRIBE", "news"]]);
    expect(await old.send([["PUBLISH", "news", `m${round}`]])).toEqual([":1\r\n"]);
    expect((await upgraded.send([["UNSUBSCRIBE"]]))[0]).toContain(`m${round}`);
    await upgraded.receive(1);
  }
  await old.send([["SUBSCRIBE", "back"]]);
  await upgraded.send([["PUBLISH", "back", "hello"]]);
  expect((await old.receive(1))[0]).toContain("hello");
});
