// A member of release 4dfb69c and one of this version in one cluster.
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { RawClient } from "../system/differential/raw-client.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../system/helpers/harness.ts";
import { until } from "../system/helpers/until.ts";
import { releasedMain } from "./package/released.ts";

const BUILD_MS = 600_000;

it(
  "two versions agree on the lowest values of capabilities that the older one lacks, and hold the same data",
  async (context) => {
    const main = releasedMain(context, "4dfb69c");
    const [one, two] = (await freePorts(2)) as [number, number];
    const seeds = `127.0.0.1:${one}:r1:localdc:0,127.0.0.1:${two}:r2:localdc:0`;
    const levels = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
    const secret = "a secret that both members have";
    const more = Array.from({ length: 50 }, (_, i) => ({
      name: `feature ${i}`,
      supportedValues: [false, true],
    }));
    const node = await createNode({
      listen: "127.0.0.1:0",
      statsListen: "127.0.0.1:0",
      ...levels,
      cluster: { tokens: "0", rack: "r1", listen: { port: one }, seeds, secret },
      capabilities: [{ name: "colour", supportedValues: ["red", "blue"] }, ...more],
    });
    onTestFinished(() => node.close());
    const released = await startNode({
      main,
      env: { RINGLET_CLUSTER_SECRET: secret },
      flags: [
        ...["--tokens", "0", "--rack", "r2", "--dyn-listen", `127.0.0.1:${two}`],
        ...["--dyn-seeds", seeds, "--read-consistency", "dc_quorum"],
        ...["--write-consistency", "dc_quorum"],
      ],
    });
    await node.ready();
    await until(() => node.members().every(({ state }) => state === "up"));
    const [, other] = node.members();
    expect(["colour", "feature 49"].map((name) => node.capability(other!, name))).toEqual([
      "red",
      false,
    ]);
    expect(node.capability(other!, "ringlet_aead")).toBe("aes-256-gcm");

    const client = await RawClient.connect({ host: "127.0.0.1", port: released.port });
    onTestFinished(() => client.close());
    await node.set("ours", "1");
    const commands = [
      ["GET", "ours"],
      ["SET", "theirs", "2"],
      ["HSET", "hash", "a", "b"],
    ];
    expect(await client.send(commands)).toEqual(["$1\r\n1\r\n", "+OK\r\n", ":1\r\n"]);
    expect(await node.execute(["GET", "theirs"])).toEqual(new TextEncoder().encode("2"));
    expect(await node.execute(["HLEN", "hash"])).toBe(1);

    const { host, port } = node.statsAddress!;
    const status = await runRinglet(["status", "--stats", `${host}:${port}`], { main });
    expect([status.code, status.stdout]).toEqual([0, expect.stringContaining("it takes requests")]);
  },
  BUILD_MS,
);
