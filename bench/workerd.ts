// Workers with Durable Objects for workerd as a process of its own: what wrangler.jsonc says, in workerd's own configuration.

import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { bundle } from "./bundle.ts";

export interface WorkerOptions {
  /** Its module; wrangler.jsonc is beside it. */
  readonly script: string;
  /** For the bundle, and what the objects store. */
  readonly folder: string;
  /** Where it is served, on 127.0.0.1. */
  readonly port: number;
  /** Names of variables and secrets, which it gets from the environment of workerd. */
  readonly variables?: readonly string[];
  /** Compatibility flags in addition to those of wrangler.jsonc. */
  readonly flags?: readonly string[];
}

/** Bundles a Worker. Resolves to the file for `workerd serve`, which goes on with what the objects have stored. */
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

/** As far as it is used. */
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
