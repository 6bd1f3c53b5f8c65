// Packs the package and installs it into a separate folder, as a user would.
import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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

export function installPackage(): InstalledPackage {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-package-"));
  const [packed] = JSON.parse(npm(ROOT, "pack", "--json", "--pack-destination", folder));
  const tarball = join(folder, packed.filename);
  writeFileSync(join(folder, "package.json"), '{ "private": true, "type": "module" }\n');
  npm(folder, "install", "--prefer-offline", "--no-audit", "--no-fund", tarball);
  const vectors = readFileSync(join(ROOT, "test/fixtures/hash-vectors.json"), "utf8");
  writeFileSync(join(folder, "vectors.mjs"), `export const vectors = ${vectors};\n`);
  return {
    folder,
    tarball,
    files: packed.files.map((file: { path: string }) => file.path),
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}

/** Returns the files that the package contains, as a map from their names in it to their paths. */
export function packagedFiles(): Map<string, string> {
  const [{ files }] = JSON.parse(npm(ROOT, "pack", "--json", "--dry-run"));
  return new Map(files.map(({ path }: { path: string }) => [path, join(ROOT, path)]));
}

/**
 * Copies a module of test/smoke next to the installed package, with entry points that call its
 * `smoke()` with `args` in each runtime.
 */
export function addSmokeTest({ folder }: InstalledPackage, name: string, args = ""): void {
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
