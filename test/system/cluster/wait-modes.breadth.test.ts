// WAIT and WAITAOF at a standby and with --members.
import { expect, it, onTestFinished } from "vitest";
import { Fleet } from "../autopilot/fleet.ts";
import { RawClient } from "../differential/raw-client.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { startMachine, untilReady } from "../members/machine.ts";

it.each(["0", "1"])(
  "counts the other owners at a standby, with strict database %s",
  async (strict) => {
    const [port] = await freePorts(1);
    const fleet = new Fleet(port, { strict });
    onTestFinished(() => fleet.close());
    await Promise.all([1, 2, 3].map((number) => fleet.start({}, `127.0.1.${number}`)));
    const standby = await fleet.start({}, "127.0.1.4");
    expect(await fleet.statusOf(standby)).toMatchObject({ role: "standby" });
    for (const write of ["SET a 1", "INCR n"]) {
      await fleet.run(...write.split(" "));
      expect(await fleet.run("WAIT", "2", "0")).toBe(2);
      expect(await fleet.run("WAIT", "3", "500")).toBeLessThan(3);
    }
  },
  180_000,
);

it("counts no replica with --members, and the disk of the key's owner as local", async () => {
  const server = await startMachine(["--members", "2", "--data", testDirectory()]);
  await untilReady(server);
  const client = await RawClient.connect({ host: "127.0.0.1", port: server.port });
  onTestFinished(() => client.close());
  for (const key of "abcd") {
    const script = ["EVAL", "return redis.call('SET', KEYS[1], 1)", 1, key];
    for (const write of [["SET", key, 1], script]) {
      expect(await client.send([write, ["WAIT", 1, 100], ["WAITAOF", 1, 0, 0]])).toEqual([
        "+OK\r\n",
        ":0\r\n",
        "*2\r\n:1\r\n:0\r\n",
      ]);
    }
  }
});
