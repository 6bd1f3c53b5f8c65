// Runs and type-checks the code blocks of docs/library/adapters.md against the real packages.
import { readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, type TestContext } from "vitest";
import { blocksOf, PageShell } from "../system/helpers/page-shell.ts";
import { requirePackages, requireProgram } from "../system/helpers/programs.ts";
import { until } from "../system/helpers/until.ts";
import { TSC } from "./package/tsc.ts";

const MODULES = fileURLToPath(new URL("../../node_modules/", import.meta.url));
const blocks = (heading: string) =>
  blocksOf("docs/library/adapters.md", heading).map(({ text }) => text);

/** Returns a shell in a project with Ringlet, the given version of ioredis, and other packages. */
function projectWith(context: TestContext, ioredis: number): PageShell {
  const packages = join(requirePackages(context, "redis-libraries"), "node_modules");
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const installed = join(shell.folder, "node_modules");
  if (ioredis === 6) symlinkSync(join(MODULES, "ioredis"), join(installed, "ioredis"));
  const present = readdirSync(installed);
  for (const entry of readdirSync(packages).filter((entry) => !present.includes(entry))) {
    symlinkSync(join(packages, entry), join(installed, entry));
  }
  return shell;
}

it("the guide's examples print the output in their comments", async (context) => {
  const shell = projectWith(context, 6);
  const [start, remote] = blocks("A remote node");
  const output = await shell.start(`${start!.trim()} --listen 127.0.0.1:0`);
  await until(() => output().includes("ready on"), output);
  for (const example of [...blocks("ioredis"), ...blocks("@upstash/redis"), remote!]) {
    const lines = [...example.matchAll(/^console\.log.*; \/\/ (.*)$/gm)].map(([, line]) => line);
    expect((await shell.program(example)).trimEnd().split("\n")).toEqual(lines);
  }
});

it.for([5, 6])("the guide's examples type-check with ioredis %i", async (version, context) => {
  const shell = projectWith(context, version);
  const examples = [
    ...blocks("ioredis"),
    ...blocks("@upstash/redis"),
    blocks("A remote node")[1]!,
    blocksOf("docs/features/bullmq.md", "A queue on an embedded node")[0]!.text,
    `import { Redis } from "ioredis";
    import { ioredisOptions } from "ringlet/adapters";
    import { createNode } from "ringlet/node";
    new Redis({ ...ioredisOptions(createNode()), db: 2 });
    // @ts-expect-error: a port is not a target
    ioredisOptions(8104);`,
  ];
  for (const [i, text] of examples.entries()) writeFileSync(join(shell.folder, `${i}.mts`), text);
  const flags = "--noEmit --strict --exactOptionalPropertyTypes --skipLibCheck";
  const types = `--types node --typeRoots '${MODULES}@types'`;
  const tsc = `node '${TSC.join("' '")}' ${flags} --target es2023 --module preserve`;
  expect(await shell.run(`${tsc} ${types} *.mts`)).toBe("");
});
