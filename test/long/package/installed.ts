// Packs the package and installs it into a separate folder, as a user would.
import { execFileSync } from "node:child_process";
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

export interface InstalledPackage {
  /** The folder that the package is installed in, with the hash vectors beside it. */
  readonly folder: string;
  /** The path of the package tarball. */
  readonly tarball: string;
  /** The files in the tarball. */
  readonly files: readonly string[];
  remove(): void;
}

/**
 * Returns a private copy of the installation that all test files of a run share. With `readOnly`,
 * node_modules is a link to the shared folder, which the tests must not change.
 */
export function installPackage({ readOnly = false } = {}): InstalledPackage {
  const shared = sharedInstallation();
  const folder = mkdtempSync(join(tmpdir(), "ringlet-package-"));
  const project = join(shared.folder, "project");
  const modules = join(project, "node_modules");
  const filter = (path: string) => !readOnly || path !== modules;
  cpSync(project, folder, { recursive: true, verbatimSymlinks: true, filter });
  if (readOnly) symlinkSync(modules, join(folder, "node_modules"), "junction");
  const vectors = readFileSync(join(ROOT, "test/fixtures/hash-vectors.json"), "utf8");
  writeFileSync(join(folder, "vectors.mjs"), `export const vectors = ${vectors};\n`);
  return {
    folder,
    tarball: join(folder, shared.filename),
    files: shared.files,
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}

/** Installs the package into a new folder, without optional packages and install scripts. */
export function installWithoutOptional(): Pick<InstalledPackage, "folder" | "remove"> {
  const shared = sharedInstallation();
  const folder = mkdtempSync(join(tmpdir(), "ringlet-package-"));
  writeFileSync(join(folder, "package.json"), '{ "private": true }\n');
  const flags = ["--omit=optional", "--ignore-scripts", "--prefer-offline", "--no-audit"];
  npm(folder, "install", ...flags, join(shared.folder, "project", shared.filename));
  return { folder, remove: () => rmSync(folder, { recursive: true, force: true }) };
}

/** Returns the files that the package contains, as a map from their names in it to their paths. */
export function packagedFiles(): Map<string, string> {
  return new Map(sharedInstallation().files.map((path) => [path, join(ROOT, path)]));
}

/**
 * Packs and installs the package, unless another test file of this run has done so. The parts of
 * .ci/run share one installation.
 */
function sharedInstallation(): { folder: string; filename: string; files: string[] } {
  const parent = process.env.RINGLET_TEST_PACKAGE_FOLDER ?? process.env.RINGLET_TEST_RUN_FOLDER!;
  const folder = join(parent, "installed");
  if (!existsSync(folder)) {
    const draft = mkdtempSync(`${folder}-`);
    const project = join(draft, "project");
    mkdirSync(project);
    const report = npm(ROOT, "pack", "--json", "--pack-destination", project);
    writeFileSync(join(draft, "packed.json"), report);
    writeFileSync(join(project, "package.json"), '{ "private": true, "type": "module" }\n');
    const tarball = join(project, JSON.parse(report)[0].filename);
    npm(project, "install", "--prefer-offline", "--no-audit", "--no-fund", tarball);
    try {
      renameSync(draft, folder);
    } catch (error) {
      // A file that runs in parallel may have finished first.
      if (!existsSync(folder)) throw error;
    }
  }
  const [{ filename, files }] = JSON.parse(readFileSync(join(folder, "packed.json"), "utf8"));
  return { folder, filename, files: files.map(({ path }: { path: string }) => path) };
}

/**
 * Copies a module of test/smoke next to the installed package, with entry points that call its
 * `smoke()` with `args` in each runtime.
 */
export function addSmokeTest({ folder }: { folder: string }, name: string, args = ""): void {
  copyFileSync(join(ROOT, `test/smoke/${name}.mjs`), join(folder, `${name}.mjs`));
  const begin = `import { smoke } from "./${name}.mjs";\n`;
  // Node.js 20 has no built-in WebSocket, and ringlet/web does not include one.
  const socket = 'import * as ws from "ws";\nglobalThis.WebSocket ??= ws.WebSocket;\n';
  const write = (kind: string, text: string) =>
    writeFileSync(join(folder, `${name}.${kind}.mjs`), `${begin}${text}\n`);
  write("process", `${name === "client" ? socket : ""}console.log(await smoke(${args}));`);
  write(
    "worker",
    `export default { fetch: async () => new Response(String(await smoke(${args}))) };`,
  );
  write("page", `globalThis.checks = smoke(${args});`);
}

function npm(folder: string, ...args: string[]): string {
  return execFileSync("npm", args, { cwd: folder, encoding: "utf8", stdio: "pipe" });
}
