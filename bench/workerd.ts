// Prepares a Worker with Durable Objects to run in a workerd process, by translating its
// wrangler.jsonc to a workerd configuration.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { bundle } from "./bundle.ts";

export interface WorkerOptions {
  /** The Worker's entry module. wrangler.jsonc must be in the same folder. */
  readonly script: string;
  /** The folder for the bundle and the objects' storage. */
  readonly folder: string;
  /** The port to serve on 127.0.0.1. */
  readonly port: number;
  /** The names of the variables and secrets that the Worker receives from workerd's environment. */
  readonly variables?: readonly string[];
  /** Compatibility flags in addition to those of wrangler.jsonc. */
  readonly flags?: readonly string[];
}

/**
 * Bundles a Worker and resolves to the configuration file for `workerd serve`. Existing object
 * storage is preserved.
 */
export async function prepareWorker(options: WorkerOptions): Promise<string> {
  const { script, folder } = options;
  mkdirSync(join(folder, "storage"), { recursive: true });
  const wrangler = readFileSync(join(script, "../wrangler.jsonc"), "utf8");
  const facts: WranglerFacts = JSON.parse(wrangler.replace(/(^|\s)\/\/.*$/gm, ""));
  const bundled = join(folder, "worker.mjs");
  const modules = await bundle(script, bundled, ["workerd"], facts.minify);
  for (const path of modules) copyFileSync(path, join(folder, basename(path)));
  const names = modules.map((path) => basename(path));
  const config = join(folder, "config.capnp");
  writeFileSync(config, configuration(options, names, facts));
  return config;
}

/** The fields of wrangler.jsonc that are used here. */
interface WranglerFacts {
  readonly minify?: boolean;
  readonly compatibility_date: string;
  readonly compatibility_flags: readonly string[];
  readonly durable_objects: {
    readonly bindings: readonly { readonly name: string; readonly class_name: string }[];
  };
}

function configuration(
  { folder, port, variables = [], flags = [] }: WorkerOptions,
  modules: readonly string[],
  { compatibility_date, compatibility_flags, durable_objects: { bindings } }: WranglerFacts,
): string {
  return `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = .worker),
    (name = "internet", network = (allow = ["private"])),
    (name = "storage", disk = (path = ${text(join(folder, "storage"))}, writable = true)),
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);
const worker :Workerd.Worker = (
  modules = [
    (name = "worker.mjs", esModule = embed "worker.mjs"),
    ${modules.map((name) => `(name = "./${name}", wasm = embed "${name}"),`).join("\n    ")}
  ],
  compatibilityDate = ${text(compatibility_date)},
  compatibilityFlags = [${[...compatibility_flags, ...flags].map(text).join()}],
  durableObjectNamespaces = [
    ${bindings.map(({ class_name: name }) => `(className = "${name}", uniqueKey = "${name}", enableSql = true),`).join("\n    ")}
  ],
  durableObjectStorage = (localDisk = "storage"),
  bindings = [
    ${bindings.map(({ name, class_name }) => `(name = "${name}", durableObjectNamespace = "${class_name}"),`).join("\n    ")}
    ${variables.map((name) => `(name = "${name}", fromEnvironment = "${name}"),`).join("\n    ")}
  ],
);
`;
}

const text = (value: string): string => JSON.stringify(value);
