// An application that embeds nodes, bundled by esbuild, rolldown and Bun without special settings.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "rolldown";
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { checkBundler } from "./package/bundled.ts";
import { inBun } from "./package/runtimes.ts";

const FORMATS = [
  { format: "esm", extension: "mjs" },
  { format: "cjs", extension: "cjs" },
] as const;

const MINIFIED = FORMATS.map((format) => ({ ...format, minify: true }));

// guides.test.ts bundles the manual's application as an ES module.
it.for(breadth(MINIFIED.slice(1), [...MINIFIED, { ...FORMATS[1], minify: false }]))(
  "esbuild bundles an application as $format, minify: $minify",
  async ({ format, extension, minify }, context) => {
    const esbuild = createRequire(join(requirePackages(context, "bundlers"), "/"))("esbuild");
    await checkBundler(async (entry, folder) => {
      const outfile = join(folder, `main.${extension}`);
      const { warnings } = await esbuild.build({
        entryPoints: [entry],
        bundle: true,
        platform: "node",
        minify,
        format,
        outfile,
      });
      expect(warnings).toEqual([]);
      return outfile;
    });
  },
);

it.for(breadth([], [...FORMATS]))(
  "rolldown bundles an application as $format",
  ({ format, extension }) =>
    checkBundler(async (input, dir) => {
      const entryFileNames = `[name].${extension}`;
      const chunkFileNames = `[name]-[hash].${extension}`;
      await build({
        input,
        platform: "node",
        output: { dir, format, entryFileNames, chunkFileNames },
      });
      return join(dir, `main.${extension}`);
    }),
);

it.for(breadth([], ["Bun"]))("%s compiles an application into an executable", (_, context) => {
  const { node: bun, env } = inBun(context);
  return checkBundler(
    async (entry, cwd) => {
      const outfile = join(cwd, "main");
      const args = ["build", "--compile", entry, "--outfile", outfile];
      await promisify(execFile)(bun, args, { cwd, env });
      return outfile;
    },
    { isExecutable: true },
  );
});

// Some bundlers replace import.meta.url with a path of the build machine, which hides the fault.
it("the library does not locate files by import.meta", () => {
  const folder = new URL("../../dist/lib/", import.meta.url);
  const files = new Set(["node.js", "node-codec.js", "collections.js"]);
  for (const file of files) {
    const code = readFileSync(new URL(file, folder), "utf8");
    expect([file, code.includes("import.meta")]).toEqual([file, false]);
    for (const [, name] of code.matchAll(/(?:from |import\()"\.\/([^"]+)"/g)) files.add(name!);
  }
  expect(files.size).toBeGreaterThan(20);
});
