// Tests the renewal and the expiry of certificates in running nodes, without any signal.
import { X509Certificate } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { joinCluster } from "../../../src/runtime/node/instance/join-cluster.ts";
import { Authority } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { requireProgram } from "../helpers/programs.ts";
import { collectingLog, LiveFiles, nameAt } from "./live-files.ts";

const ANY = "127.0.0.1:0";
const DAY = 86_400;

beforeEach((context) => requireProgram(context, "openssl"));

const get = (node: { statsAddress?: { port: number } | undefined }, path: string) =>
  fetch(`http://127.0.0.1:${node.statsAddress!.port}${path}`);

it("loads a certificate and key that are replaced one after the other, on every listener", async () => {
  const files = new LiveFiles();
  const { log, logged } = collectingLog();
  files.put(files.authority.issueFor("first", -80 * DAY, 10 * DAY));
  const others = { webListen: ANY, statsListen: ANY, memcachedListen: ANY, gossipJsonListen: ANY };
  const node = await createNode(
    orInMemory({
      ...files.forClients,
      ...others,
      listen: ANY,
      statsTls: true,
      log,
    }),
  );
  onTestFinished(() => node.close());
  const { address, webAddress, statsAddress, memcachedAddress, gossipJsonAddress } = node;
  const all = [address, webAddress, statsAddress, memcachedAddress, gossipJsonAddress];
  const names = async () => [...new Set(await Promise.all(all.map((at) => nameAt(at!.port))))];
  expect((await node.health()).status).toBe("healthy");

  const second = files.authority.issue("second");
  fs.copyFileSync(second.key, files.key);
  await expect.poll(logged).toMatch(/keeps the previous certificates .* does not match/);
  expect(await names()).toEqual(["first"]);
  fs.copyFileSync(second.cert, files.cert);
  await expect.poll(names).toEqual(["second"]);

  files.put(files.authority.issue("expired", { days: -1 }));
  await expect.poll(logged).toMatch(/keeps the previous certificates .* that expired at/);
  expect(await names()).toEqual(["second"]);
  expect(logged().match(/--tls-cert-file expires at \S+ Renew it/g)).toHaveLength(1);
});

it("reports one member's expired certificate at all members, and renews it with another CA", async () => {
  const files = new LiveFiles();
  const { directory, authority } = files;
  // Kubernetes links each file through `..data`, and replaces that link.
  const mount = (version: string, { cert, key } = authority.issue(version)) => {
    fs.mkdirSync(join(directory, version));
    fs.copyFileSync(cert, join(directory, version, "tls.crt"));
    fs.copyFileSync(key, join(directory, version, "tls.key"));
    fs.symlinkSync(version, join(directory, "..new"));
    fs.renameSync(join(directory, "..new"), join(directory, "..data"));
  };
  mount("first");
  fs.symlinkSync("..data/tls.crt", files.cert);
  fs.symlinkSync("..data/tls.key", files.key);
  const lasting = authority.issue("lasting");
  const { log, logged } = collectingLog();
  const ports = await freePorts(3);
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const start = async (index: number) => {
    const own = index > 0 && { peerTlsCertFile: lasting.cert, peerTlsKeyFile: lasting.key };
    const places = { listen: ANY, statsListen: ANY, peers, dynListen: peers[index]! };
    const node = await createNode(orInMemory({ ...files.forMembers, ...own, ...places, log }));
    onTestFinished(() => node.close());
    return node;
  };
  const nodes = await Promise.all([0, 1, 2].map(start));
  const untilAll = async (pattern: RegExp) => {
    for (const node of nodes) {
      await expect.poll(async () => (await node.health()).summary).toMatch(pattern);
    }
  };
  await untilAll(/^Healthy/);

  mount("short", authority.issueFor("short", -DAY, 3));
  // An explicit reload accepts the certificate even if it has expired by now.
  nodes[0]!.reloadCertificates();
  await untilAll(/^Degraded: \S+ has a certificate in --peer-tls-cert-file that expired at \S+$/);
  await expect.poll(logged).toContain("--peer-tls-cert-file expired at");
  for (const node of nodes) expect((await get(node, "/readyz")).status).toBe(200);
  const status = await runRinglet(["status", "--node", `127.0.0.1:${nodes[2]!.address.port}`]);
  expect(status.stdout).toContain(`Degraded: 127.0.0.1:${nodes[0]!.address.port} has a cert`);
  const metrics = await (await get(nodes[0]!, "/metrics")).text();
  const expiry = Date.parse(new X509Certificate(fs.readFileSync(files.cert)).validTo) / 1000;
  expect(metrics).toContain(`expiry_timestamp_seconds{setting="peer-tls-cert-file"} ${expiry}\n`);
  expect(metrics).toContain('needs_renewal{setting="peer-tls-cert-file"} 1\n');
  expect(metrics).toContain('needs_renewal{setting="peer-tls-ca-cert-file"} 0\n');

  const next = new Authority(directory, "next");
  fs.appendFileSync(authority.file, fs.readFileSync(next.file));
  mount("renewed", next.issue("renewed"));
  await untilAll(/^Healthy/);
  expect(await nameAt(ports[0]!)).toBe("renewed");
  // The other members accept new links of this member only if they have loaded the CA file.
  await expect.poll(() => logged().match(/files have changed.*lasting/g)).toHaveLength(2);
  await nodes[0]!.close();
  nodes[0] = await start(0);
  await untilAll(/^Healthy/);
});

it("is degraded but ready as a standalone node with an expired certificate", async () => {
  const files = new LiveFiles();
  files.put(files.authority.issue("expired", { days: -1 }));
  const { log } = collectingLog();
  const node = await createNode(
    orInMemory({ ...files.forClients, listen: ANY, statsListen: ANY, log }),
  );
  onTestFinished(() => node.close());
  expect((await node.health()).summary).toMatch(/^Degraded: .* --tls-cert-file that expired/);
  expect((await get(node, "/readyz")).status).toBe(200);
});

it("reports an expired CA only if the node's certificate depends on it", async () => {
  const files = new LiveFiles();
  const { authority, directory } = files;
  files.put(authority.issue("node"));
  const root = new Authority(directory, "root");
  const expired = (name: string) => root.issue(name, { days: -1 }).cert;
  const summaryWith = async (...bundle: string[]) => {
    const tlsCaCertFile = join(directory, "bundle.pem");
    fs.writeFileSync(tlsCaCertFile, bundle.map((path) => fs.readFileSync(path)).join(""));
    const tls = { ...files.forClients, tlsCaCertFile, tlsAuthClients: "yes" } as const;
    const node = await createNode(orInMemory({ ...tls, listen: ANY, log: collectingLog().log }));
    onTestFinished(() => node.close());
    return (await node.health()).summary;
  };
  expect(await summaryWith(expired("unused"), expired("ca"), authority.file)).toMatch(/^Healthy/);
  expect(await summaryWith(expired("ca"), root.file)).toMatch(/--tls-ca-cert-file that expired/);
});

it("renews the certificate of a standby, and promotes it while the files are unusable", async () => {
  const files = new LiveFiles();
  files.put(files.authority.issue("expired", { days: -1 }));
  const bucket = pathToFileURL(join(files.directory, "bucket")).href;
  const { log } = collectingLog();
  const common = { bucket, secret: "the secret of this home", dynListen: ANY, log };
  const owner = await joinCluster(orInMemory(common));
  onTestFinished(() => owner.close());
  await owner.ready();
  await owner.set("key", "value");
  const standby = await joinCluster(
    orInMemory({
      ...common,
      ...files.forClients,
      listen: ANY,
      statsListen: ANY,
    }),
  );
  onTestFinished(() => standby.close());
  await standby.ready();
  expect((await standby.health()).summary).toMatch(/^Degraded: this instance has a certificate/);
  expect(await (await get(standby, "/metrics")).text()).toMatch(/needs_renewal\S+ 1\n/);

  files.put(files.authority.issue("renewed"));
  await expect.poll(() => nameAt(standby.address.port)).toBe("renewed");
  fs.writeFileSync(files.key, "");
  await owner.close();
  expect(await standby.execute(["GET", "key"], { as: "text" })).toBe("value");
  expect(await (await get(standby, "/metrics")).text()).toMatch(/needs_renewal\S+ 0\n/);
});
