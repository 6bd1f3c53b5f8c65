// Prepares a checkout: checks the Node.js version, installs the packages in package-lock.json, and
// builds whatever has changed. If nothing has changed it returns quickly, and with `--quiet` prints
// nothing.
//
// `--unchecked` builds only what is needed to run Ringlet. It omits the type checks, the
// declarations, the source maps and the simulators of the tests, which the next full setup adds.
//
// `--run <module> [arguments…]` then runs that module in the same process, so that the signals and
// exit code of `npm start` are those of the program.
const leastNode = [20, 19];

// npm also runs this file as the `prepare` script: before packing, after cloning a git dependency,
// and during the `npm ci` that setup itself starts. In the last case, the outer setup does the
// build.
if (process.env.npm_lifecycle_event === "prepare" && process.env.RINGLET_SETUP) process.exit(0);

const [major, minor] = process.versions.node.split(".").map(Number);
if (major < leastNode[0] || (major === leastNode[0] && minor < leastNode[1])) {
  console.error(
    `ringlet needs Node.js ${leastNode.join(".")} or newer, but this is ${process.versions.node}. Install a newer version from https://nodejs.org and run the command again.`,
  );
  process.exit(1);
}

const run = process.argv.indexOf("--run");
const own = process.argv.slice(2, run === -1 ? undefined : run);
for (const flag of own) {
  if (flag === "--quiet" || flag === "--unchecked") continue;
  console.error(
    `setup: unknown argument ${flag}; the options are --quiet, --unchecked and --run <module> [arguments…]`,
  );
  process.exit(2);
}

const { setUp } = await import("./steps.mjs");
const options = { quiet: own.includes("--quiet"), isChecked: !own.includes("--unchecked") };
if (!(await setUp(options))) process.exit(1);

if (run !== -1) {
  const { resolve } = await import("node:path");
  const { pathToFileURL } = await import("node:url");
  const program = resolve(process.argv[run + 1]);
  process.argv.splice(1, run + 1, program);
  await import(pathToFileURL(program).href);
}
