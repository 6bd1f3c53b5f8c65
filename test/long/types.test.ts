// Tests the package's types as applications meet them: in strict projects without skipLibCheck, with
// the oldest and the newest supported compiler, and in an editor.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, type TestContext } from "vitest";
import { typedEntryPoints } from "../../tools/typed-entry-points.mjs";
import { breadth } from "../breadth.ts";
import { testDirectory } from "../system/helpers/certificates.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { COMPILERS, type Compiler, compilersPackage, typeErrors } from "./package/compilers.ts";
import { installPackage } from "./package/installed.ts";
import { manualExamples } from "./package/manual-examples.ts";
import { TYPED_REPLIES } from "./typed-replies-program.ts";

const ROOT = fileURLToPath(new URL("../../", import.meta.url));

const SPECIFIERS = [...new Set<string>(typedEntryPoints(ROOT).map(({ specifier }) => specifier))];

/** These entry points have the types of the clients that they replace, which need Node.js's types. */
const needsPeers = (specifier: string) => specifier.startsWith("ringlet/testing");

const importsOf = (specifiers: readonly string[]) =>
  specifiers.map((specifier, i) => `export * as entry${i} from "${specifier}";\n`).join("");

const ENTRY_POINTS = `${importsOf(SPECIFIERS.filter((specifier) => !needsPeers(specifier)))}
import { createNode, type Node } from "ringlet/node";
const node: Node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
const value: Uint8Array | undefined = await node.get("greeting");
// @ts-expect-error: This error shows that the types were found.
await createNode({ listen: true });
`;

/** Creates a project with the installed package, the files, and links to other packages. */
function project(context: TestContext, files: Record<string, string>, links = {}): string {
  const installed = installPackage({ readOnly: true });
  context.onTestFinished(() => installed.remove());
  const folder = testDirectory();
  const place = (path: string) => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    return join(folder, path);
  };
  const packages = { ringlet: join(installed.folder, "node_modules/ringlet"), ...links };
  for (const [name, target] of Object.entries(packages)) {
    symlinkSync(target, place(`node_modules/${name}`), "junction");
  }
  for (const [name, text] of Object.entries({ "package.json": '{ "type": "module" }', ...files })) {
    writeFileSync(place(name), text);
  }
  return folder;
}

it.for([
  ...breadth([], [
    ["oldest", "nodenext", "es2022,dom"],
    ["newest", "nodenext", "es2022"],
  ] as const),
  ["oldest", "nodenext", "es2022"],
  ["newest", "nodenext", "esnext,dom"],
  ["newest", "preserve", "es2022,webworker"],
] as const)(
  "the entry points compile and infer replies with the %s compiler, modules %s and the libraries %s",
  ([compiler, module, lib], context) => {
    const files = { "entries.ts": ENTRY_POINTS, "replies.ts": TYPED_REPLIES };
    const flags = ["--exactOptionalPropertyTypes", "--target", "es2022", "--typeRoots", "none"];
    const args = [...flags, "--module", module, "--lib", lib, ...Object.keys(files)];
    expect(typeErrors(context, compiler, project(context, files), args)).toBe("");
  },
);

it.for(breadth<readonly Compiler[]>(["newest"], COMPILERS))(
  "the manual's examples compile with the %s compiler",
  (compiler, context) => {
    const examples = manualExamples();
    expect(Object.keys(examples)).toContain("docs/edge/durable-objects/0.ts");
    const files = {
      ...examples,
      "peers.ts": importsOf(SPECIFIERS.filter(needsPeers)),
      // This file is a negative control, and must cause the only error.
      "wrong.ts": "export const wrong: string = await env.STORE.getByName('a').del('a');",
    };
    const packages = join(requirePackages(context, "redis-libraries"), "node_modules");
    const folder = project(context, files, {
      "@cloudflare": compilersPackage(context, "@cloudflare"),
      "@nestjs": compilersPackage(context, "@nestjs"),
      "@types": join(ROOT, "node_modules/@types"),
      "@upstash": join(packages, "@upstash"),
      ioredis: join(ROOT, "node_modules/ioredis"),
      redis: join(ROOT, "node_modules/redis"),
    });
    const flags = `--skipLibCheck --preserveSymlinks --experimentalDecorators --moduleDetection force
    --module preserve --target es2023 --lib es2023 --types node,@cloudflare/workers-types`;
    const errors = typeErrors(context, compiler, folder, [
      ...flags.split(/\s+/),
      ...Object.keys(files),
    ]);
    expect(errors.trim().split("\n").slice(1)).toEqual([expect.stringMatching(/^wrong\.ts\(1,/)]);
  },
);

it("an editor completes the names of commands", (context) => {
  const calls = [
    'node.execute(["|"])',
    'node.execute(["HG|", "key"], { as: "text" })',
    'node.execute<number>(["|"])',
    'node.transaction([["GET", "key"], ["|"]])',
    'node.transaction([["|"]], { errors: "throw" })',
    'node.transaction(async () => [["|"]], { watch: "key" })',
    'page.read(["|"])',
    'page.live(["|"])',
  ];
  const marked = `declare const node: import("ringlet/workers/client").StoreClient;
    declare const page: import("ringlet/offline").OfflinePage;\n${calls.join(";\n")}`;
  const file = join(project(context, { "edited.ts": marked.replaceAll("|", "") }), "edited.ts");
  // TypeScript 7 has no stable API.
  const ts = createRequire(import.meta.url)(compilersPackage(context, "typescript-oldest"));
  const options = {
    strict: true,
    module: ts.ModuleKind.Preserve,
    lib: ["lib.es2022.d.ts"],
    types: [],
  };
  const service = ts.createLanguageService({
    ...ts.sys,
    useCaseSensitiveFileNames: () => true,
    getCompilationSettings: () => options,
    getDefaultLibFileName: ts.getDefaultLibFilePath,
    getScriptFileNames: () => [file],
    getScriptVersion: () => "1",
    getScriptSnapshot: (path: string) => ts.ScriptSnapshot.fromString(readFileSync(path, "utf8")),
  });
  for (const [i, { index }] of [...marked.matchAll(/\|/g)].entries()) {
    const { entries = [] } = service.getCompletionsAtPosition(file, index - i) ?? {};
    const names = entries.map(({ name }: { name: string }) => name);
    expect.soft(names, calls[i]).toEqual(expect.arrayContaining(["HGETALL", "FT.SEARCH", "EVAL"]));
    expect.soft(names, calls[i]).not.toContain("MULTI");
  }
});
