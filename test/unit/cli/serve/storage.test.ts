// Tests where `ringlet serve` stores its data, and which starts it refuses.
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { readInvocation } from "../../../../src/cli/arguments/options.ts";

type Variables = Record<string, string>;

const DEFAULT = resolve("ringlet");
const BUCKET = "s3://name/prefix";
const NO_SAVE = ["--save", ""];
const DISCOVER = ["--discover", "app.internal", "--bootstrap", "3"];
const FILES: Variables = {
  "node.yml": "port: 7000\n",
  "empty.yml": 'port: 7000\ndata: ""\n',
  "proxy.yml":
    "pool:\n  listen: 127.0.0.1:7000\n  data_store: 0\n  servers:\n    - 127.0.0.1:6379:1\n",
  "stock.conf": "appendonly no\nappendfsync everysec\n",
  "cache.conf": 'save ""\nappendonly no\nappendfsync everysec\n',
};

function folderOf(args: string[], variables: Variables = {}) {
  const invocation = readInvocation(["serve", ...args], variables, (path) => FILES[path]!);
  if (invocation.command !== "serve") throw new Error("the flags do not start a node");
  return invocation.options.settings.dataFolder || undefined;
}

it.for<[string[], Variables, string | undefined]>([
  [[], {}, DEFAULT],
  [["--peers", "a,b,c"], {}, DEFAULT],
  [["--members", "2"], {}, DEFAULT],
  [["--port", "0", "--unixsocket", "socket"], {}, DEFAULT],
  [["node.yml"], {}, DEFAULT],
  [["stock.conf"], {}, DEFAULT],
  [["--appendonly", "yes"], { RINGLET_DATA: "" }, DEFAULT],
  [["--dir", ".", ...NO_SAVE], {}, DEFAULT],
  [NO_SAVE, { RINGLET_DATA: "d" }, "d"],
  [["--data", "d"], { RINGLET_BUCKET: "" }, "d"],
  [NO_SAVE, {}, undefined],
  [NO_SAVE, { RINGLET_DATA: "" }, undefined],
  [["cache.conf"], {}, undefined],
  [["--listen", "127.0.0.1:0"], {}, undefined],
  [["--bucket", BUCKET], { RINGLET_DATA: "" }, undefined],
  [[...DISCOVER, ...NO_SAVE], {}, undefined],
  [[...DISCOVER, "--bucket", BUCKET], {}, undefined],
  [["proxy.yml"], { RINGLET_DATA: "" }, undefined],
])("%j with %j stores the data in %s", ([args, variables, folder]) => {
  expect(folderOf(args, variables)).toBe(folder);
});

it.for<[string[], Variables, RegExp]>([
  [["--data", ""], {}, /path .* is empty.*--save ""/],
  [["--data", "", "--dir", "."], {}, /path .* is empty/],
  [["--listen", "127.0.0.1:0"], { RINGLET_DATA: "" }, /path .* is empty/],
  [["empty.yml"], {}, /path .* is empty/],
  [[], { RINGLET_BUCKET: "" }, /URL .* is empty/],
  [["--bucket", "", ...NO_SAVE], {}, /URL .* is empty/],
  [DISCOVER, {}, /--discover needs .*--data <path>.*--save ""/],
  [[], { RINGLET_DATA_DIR: "d" }, /RINGLET_DATA_DIR is unknown.*rename it to RINGLET_DATA,/],
  [[], { RINGLET_DATA: "/data", RINGLET_DIR: "/mnt" }, /rename it to RINGLET_DATA,/],
  [[], { RINGLET_DTAA: "d" }, /rename it to RINGLET_DATA,/],
  [["--data", "d"], { RINGLET_BUCKET_URL: BUCKET }, /rename it to RINGLET_BUCKET,/],
  [[], { RINGLET_BUKCET: BUCKET }, /rename it to RINGLET_BUCKET,/],
  [[], { RINGLET_CLUSTER_SECRET: "a secret of the cluster" }, /For a standalone node, unset it/],
])("%j with %j is refused", ([args, variables, message]) => {
  expect(() => folderOf(args, variables)).toThrow(message);
});

it.for<[string[], Variables]>([
  [[], { RINGLET_DATA_SERVICE_HOST: "10.0.0.1", RINGLET_DATA_PORT: "tcp://10.0.0.1:8102" }],
  [[], { RINGLET_DATABASE: "1", RINGLET_SOCKET: "s", RINGLET_URL: "u", RINGLET_DATADOG_KEY: "k" }],
  [["--data", "d"], { RINGLET_DATA_DIR: "other" }],
  [[], { RINGLET_BUCKET: BUCKET, RINGLET_BUCKET_NAME: "name", RINGLET_BUCKET_REGION: "eu" }],
])("%j starts despite the unknown variables in %j", ([args, variables]) => {
  expect(() => folderOf(args, variables)).not.toThrow();
});
