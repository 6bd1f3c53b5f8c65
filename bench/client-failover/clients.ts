// Finds the installed client libraries, and the command that starts the writer of each.

import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { ClientMode, ClientName } from "../options.ts";
import { GO_REDIS, REDIS_PY } from "./settings.ts";

export interface Client {
  readonly name: ClientName;
  /** The name of the library with its version. */
  readonly label: string;
  readonly command: readonly [string, ...string[]];
  /** The modes that the client supports, with the settings to put in its task. */
  readonly modes: Readonly<Partial<Record<ClientMode, object>>>;
}

const ROOT = new URL("../../../", import.meta.url);
/** The folders whose node_modules hold the JavaScript clients. */
export const PACKAGE_FOLDERS = {
  root: ROOT,
  libraries: new URL("test/packages/redis-libraries/", ROOT),
};
const PYTHON = "/usr/bin/python3";
const GO_PACKAGE = "golang-gopkg-redis.v5-dev";

const INSTALL: Readonly<Record<ClientName, string>> = {
  "ioredis-5": "npm ci --prefix test/packages/redis-libraries",
  "ioredis-6": "npm ci",
  "node-redis": "npm ci",
  "redis-py": "apt-get install python3-redis",
  "go-redis": `apt-get install golang-go ${GO_PACKAGE}`,
};

/** Returns the clients that are installed, and a note with the install command of each other. */
export function findClients(names: readonly ClientName[]): { found: Client[]; skipped: string[] } {
  const found: Client[] = [];
  const skipped: string[] = [];
  for (const name of names) {
    try {
      found.push({ name, ...find(name) });
    } catch (error) {
      const reason = (error as Error).message.split("\n")[0];
      skipped.push(`${name} was skipped (${reason}). Run: ${INSTALL[name]}`);
    }
  }
  return { found, skipped };
}

function find(name: ClientName): Omit<Client, "name"> {
  switch (name) {
    case "ioredis-5":
      return javaScriptClient("ioredis", "ioredis", PACKAGE_FOLDERS.libraries);
    case "ioredis-6":
      return javaScriptClient("ioredis", "ioredis", PACKAGE_FOLDERS.root);
    case "node-redis":
      return javaScriptClient("node-redis", "redis", PACKAGE_FOLDERS.root);
    case "redis-py":
      return {
        label: `redis-py ${output(PYTHON, ["-c", "import redis; print(redis.__version__)"])}`,
        command: [PYTHON, pathOf("bench/client-failover/writer.py")],
        modes: REDIS_PY,
      };
    case "go-redis":
      return goClient();
  }
}

function javaScriptClient(label: string, name: string, folder: URL): Omit<Client, "name"> {
  // A relative path keeps Node.js from falling back to the version in a parent folder.
  const manifest = `./node_modules/${name}/package.json`;
  const { version } = createRequire(folder)(manifest) as { version: string };
  return {
    label: `${label} ${version}`,
    command: [process.execPath, fileURLToPath(new URL("writer.js", import.meta.url))],
    modes: { plain: {}, sentinel: {}, cluster: {} },
  };
}

/** Debian 12 has go-redis 5, whose Cluster client cannot parse `CLUSTER SLOTS` of Redis 7. */
function goClient(): Omit<Client, "name"> {
  const version = output("dpkg-query", ["--show", `--showformat=\${Version}`, GO_PACKAGE]);
  const program = pathOf("build/bench/client-failover/go-writer");
  const env = { ...process.env, GO111MODULE: "off", GOPATH: "/usr/share/gocode" };
  output("go", ["build", "-o", program, pathOf("bench/client-failover/writer.go")], env);
  return { label: `go-redis ${version.split("-")[0]}`, command: [program], modes: GO_REDIS };
}

function output(program: string, args: readonly string[], env = process.env): string {
  return execFileSync(program, args, { encoding: "utf8", env, stdio: "pipe" }).trim();
}

function pathOf(path: string): string {
  return fileURLToPath(new URL(path, ROOT));
}
