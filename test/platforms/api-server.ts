// Runs the control plane of Kubernetes on loopback, without a node. It validates and stores objects,
// and creates the claims of StatefulSets, but starts no pod.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, vi } from "vitest";
import { freePorts } from "../system/helpers/free-ports.ts";

/** The programs that machine/download.sh has installed. */
const BIN = fileURLToPath(new URL("../../build/platforms/conda/bin", import.meta.url));

/** Starts the control plane for the tests of a file, and returns its clients. */
export function useApiServer() {
  let home = "";
  const servers: { server: ChildProcess; closed: Promise<unknown> }[] = [];
  // The programs get no variable of the test run, so that they cannot find the user's own cluster.
  const env = () => ({ HOME: home, KUBECONFIG: join(home, "config") });

  /** Returns a function that runs a program, and resolves to its output. */
  const client =
    (program: string) =>
    async (...args: string[]) =>
      (await promisify(execFile)(join(BIN, program), args, { env: env() })).stdout;
  const [helm, kubectl] = [client("helm"), client("kubectl")];

  function start(program: string, flags: Record<string, string>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    const server = spawn(join(BIN, program), args, { cwd: home, env: env(), stdio: "ignore" });
    servers.push({ server, closed: once(server, "close") });
  }

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "ringlet-kubernetes-"));
    const [etcdPort, peerPort, port] = await freePorts(3);
    const [etcd, token] = [`http://127.0.0.1:${etcdPort}`, randomUUID()];
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(join(home, "key"), privateKey.export({ type: "pkcs1", format: "pem" }));
    writeFileSync(join(home, "tokens"), `${token},admin,admin,system:masters\n`);
    const cluster = { server: `https://127.0.0.1:${port}`, "insecure-skip-tls-verify": true };
    const config = {
      clusters: [{ name: "test", cluster }],
      users: [{ name: "test", user: { token } }],
      contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
      "current-context": "test",
    };
    writeFileSync(env().KUBECONFIG, JSON.stringify(config), { mode: 0o600 });
    start("etcd", {
      "listen-client-urls": etcd,
      "advertise-client-urls": etcd,
      "listen-peer-urls": `http://127.0.0.1:${peerPort}`,
    });
    start("kube-apiserver", {
      "etcd-servers": etcd,
      "bind-address": "127.0.0.1",
      "advertise-address": "127.0.0.1",
      "secure-port": String(port),
      "endpoint-reconciler-type": "none",
      "cert-dir": home,
      "token-auth-file": "tokens",
      "service-cluster-ip-range": "10.96.0.0/16",
      "service-account-issuer": "https://kubernetes.default.svc",
      "service-account-key-file": "key",
      "service-account-signing-key-file": "key",
    });
    await vi.waitFor(() => kubectl("get", "--raw", "/readyz"), {
      timeout: 180_000,
      interval: 1000,
    });
    start("kube-controller-manager", {
      kubeconfig: env().KUBECONFIG,
      controllers: "statefulset,serviceaccount,garbagecollector,pvc-protection",
      "leader-elect": "false",
      "secure-port": "0",
    });
  });

  afterAll(async () => {
    for (const { server } of servers) server.kill("SIGKILL");
    await Promise.allSettled(servers.map(({ closed }) => closed));
    rmSync(home, { recursive: true });
  });

  return { helm, kubectl };
}
