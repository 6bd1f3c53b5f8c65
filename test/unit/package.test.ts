// Checks the fields of package.json and package-lock.json that the package needs to install and run
// everywhere.
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { RINGLET_VERSION } from "../../src/base/version.ts";

const root = new URL("../../", import.meta.url);

function read(path: string) {
  return JSON.parse(readFileSync(new URL(path, root), "utf8"));
}

it("RINGLET_VERSION equals the version in package.json", () => {
  expect(RINGLET_VERSION).toBe(read("package.json").version);
});

it("every dependency is pinned to one version", () => {
  const { dependencies, devDependencies } = read("package.json");
  for (const version of Object.values({ ...dependencies, ...devDependencies })) {
    expect(version).toMatch(/^\d+\.\d+\.\d+$/);
  }
});

// Given a pattern with "!", Yarn 1 packs every file of a git dependency, including node_modules.
it("the package's files include the whole manual, without a negated pattern", () => {
  const files: string[] = read("package.json").files;
  expect(files.filter((pattern) => pattern.startsWith("!"))).toEqual([]);
  expect(files).toContain("docs");
});

describe("npm scripts", () => {
  /** cmd.exe never runs the second command of this prefix. */
  const REPLACE_SHELL = "node tools/is-posix.mjs && . tools/exec-node.sh || ";
  /** A program and its arguments, which sh and cmd.exe read alike. Wildcards must be quoted. */
  const COMMAND = /^(node|npm|biome|tsc|vitest)( ([\w./-]+|"[\w*-]+"))*$/;
  const isPortable = (script: string) =>
    script.startsWith(REPLACE_SHELL)
      ? COMMAND.test(script.slice(REPLACE_SHELL.length))
      : script.split(" && ").every((command) => COMMAND.test(command));

  it("use only syntax that both sh and cmd.exe have", () => {
    const scripts = Object.values<string>(read("package.json").scripts);
    expect(scripts.filter((script) => !isPortable(script))).toEqual([]);
  });

  it.each(["exec node a", "A=1 vitest", "node a; node b", "node 'a'", "node $A", "tsc && rm a"])(
    "may not be like %s",
    (script) => expect(isPortable(script)).toBe(false),
  );
});

interface LockedPackage {
  readonly resolved?: string;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

const TEST_LOCKS = [
  "runtimes",
  "bundlers",
  "bundlers-full",
  "firefox-full",
  "compilers",
  "package-managers-full",
  "test-runners",
  "wrangler",
].map((name) => `test/packages/${name}/package-lock.json`);

describe.each(["package-lock.json", "tools/api/package-lock.json", ...TEST_LOCKS])("%s", (file) => {
  const packages: Readonly<Record<string, LockedPackage>> = read(file).packages;

  // npm leaves out what its registry does not serve at the time; `npm ci` then fails, or lacks the
  // tool, elsewhere.
  it("lists the optional packages of every platform", () => {
    for (const [path, { optionalDependencies = {} }] of Object.entries(packages)) {
      for (const name of Object.keys(optionalDependencies)) {
        const places = [`node_modules/${name}`, `${path}/node_modules/${name}`];
        expect(places.filter((place) => place in packages)).not.toEqual([]);
      }
    }
  });

  it("contains no registry URLs", () => {
    for (const { resolved } of Object.values(packages)) expect(resolved).toBeUndefined();
  });
});
