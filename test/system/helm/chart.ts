// Renders the Helm chart, optionally against a mock of the Kubernetes API that holds installed objects.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { onTestFinished, type TestContext } from "vitest";
import { type parse, parseAllDocuments } from "yaml";
import {
  container,
  type DeployedMember,
  podVariables,
  type Secrets,
} from "../helpers/deploy-files.ts";
import { requireServer } from "../helpers/programs.ts";
import { CHART, newFolder } from "./chart-folders.ts";

/** Kubernetes objects, as YAML parses them. */
export type Objects = ReturnType<typeof parse>[];

/** The kinds that the mock knows, by the path of their API group. */
const KINDS = {
  "/api/v1": ["Secret", "PersistentVolumeClaim", "Service", "ConfigMap"],
  "/apis/apps/v1": ["StatefulSet", "Deployment"],
  "/apis/policy/v1": ["PodDisruptionBudget"],
};

const pluralOf = (kind: string) => `${kind.toLowerCase()}s`;

/** Returns the objects of a release in the namespace "shop". Rejects with Helm's error. */
export async function render(
  context: TestContext,
  values: object = {},
  installed?: Objects,
  release = { name: "ringlet", chart: CHART },
) {
  const helm = requireServer(context, "helm");
  const args = ["template", release.name, release.chart, "--namespace", "shop"];
  for (const [name, value] of Object.entries(values)) {
    args.push(typeof value === "string" ? "--set-string" : "--set", `${name}=${value}`);
  }
  if (installed !== undefined) {
    const url = await serveApi(installed);
    args.push("--dry-run=server", "--disable-openapi-validation", "--take-ownership");
    args.push("--kube-apiserver", url);
  }
  // Helm gets no variable of the test run, so that it cannot find the user's own cluster.
  const { stdout } = await promisify(execFile)(helm, args, { env: { HOME: newFolder() } });
  return parseAllDocuments(stdout).map((each) => each.toJS());
}

/** Returns Helm's error. The message of the rejection would also quote the arguments. */
export const refusal = (...args: Parameters<typeof render>): Promise<string> =>
  render(...args).then(
    () => "accepted",
    ({ stderr }) => stderr,
  );

/** Returns the objects that remain after `helm uninstall`. */
export function uninstalled(objects: Objects): Objects {
  const { metadata, spec } = objects.find(({ kind }) => kind === "StatefulSet");
  const [template] = spec.volumeClaimTemplates;
  const claims = Array.from({ length: spec.replicas }, (_, i) => ({
    ...template,
    metadata: { ...template.metadata, name: `data-${metadata.name}-${i}` },
  }));
  const isKept = ({ metadata }) => metadata.annotations?.["helm.sh/resource-policy"] === "keep";
  return [...objects.filter(isKept), ...claims];
}

export const find = (objects: Objects, kind: string, name = "ringlet") =>
  objects.find((one) => one.kind === kind && one.metadata.name === name);

async function serveApi(objects: Objects): Promise<string> {
  const groups = ["apps", "policy"].map((name) => {
    const version = { groupVersion: `${name}/v1`, version: "v1" };
    return { name, versions: [version], preferredVersion: version };
  });
  const pages = new Map<string, object>([
    ["/version", { major: "1", minor: "34", gitVersion: "v1.34.0" }],
    ["/api", { kind: "APIVersions", versions: ["v1"] }],
    ["/apis", { kind: "APIGroupList", groups }],
  ]);
  for (const [path, kinds] of Object.entries(KINDS)) {
    const resources = kinds.map((kind) => ({ name: pluralOf(kind), kind, namespaced: true }));
    const groupVersion = path.replace(/^\/apis?\//, "");
    pages.set(path, { kind: "APIResourceList", groupVersion, resources });
    for (const one of objects.filter(({ kind }) => kinds.includes(kind))) {
      pages.set(`${path}/namespaces/shop/${pluralOf(one.kind)}/${one.metadata.name}`, one);
    }
  }
  const server = createServer(({ url }, response) => {
    const page = pages.get(url!.split("?")[0]!);
    const missing = { kind: "Status", apiVersion: "v1", reason: "NotFound", code: 404 };
    response.writeHead(page ? 200 : 404, { "content-type": "application/json" });
    response.end(JSON.stringify(page ?? missing));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns the processes that Kubernetes would start from the rendered objects. */
export function chartMembers(objects: Objects, secrets: Secrets): DeployedMember[] {
  const { spec } = find(objects, "StatefulSet");
  const [pod] = spec.template.spec.containers;
  const peers = find(objects, "ConfigMap", "ringlet-peers")?.data;
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
    const host = `ringlet-${ordinal}`;
    const args = pod.args.map((arg: string) => arg.replace("$(POD_NAME)", host));
    return {
      ...container(args, podVariables(pod.env, host, secrets, peers)),
      host,
      healthCheck: undefined,
      probes: [pod.startupProbe, pod.readinessProbe].map(
        ({ httpGet }) => httpGet.port + httpGet.path,
      ),
    };
  });
}
