// The names that the chart gives to releases and dependencies, and that upgrades must keep.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { find, type Objects, refusal, render, uninstalled } from "./chart.ts";
import { CHART, parentOf, previousChart } from "./chart-folders.ts";

const ofKind = (objects: Objects, kind: string) => objects.filter((one) => one.kind === kind);
const setsIn = (objects: Objects) =>
  ofKind(objects, "StatefulSet").map(({ metadata }) => metadata.name);

/** Returns the parts that Kubernetes cannot change, or that clients and stored data depend on. */
const identities = (objects: Objects) =>
  objects.map(({ kind, metadata, spec }) => ({
    kind,
    name: metadata.name,
    selector: spec?.selector,
    serviceName: spec?.serviceName,
    claims: spec?.volumeClaimTemplates?.map(({ metadata, spec }) => ({ metadata, spec })),
  }));

it.for([
  ["ringlet", undefined],
  [`shop.${"x".repeat(48)}`, undefined],
  ["shop", "redis"],
] as const)(
  "keeps the names, selectors, claims and Secret of the previous release %s with the alias %s",
  async ([name, alias], context) => {
    const asChart = (chart: string) => ({ name, chart: alias ? parentOf(chart, alias) : chart });
    const before = await render(context, {}, undefined, asChart(previousChart(context)));
    const upgraded = await render(context, {}, before, asChart(CHART));
    expect(identities(upgraded)).toEqual(identities(before));
    expect(ofKind(upgraded, "Secret")).toEqual(ofKind(before, "Secret"));
    // Argo CD renders the chart without access to the installed objects.
    const synced = await render(context, {}, undefined, asChart(CHART));
    expect(identities(synced)).toEqual(identities(before));
  },
);

it.for([
  ["shop", ["shop-cache", "shop-job-queue", "shop-ringlet"]],
  [`2024.${"x".repeat(48)}`, Array(3).fill(expect.stringMatching(/^ringlet-2024-x+-\w{8}$/))],
] as const)("separates the dependencies of the release %s", async ([name, sets], context) => {
  const chart = parentOf(CHART, "cache", "Job_Queue", "ringlet");
  mkdirSync(join(chart, "templates"));
  const host = 'data: { host: {{ include "ringlet.name" .Subcharts.cache }} }';
  writeFileSync(
    join(chart, "templates/app.yaml"),
    `kind: ConfigMap\nmetadata: { name: app }\n${host}`,
  );
  const objects = await render(context, { "cache.mode": "standalone" }, undefined, { name, chart });
  expect(setsIn(objects).sort()).toEqual(sets);
  const cache = find(objects, "StatefulSet", find(objects, "ConfigMap", "app").data.host);
  expect(cache.spec.replicas).toBe(1);

  const names = objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  expect(new Set(names).size).toBe(names.length);
  for (const one of names) expect(one).toMatch(/ [a-z]([-a-z0-9]{0,61}[a-z0-9])?$/);
  const selectors = [...ofKind(objects, "StatefulSet"), ...ofKind(objects, "Deployment")].map(
    ({ spec }) => JSON.stringify(spec.selector),
  );
  expect(new Set(selectors).size).toBe(5);
});

it("keeps the data of a dependency when another is added, and when that is removed", async (context) => {
  const shop = (...aliases: string[]) => ({ name: "shop", chart: parentOf(CHART, ...aliases) });
  const [one, two] = [shop("cache"), shop("cache", "queue")];
  const before = await render(context, {}, undefined, one);
  expect(await refusal(context, {}, uninstalled(before), two)).toMatch(
    /volumes of shop-ringlet would stay unused.* (cache|queue)\.fullnameOverride=shop-ringlet/,
  );
  expect(await refusal(context, {}, before, shop("cache", "ringlet"))).toContain("stay unused");
  const both = await render(context, { "cache.fullnameOverride": "shop-ringlet" }, before, two);
  expect(identities(both)).toEqual(expect.arrayContaining(identities(before)));
  expect(setsIn(await render(context, {}, both, shop("queue")))).toEqual(["shop-queue"]);

  const same = { "cache.fullnameOverride": "shop-queue" };
  expect(await refusal(context, same, undefined, two)).toContain("would have the name shop-queue");
});

it("puts a letter before a digit, unless Kubernetes has accepted the digit", async (context) => {
  const release = { name: "2024-shop", chart: CHART };
  expect(setsIn(await render(context, {}, undefined, release))).toEqual(["ringlet-2024-shop"]);
  const before = await render(
    context,
    { fullnameOverride: "2024-shop-ringlet" },
    undefined,
    release,
  );
  expect(identities(await render(context, {}, before, release))).toEqual(identities(before));
  expect(await refusal(context, {}, uninstalled(before), release)).toContain(
    "fullnameOverride=2024-shop-ringlet",
  );
});
