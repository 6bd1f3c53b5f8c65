// Installs and upgrades the chart against a real API server, which validates names and refuses to
// change the immutable fields of a StatefulSet.
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import { CHART, newFolder, parentOf, previousChart } from "../system/helm/chart-folders.ts";
import { useApiServer } from "./api-server.ts";

const api = useApiServer();

/** Returns the clients for a new namespace. */
async function namespace() {
  const name = randomUUID();
  await api.kubectl("create", "namespace", name);
  const helm = (...args: string[]) => api.helm(...args, "--namespace", name);
  const kubectl = (...args: string[]) => api.kubectl(...args, "--namespace", name);
  const get = async (kinds: string) =>
    JSON.parse(await kubectl("get", kinds, "--output", "json")).items;
  const namesOf = async (kind: string) => (await get(kind)).map(({ metadata }) => metadata.name);
  return {
    helm,
    kubectl,
    get,
    namesOf,
    /** Waits until the StatefulSets have created their claims. */
    claims: (count: number) => expect.poll(() => namesOf("pvc")).toHaveLength(count),
    /** Returns what an upgrade must not change. An object that was replaced has another UID. */
    async identities() {
      const objects = await get("statefulsets,deployments,services,pvc,secrets");
      return objects
        .filter(({ type }) => type !== "helm.sh/release.v1")
        .map(({ metadata: { name, uid }, spec, data }) => [name, uid, spec?.selector, data]);
    },
  };
}

const refusal = (run: Promise<string>): Promise<string> => run.catch(({ stderr }) => stderr);

it.for([
  ["ringlet", undefined, "--reuse-values"],
  [`shop.${"x".repeat(48)}`, undefined, "--reset-values"],
  ["shop", "redis", "--reset-values"],
] as const)(
  "upgrades the previous release %s with the alias %s and %s",
  async ([release, alias, flag], context) => {
    const { helm, claims, identities } = await namespace();
    const asChart = (chart: string) => (alias ? parentOf(chart, alias) : chart);
    await helm("install", release, asChart(previousChart(context)));
    await claims(3);
    const before = await identities();
    await helm("upgrade", release, asChart(CHART), flag);
    expect(await identities()).toEqual(before);
    await helm("rollback", release);
    expect(await identities()).toEqual(before);
  },
);

it("adds a second dependency to the previous release, as its refusal advises", async (context) => {
  const { helm, claims, identities, namesOf } = await namespace();
  await helm("install", "shop", parentOf(previousChart(context), "queue"));
  await claims(3);
  const before = await identities();
  const upgrade = ["upgrade", "shop", parentOf(CHART, "cache", "queue")];
  expect(await refusal(helm(...upgrade))).toContain("fullnameOverride=shop-ringlet");
  await helm(...upgrade, "--set", "queue.fullnameOverride=shop-ringlet");
  await claims(6);
  expect(await namesOf("statefulsets")).toEqual(["shop-cache", "shop-ringlet"]);
  expect(await identities()).toEqual(expect.arrayContaining(before));
});

it.for(["2024-shop", `1.${"x".repeat(49)}-y`])("installs dependencies as %s", async (release) => {
  const { helm, claims } = await namespace();
  await helm("install", release, parentOf(CHART, "cache", "Job_Queue", "ringlet"));
  await claims(9);
});

it("reinstalls a grown cluster, and deletes it, as its refusals advise", async () => {
  const { helm, kubectl, claims } = await namespace();
  const install = ["install", "shop", parentOf(CHART, "cache")];
  const uninstall = () => helm("uninstall", "shop", "--wait", "--cascade", "foreground");
  await helm(...install, "--set", "cache.members=5");
  await claims(5);
  await uninstall();
  const [, flags] = /Install with (.*?)\. /.exec(await refusal(helm(...install)))!;
  await helm(...install, ...flags!.split(" "));
  await uninstall();

  const asRing = [...install, "--set", "cache.mode=ring"];
  const [, command] = /kubectl (delete .*)/.exec(await refusal(helm(...asRing)))!;
  await kubectl(...command!.split(" "));
  await claims(0);
  await helm(...asRing);
});

// Argo CD renders a chart without access to the cluster, and applies the result.
it("has every rendered field after a server-side apply over the previous release", async (context) => {
  const { helm, kubectl, claims, identities } = await namespace();
  const file = join(newFolder(), "objects.yaml");
  async function sync(chart: string) {
    const values = ["--set", "redis.existingSecret=given"];
    const text = await helm("template", "shop", parentOf(chart, "redis"), ...values);
    writeFileSync(file, text);
    await kubectl("apply", "--server-side", "--filename", file);
    return parseAllDocuments(text).map((each) => each.toJS());
  }
  await sync(previousChart(context));
  await claims(3);
  const before = await identities();
  const rendered = await sync(CHART);
  expect(await identities()).toEqual(before);
  const { items } = JSON.parse(await kubectl("get", "--filename", file, "--output", "json"));
  expect(items).toMatchObject(rendered);
});
