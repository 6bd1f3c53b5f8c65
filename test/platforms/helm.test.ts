// Follows docs/operations/helm.md on a real Kubernetes node.
import { expect, it } from "vitest";
import {
  addressOf,
  drain,
  field,
  healthyWith,
  IMAGE,
  replaceEachMember,
  restartAllMembers,
  rollOut,
  secretValue,
  status,
  TAG,
  useKubernetes,
} from "./kubernetes.ts";
import { Load } from "./load.ts";
import { edited, guide, outputOf, run } from "./machine.ts";

const PAGE = "operations/helm.md";
const UPGRADE = "helm upgrade ringlet deploy/helm/ringlet --reuse-values";
const OF = "the chart";

useKubernetes();

/** Runs the guide's commands with further flags for Helm and for the status, and returns the password that they print. */
async function install(flags = "", statusFlags = ""): Promise<string> {
  const commands = edited(
    guide("Install", PAGE)[0]!,
    ["--wait", `--wait ${flags}`],
    ["status", `status ${statusFlags}`],
  );
  const output = await run(`IMAGE=${IMAGE} TAG=${TAG}\n${commands}`);
  return output.split("\n").at(-1)!;
}

const startLoad = async (password: string) =>
  Load.start(`redis://:${password}@${await addressOf("ringlet")}`);

const secrets = () => field("secret/ringlet", ".data");

it("serves a strict cluster through replaced pods, an upgrade and a drain", async () => {
  const load = await startLoad(await install());
  await expect.poll(status).toMatch(/^Healthy.*strict cluster/);
  const generated = await secrets();
  await replaceEachMember(load, OF);
  await rollOut(load, OF, `${UPGRADE} --set env.RINGLET_MAXMEMORY=400mb --wait`);
  expect(await run("kubectl exec ringlet-2 -- ringlet cli CONFIG GET maxmemory")).toContain(
    String(400 * 2 ** 20),
  );
  expect(await secrets()).toBe(generated);
  await drain(load, OF);
  await restartAllMembers(load, OF);
});

it("grows and shrinks, and refuses another mode and an unconfirmed removal", async () => {
  const [grow, shrink] = guide("Changing the number of members", PAGE);
  const load = await startLoad(await install());
  await load.servedThrough(`the growth of ${OF}`, async () => {
    await run(grow!);
    await healthyWith(5);
  });

  const before = await field("statefulset/ringlet", ".spec");
  expect(await outputOf(`${UPGRADE} --set mode=ring`)).toContain("helm.md#changing-the-mode");
  expect(await outputOf(`${UPGRADE} --set members=3`)).toContain("--set confirmRemovalTo=3");
  expect(await field("statefulset/ringlet", ".spec")).toBe(before);

  await load.servedThrough(`the removal of two members of ${OF}`, async () => {
    await run(shrink!);
    await healthyWith(3);
  });
});

it("keeps the secrets and the data through an uninstall, and deletes both on request", async () => {
  const password = await install();
  const generated = await secrets();
  const load = await startLoad(password);
  await run("helm uninstall ringlet --wait --cascade foreground");
  await expect(install("--set mode=ring")).rejects.toThrow("helm.md#changing-the-mode");
  expect(await install()).toBe(password);
  expect(await secrets()).toBe(generated);
  // The new Service has another address.
  expect(await load.lost(`redis://:${password}@${await addressOf("ringlet")}`)).toEqual([]);

  await run(`helm uninstall ringlet --wait --cascade foreground\n${guide("Install", PAGE)[1]}`);
  expect(await run("kubectl get pvc,secret --output name")).toBe("");
});

it("serves a ring with an existing secret from helm template through a drain", async () => {
  const commands = `${guide("Secrets", PAGE)[0]!.trimEnd()} --set mode=ring | kubectl apply --filename -`;
  await run(`IMAGE=${IMAGE} TAG=${TAG}\n${commands}
    kubectl rollout status --timeout 120s statefulset/ringlet deployment/ringlet-balancer`);
  const load = await startLoad(await secretValue("ringlet-secrets", "password"));
  await expect.poll(status).toMatch(/^Healthy/);
  expect(await status()).not.toContain("strict cluster");
  await drain(load, "the chart's ring");
});

it("replaces the pod of a standalone node with its data", async () => {
  const load = await startLoad(await install("--set mode=standalone"));
  await restartAllMembers(load, "the chart's standalone node");
});

it("serves only TLS clients through HAProxy, with the certificate of a Secret", async () => {
  await run(`cd /tmp
    openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ringlet -keyout tls.key -out tls.crt
    kubectl create secret tls certificate --key tls.key --cert tls.crt`);
  // As the guide says, a command in a pod then uses the Unix socket.
  const password = await install(
    "--set tls.existingSecret=certificate",
    "--node /tmp/ringlet.sock",
  );
  const cli = `redis-cli --no-auth-warning -u redis://default:${password}@${await addressOf("ringlet")}`;
  await expect.poll(() => outputOf(`${cli} --tls --cacert /tmp/tls.crt SET key value`)).toBe("OK");
  expect(await outputOf(`${cli} GET key`)).not.toContain("value");
});
