// Generates the API reference, as `npm run api` does.
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { requirePackages } from "../system/helpers/programs.ts";

it("the API reference has a page for each entry point and each value that ringlet/node exports", async (context) => {
  const tool = requirePackages(context, "api", "tools");
  await promisify(execFile)(process.execPath, [join(tool, "generate.mjs")]);
  const output = join(tool, "../../build/api");
  expect(readdirSync(join(output, "modules")).sort()).toEqual(
    [
      "adapters",
      "codec",
      "collections",
      "local",
      "node",
      "offline",
      "query",
      "react",
      "replica",
      "search",
      "search_languages",
      "testing",
      "testing_redis",
      "web",
      "workers",
      "workers_client",
      "workers_standalone",
    ].map((name) => `ringlet_${name}.html`),
  );
  const page = readFileSync(join(output, "modules/ringlet_node.html"), "utf8");
  const names = Object.keys(await import("../../src/runtime/node/exports.ts"));
  expect(names).toContain("createNode");
  expect(names.filter((name) => !page.includes(`id="${name.toLowerCase()}"`))).toEqual([]);
});
