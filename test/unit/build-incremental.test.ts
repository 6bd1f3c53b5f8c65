// An incremental compilation must give the same result as a full compilation.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { root } from "../../tools/build.mjs";
import { compile } from "../../tools/compile.mjs";

function project() {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-compile-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (path: string, text: string) => writeFileSync(join(folder, path), text);
  const read = (path: string) => readFileSync(join(folder, path), "utf8");
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"), "junction");
  mkdirSync(join(folder, "src"));
  const compilerOptions = {
    rootDir: "src",
    sourceMap: true,
    declaration: true,
    lib: ["es5"],
    skipLibCheck: true,
  };
  write("tsconfig.json", JSON.stringify({ compilerOptions, include: ["src"] }));
  write("src/a.ts", "export const a = 1;");
  write("src/b.ts", 'import { a } from "./a.js"; export const b: number = a;');
  return { folder, write, read };
}

it("a compilation restores edited output, removes orphans, and repeats type errors", async () => {
  const { folder, write, read } = project();
  write("src/c.ts", "export const c = 1;");
  await compile(folder);
  const compiled = read("dist/b.js");

  write("dist/b.js", "edited");
  rmSync(join(folder, "src/c.ts"));
  await compile(folder);
  expect(read("dist/b.js")).toBe(compiled);
  expect(existsSync(join(folder, "dist/c.js"))).toBe(false);

  write("src/a.ts", 'export const a = "text";');
  await expect(compile(folder)).rejects.toThrow("b.ts");
  await expect(compile(folder)).rejects.toThrow("b.ts");
});

it("an unchecked compilation writes the same JavaScript, and leaves the rest to a checked one", async () => {
  const { folder, write, read } = project();
  await compile(folder, { isChecked: false });
  expect(readdirSync(join(folder, "dist"))).toEqual(["a.js", "b.js"]);
  const unchecked = read("dist/b.js");
  await compile(folder);
  expect(read("dist/b.js")).toBe(`${unchecked}//# sourceMappingURL=b.js.map`);
  expect(read("dist/b.d.ts")).toContain("b: number");

  write("src/a.ts", 'export const a = "text";');
  await compile(folder, { isChecked: false });
  expect(read("dist/a.js")).toContain("text");
  await expect(compile(folder)).rejects.toThrow("b.ts");
});
