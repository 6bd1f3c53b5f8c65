// Runs commands in the test machine that .ci/platforms has booted, and reads them from the manual.
import { blocksOf } from "../system/helpers/page-shell.ts";
import { sh } from "../whole-system/shell.ts";

const { TEST_MACHINE_PID, TEST_MACHINE_FOLDER } = process.env;
if (TEST_MACHINE_PID === undefined) throw new Error("Run these tests with .ci/platforms");

/** A folder of the host that is removed with the machine. */
export const HOST_FOLDER = TEST_MACHINE_FOLDER!;
/** The client password of deployments whose secrets the test chooses. */
export const PASSWORD = "a-password-for-clients";
export const CLUSTER_SECRET = "a-secret-for-the-members";

const ENTER = [
  ...["nsenter", "--all", "--target", TEST_MACHINE_PID],
  ...["env", "-i", "HOME=/root", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"],
];

/**
 * Runs a script as root in the machine's checkout, and returns its output without final line breaks.
 * Rejects with the output if a command fails.
 */
export async function run(script: string): Promise<string> {
  const inCheckout = `cd /root/ringlet\n${script}`;
  const showOutputOnFailure = `output=$(bash -ec ${quoted(inCheckout)}) || {
    echo "$output" >&2; exit 1; }; printf %s "$output"`;
  return await sh(showOutputOnFailure, ENTER);
}

/** Returns the output of a script, including its errors, whether or not it fails. */
export const outputOf = (script: string) => run(`{ ${script}\n} 2>&1 || true`);

export const write = (path: string, text: string) =>
  run(`mkdir -p "$(dirname ${path})"; printf %s ${quoted(text)} > ${path}`);

export const quoted = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

/** Returns the code blocks below a heading of the manual, by default of the deployment guide. */
export const guide = (heading: string, page = "operations/deployment.md") =>
  blocksOf(`docs/${page}`, heading).map(({ text }) => text);

/** Replaces parts of a text, and fails if the text no longer has one of them. */
export function edited(text: string, ...edits: [from: string | RegExp, to: string][]): string {
  return edits.reduce((before, [from, to]) => {
    const after =
      typeof from === "string" ? before.replaceAll(from, () => to) : before.replace(from, () => to);
    if (after === before) throw new Error(`${from} is not in:\n${before}`);
    return after;
  }, text);
}

/** Prints a duration. Tests never assert one, because it depends on the host's load. */
export function report(what: string, ms: number): void {
  console.log(`measured: ${what}: ${(ms / 1000).toFixed(2)} s`);
}
