// Starts the randomized test of the whole system (test/whole-system/) in new PID, mount and network
// namespaces. `npm run whole-system -- --help` lists the options.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, isAbsolute, join } from "node:path";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";

const EXIT_NOT_RUN = 2;
/** The programs that the test needs, with their Debian packages. */
const PROGRAMS = {
  unshare: "util-linux",
  nsenter: "util-linux",
  mount: "mount",
  ip: "iproute2",
  tc: "iproute2",
  nft: "nftables",
  haproxy: "haproxy",
};

const root = fileURLToPath(new URL("../", import.meta.url));
const args = process.argv.slice(2);
// Debian installs some of the programs in folders that are only on the PATH of root.
process.env.PATH += `${delimiter}/usr/sbin${delimiter}/sbin`;
for (const name of Object.keys(process.env))
  if (name.startsWith("RINGLET_")) delete process.env[name];

const onlyPrints = args.includes("--help") || args.includes("--list");
const prefix = onlyPrints ? [] : namespaceCommand();
const folder = mkdtempSync(join(tmpdir(), "ringlet-whole-system-"));
const bundle = join(root, `build/whole-system/${process.pid}.mjs`);
try {
  await compileTest(bundle);
  const [program, ...words] = [...prefix, process.execPath, bundle, root, folder, ...args];
  const child = spawn(program, words, { stdio: "inherit" });
  // unshare ignores other signals, and takes all processes of the namespace with it.
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => child.kill("SIGKILL"));
  process.exitCode = (await once(child, "exit"))[0] ?? EXIT_NOT_RUN;
} finally {
  rmSync(bundle, { force: true });
  rmSync(folder, { recursive: true });
}

/** Returns the words that run a command in new namespaces. Exits if that is not possible here. */
function namespaceCommand() {
  if (process.platform !== "linux") refuse("this test needs the namespaces of Linux");
  const isMissing = (name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0;
  const packages = new Set(
    Object.keys(PROGRAMS)
      .filter(isMissing)
      .map((name) => PROGRAMS[name]),
  );
  if (packages.size !== 0)
    refuse(`programs are missing: apt-get install ${[...packages].join(" ")}`);
  const flags = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
  if (process.getuid() !== 0) flags.push("--map-root-user");
  const { status, stderr } = spawnSync("unshare", [...flags, "true"], { encoding: "utf8" });
  if (status !== 0) refuse(`this test needs root or user namespaces (${stderr.trim()})`);
  return ["unshare", ...flags];
}

/** Node.js 20 cannot run TypeScript. */
async function compileTest(file) {
  mkdirSync(join(root, "build/whole-system"), { recursive: true });
  const build = await rolldown({
    input: join(root, "test/whole-system/main.ts"),
    platform: "node",
    external: (specifier) => !specifier.startsWith(".") && !isAbsolute(specifier),
  });
  await build.write({ file, codeSplitting: false });
  await build.close();
}

function refuse(reason) {
  console.error(`whole-system: ${reason}`);
  process.exit(EXIT_NOT_RUN);
}
