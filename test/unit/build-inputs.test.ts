// Tests which parts the setup rebuilds when a source file of the WebAssembly modules changes.
import { execFileSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";

interface Part {
  readonly name: string;
  readonly outputs: readonly string[];
  readonly inputs: readonly string[];
}

const module: string = "../../tools/build.mjs";
const { build, isFresh, ...loaded } = await import(module);
const parts: readonly Part[] = loaded.parts;

const root = fileURLToPath(new URL("../../", import.meta.url));

const modules = parts.filter(({ outputs }) => outputs.some((file) => file.endsWith(".wasm")));
const inputsOf = (name: string) => modules.find((part) => part.name === name)!.inputs;

it("every AssemblyScript source is a build input of at least one module", () => {
  const files = execFileSync("git", ["ls-files", "assembly"], { cwd: root, encoding: "utf8" });
  const sources = files.split("\n").filter((file) => file.endsWith(".ts"));
  expect(sources.length).toBeGreaterThan(100);
  const read = new Set(modules.flatMap(({ inputs }) => inputs));
  expect(sources.filter((file) => !read.has(file))).toEqual([]);
});

it("a Markdown page beside the sources causes no build", async () => {
  const folder = "build/test-of-pages";
  const part = { name: "test-of-pages", inputs: [folder], outputs: [], make() {} };
  mkdirSync(root + folder, { recursive: true });
  onTestFinished(() => {
    rmSync(root + folder, { recursive: true });
    rmSync(`${root}build/stamps/${part.name}`);
  });
  await build(part);
  writeFileSync(`${root}${folder}/README.md`, "# A page\n");
  expect(isFresh(part)).toBe(true);
  writeFileSync(`${root}${folder}/source.ts`, "export {};\n");
  expect(isFresh(part)).toBe(false);
});

it("the kernel's commands are build inputs of the kernel, but not of the codec", () => {
  expect(inputsOf("kernel").some((file) => file.startsWith("assembly/kernel/commands/"))).toBe(
    true,
  );
  expect(inputsOf("codec").filter((file) => file.startsWith("assembly/kernel/"))).toEqual([]);
});

it("a smaller build of dist/ never counts as a larger one", async () => {
  const dist = parts.find(({ name }) => name === "dist");
  const part = { ...dist, name: "test-of-stamps", inputs: ["LICENSE"], outputs: [], make() {} };
  onTestFinished(() => rmSync(`${root}build/stamps/${part.name}`));
  const server = { isChecked: false, isServerOnly: true };
  const freshness = () => [server, { isChecked: false }, {}].map((each) => isFresh(part, each));
  await build(part, server);
  expect(freshness()).toEqual([true, false, false]);
  await build(part, { isChecked: false });
  expect(freshness()).toEqual([true, true, false]);
  await build(part);
  expect(freshness()).toEqual([true, true, true]);
  part.inputs = ["README.md"];
  expect(freshness()).toEqual([false, false, false]);
});
