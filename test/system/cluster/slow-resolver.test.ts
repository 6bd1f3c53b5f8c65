// The built command with a system resolver that is slower than the timeouts of its callers.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { startRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

const nodeFlags = ["--require", fileURLToPath(new URL("slow-resolver.cjs", import.meta.url))];
const env = { RINGLET_CLUSTER_SECRET: "a secret of the test cluster" };

function serve(flags: readonly string[], more = {}) {
  const node = startRinglet(["serve", ...flags], { nodeFlags, env: { ...env, ...more } });
  onTestFinished(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
  });
  return node;
}

it("members find themselves in --peers, and dial each other by name over TLS", async () => {
  const ports = await freePorts(4);
  const stats = ports.splice(2);
  const authority = new Authority(testDirectory(), "ca");
  const { cert, key } = authority.issue("member");
  const common = [
    ...["--strict", "no"],
    ...["--peers", ports.map((port, index) => `member${index}.test:${port}`).join()],
    ...["--peer-tls-cert-file", cert, "--peer-tls-key-file", key],
    ...["--peer-tls-ca-cert-file", authority.file],
  ];
  const nodes = ports.map((port, index) =>
    serve([
      ...common,
      "--dyn-listen",
      `127.0.0.1:${port}`,
      "--listen",
      "127.0.0.1:0",
      "--stats-listen",
      `127.0.0.1:${stats[index]}`,
    ]),
  );
  const log = () => nodes.map(({ stderr }) => stderr).join("\n");
  for (const port of stats) await until(() => isReady(port), log);
  expect(log()).toMatch(/DNS lookup of member\d.test timed out after 3000 ms/);
  expect(log()).not.toMatch(/misspelled/);
});

it("an instance starts before discovery has answered, and then creates a cluster", async () => {
  const [peer, stats] = await freePorts(2);
  const node = serve([
    ...["--discover", "app.test", "--bootstrap", "1", "--dyn-listen", `0.0.0.0:${peer}`],
    ...["--listen", "127.0.0.1:0", "--stats-listen", `127.0.0.1:${stats}`],
  ]);
  const log = () => node.stderr;
  await until(() => /discovery is slow: the lookup timed out/.test(log()), log);
  await until(() => /Creating a new, empty cluster/.test(log()), log);
  await until(() => isReady(stats!), log);
});

it("the timeout of a seed provider's response does not include the lookup", async () => {
  const [peer] = await freePorts(1);
  const server = createServer((_, response) => response.end(`127.0.0.1:${peer}:r:d:0`));
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const node = serve(
    [
      ...["--dyn-seed-provider", "florida_provider", "--dyn-listen", `127.0.0.1:${peer}`],
      ...["--listen", "127.0.0.1:0", "--tokens", "0"],
    ],
    {
      RESOLVER_DELAY_MS: "5500",
      DYNOMITE_FLORIDA_IP: "seeds.test",
      DYNOMITE_FLORIDA_PORT: String((server.address() as AddressInfo).port),
    },
  );
  await until(
    () => /Received the member list/.test(node.stderr),
    () => node.stderr,
  );
});

const isReady = (port: number) =>
  fetch(`http://127.0.0.1:${port}/readyz`).then(
    ({ ok }) => ok,
    () => false,
  );
