// Node.js 20 shares the result of the last stat between the application and its module loader.
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { isPresent } from "../../../../../src/runtime/node/files/file-errors.ts";

// Windows has no socket files.
it.runIf(process.platform !== "win32")(
  "packages behind a symbolic link, as pnpm installs them, load after a socket was looked up",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "rl-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const packages = { outer: 'module.exports = require("inner")', inner: "module.exports = 7" };
    for (const [name, code] of Object.entries(packages)) {
      mkdirSync(join(folder, "store/node_modules", name), { recursive: true });
      writeFileSync(join(folder, "store/node_modules", name, "index.js"), code);
    }
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(join(folder, "store/node_modules/outer"), join(folder, "node_modules/outer"));
    const server = createServer().listen(join(folder, "s"));
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const require = createRequire(join(folder, "application.js"));
    // The loader skips the stat only for folders that it has seen before.
    writeFileSync(join(folder, "application.js"), "");
    require("./application.js");

    const isFound = isPresent(join(folder, "s"));
    expect([require("outer"), isFound]).toEqual([7, true]);
  },
);
