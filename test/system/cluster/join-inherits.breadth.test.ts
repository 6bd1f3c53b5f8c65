// `ringlet serve --join host` with a cluster that was started with --peers.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { issuerOf } from "../../unit/server/tickets/issuer.ts";
import { startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

// These addresses are used by no other test, so the default peer port is free.
const [FOUNDER, JOINER] = ["127.0.83.1", "127.0.83.2"];
const env = { RINGLET_CLUSTER_SECRET: "a secret of the cluster", RINGLET_REQUIREPASS: "pass" };

it("applies the cluster's defaults to commands, tickets and a reloaded file", async () => {
  const root = mkdtempSync(join(tmpdir(), "ringlet-join-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [keys, conf] = [join(root, "keys.json"), join(root, "ringlet.yml")];
  const issuer = await issuerOf("EdDSA");
  writeFileSync(keys, JSON.stringify({ keys: [issuer.jwk] }));
  const file = `pool:\n  listen: 127.0.0.1:8102\n  data_store: embedded\n  ticket_keys: ${keys}\n`;
  writeFileSync(conf, `${file}  read_consistency: dc_one\n`);

  await startNode({
    flags: ["--bind", FOUNDER, "--peers", FOUNDER, "--strict", "no", "--cluster-name", "shop"],
    env,
  });
  const node = await startNode({
    flags: ["--bind", JOINER, "--join", FOUNDER, "--conf-file", conf],
    env,
  });
  const connect = (password: string) => {
    const options = { password, retryStrategy: null, enableReadyCheck: false };
    const client = new Redis(node.port, node.host, options);
    onTestFinished(() => client.disconnect());
    return client;
  };
  const client = connect("pass");
  const level = async (kind: string) =>
    ((await client.config("GET", `${kind}-consistency`)) as string[])[1];
  expect([await level("read"), await level("write")]).toEqual(["dc_one", "dc_quorum"]);

  const claims = { exp: Date.now() / 1000 + 600, ringlet: { read: ["*"] } };
  expect(await connect(await issuer.sign({ ...claims, aud: "shop" })).ping()).toBe("PONG");
  await expect(
    connect("pass").auth(await issuer.sign({ ...claims, aud: "ringlet" })),
  ).rejects.toThrow(/audience/);

  writeFileSync(conf, file);
  node.process.kill("SIGHUP");
  await until(() => node.stderr.includes("The configuration file was reloaded."));
  expect(await level("read")).toBe("dc_quorum");
});
