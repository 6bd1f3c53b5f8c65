// Tests a checkout whose node_modules is a link to another checkout's. The setup must not delete
// the other checkout's packages.
import { spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";

const TOOLS = fileURLToPath(new URL("../../tools", import.meta.url));
const PACKAGE = { name: "checkout", version: "1.0.0" };
/** How long npm may take, should it be run. */
const TIMEOUT_MS = 60_000;

/**
 * A checkout whose node_modules is a link to a folder that holds one package, of which npm has no
 * record.
 */
function linkedCheckout(
  root: object = PACKAGE,
  others: object = {},
): { readonly checkout: string; readonly elsewhere: string } {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-link-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [checkout, elsewhere] = [join(folder, "checkout"), join(folder, "elsewhere")];
  mkdirSync(join(elsewhere, "a-package"), { recursive: true });
  mkdirSync(join(checkout, "tools"), { recursive: true });
  for (const name of readdirSync(TOOLS).filter((file) => file.endsWith(".mjs"))) {
    cpSync(join(TOOLS, name), join(checkout, "tools", name));
  }
  const lock = { ...PACKAGE, lockfileVersion: 3, packages: { "": root, ...others } };
  writeFileSync(join(checkout, "package.json"), JSON.stringify(PACKAGE));
  writeFileSync(join(checkout, "package-lock.json"), JSON.stringify(lock));
  symlinkSync(elsewhere, join(checkout, "node_modules"));
  return { checkout, elsewhere };
}

function setUp(checkout: string) {
  const options = { cwd: checkout, encoding: "utf8", timeout: TIMEOUT_MS } as const;
  return spawnSync(process.execPath, ["tools/setup.mjs"], options);
}

it("setup refuses to install if node_modules is a symbolic link, and explains the fix", () => {
  const { checkout, elsewhere } = linkedCheckout();
  const { status, stderr } = setUp(checkout);
  expect(stderr).toContain(`node_modules is a symbolic link to ${elsewhere}`);
  expect(stderr).toContain("Nothing was changed");
  expect(stderr).toContain("rm node_modules");
  expect(status).toBe(1);
  expect(existsSync(join(elsewhere, "a-package"))).toBe(true);
});

it.each([
  ["installs a missing package", false, true],
  ["ignores a missing optional package", true, false],
])("set-up %s", (_, optional, installs) => {
  const added = { version: "1.0.0", integrity: "sha512-added", optional };
  const { checkout, elsewhere } = linkedCheckout(PACKAGE, { "node_modules/added": added });
  writeFileSync(join(elsewhere, ".package-lock.json"), JSON.stringify({ packages: {} }));
  // It would install through the link, which it refuses.
  expect(setUp(checkout).stderr.includes("is a symbolic link")).toBe(installs);
});
