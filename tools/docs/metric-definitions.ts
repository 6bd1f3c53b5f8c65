// Collects the definitions of all metrics without starting a node. It calls every function named
// add…Metrics in the files of src/ whose names end in "metrics.ts". Such a function receives
// stand-ins for the node's components, and reading each family once reveals its labels.
import { readdirSync } from "node:fs";
import type { MetricFamily } from "../../src/base/metrics.ts";
import { mergeMetrics } from "../../src/cli/members/merge-metrics.ts";
import { pathOf } from "./pages.ts";

export interface MetricDefinition {
  /** The name of the family, as in `# TYPE`. */
  readonly family: string;
  /** The name in a query, which includes the suffix of a counter or an info metric. */
  readonly name: string;
  readonly type: string;
  readonly labels: readonly string[];
  readonly help: string;
}

const SUFFIXES: Readonly<Record<string, string>> = { counter: "_total", info: "_info" };

/** All metrics of all modes, ordered by name. */
export const allMetrics: readonly MetricDefinition[] = [...(await ofNodes()), ...ofSupervisor()]
  .map((metric) => ({ ...metric, name: metric.family + (SUFFIXES[metric.type] ?? "") }))
  .sort((a, b) => (a.family < b.family ? -1 : 1));

async function ofNodes() {
  // Some functions call others, so a family can be registered twice.
  const families = new Map<string, MetricFamily>();
  const registry = { add: (family: MetricFamily) => families.set(family.name, family) };
  for (const file of readdirSync(pathOf("src/"), { recursive: true, encoding: "utf8" })) {
    if (!file.endsWith("metrics.ts")) continue;
    const module = await import(/* @vite-ignore */ `../../src/${file.replaceAll("\\", "/")}`);
    for (const name of Object.keys(module).filter((name) => /^add\w+Metrics$/.test(name))) {
      module[name](registry, ...Array.from({ length: module[name].length }, standIn));
    }
  }
  return [...families.values()].map((family) => {
    const { name, type, help } = family;
    return { family: name, type, help, labels: labelsOf(family) };
  });
}

/** The supervisor of `--members` has no registry, and writes its metrics as text. */
function ofSupervisor() {
  const text = mergeMetrics([{ index: 0, text: undefined, restarts: 0 }]);
  return [...text.matchAll(/^# TYPE (\S+) (\S+)\n# HELP \S+ (.*)\n(.*)/gm)].map((match) => ({
    family: match[1]!,
    type: match[2]!,
    help: match[3]!,
    labels: match[4]!.match(/\w+(?==")/g) ?? [],
  }));
}

function labelsOf(family: MetricFamily): string[] {
  const samples = family.read();
  if (!Array.isArray(samples)) return [];
  if (samples.length === 0) {
    throw new Error(`the labels of ${family.name} are unknown: it has no samples for stand-ins`);
  }
  return [...new Set(samples.flatMap(({ labels = {} }) => Object.keys(labels)))];
}

/**
 * Returns a value that can be used as any component: its properties and results are further
 * stand-ins, it is a collection with two elements, and it converts to the number 1.
 */
function standIn(): unknown {
  return new Proxy(() => {}, {
    apply: standIn,
    ownKeys: () => ["name"],
    getOwnPropertyDescriptor: () => ({ configurable: true, enumerable: true }),
    get(_, key) {
      if (key === Symbol.toPrimitive) return () => 1;
      if (key !== Symbol.iterator && key !== "map" && key !== "flatMap") return standIn();
      const elements = [standIn(), standIn()];
      return elements[key].bind(elements);
    },
  });
}
