// The command line of `npm run whole-system`, and the plans that it selects.
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { FAULT_KINDS, isRestart, MODES, type Plan, planOf } from "./plan.ts";

const USAGE = `usage: npm run whole-system -- [options]

  --seed N[,N…]   the seed of the first round (default: a fresh one), or the seeds of all rounds
  --runs N        the number of rounds (default: 1)
  --minutes N     begin new rounds for this long
  --mode MODE     skip the seeds of the other mode: ${MODES.join(" or ")}
  --fault KIND    skip the seeds without this fault (repeatable):
                  ${FAULT_KINDS.join(", ")}
  --no-disks      skip the seeds whose members have disks
  --checkout DIR  test the build and the HAProxy configuration of another checkout
  --plant NAME    run a control of planted-bugs.ts, or "all", and require that its bugs are found
  --list          print the plans without running them
  --verbose       print the timeline of every round

The exit code is 1 if a round failed, 2 if the test could not run, and 3 if a round was inconclusive.`;

export const EXIT = { passed: 0, failed: 1, notRun: 2, inconclusive: 3 } as const;

export function readOptions(args: string[]) {
  const text = { type: "string" } as const;
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    args,
    options: {
      ...{ seed: text, runs: text, minutes: text, mode: text, checkout: text, plant: text },
      fault: { type: "string", multiple: true, default: [] },
      ...{ "no-disks": flag, list: flag, verbose: flag, help: flag },
    },
  });
  const { mode, fault: kinds, list, verbose, plant } = values;
  if (mode !== undefined) requireOneOf("--mode", mode, MODES);
  for (const kind of kinds) requireOneOf("--fault", kind, FAULT_KINDS);
  if (values["no-disks"] && kinds.length > 0 && !kinds.some(isRestart)) {
    throw new Error("--no-disks needs the fault kill or restart");
  }
  const seeds = values.seed?.split(",").map((seed) => wholeNumber("--seed", seed));
  const minutes =
    values.minutes === undefined ? undefined : wholeNumber("--minutes", values.minutes);
  const defaultRuns = minutes === undefined || list ? (seeds?.length ?? 1) : Infinity;
  const runs = values.runs === undefined ? defaultRuns : wholeNumber("--runs", values.runs);
  const isWanted = (plan: Plan) =>
    (mode ?? plan.mode) === plan.mode &&
    !(values["no-disks"] && plan.hasDisks) &&
    (kinds.length === 0 || plan.faults.some(({ kind }) => kinds.includes(kind)));

  function* plans(): Generator<Plan> {
    const deadline = performance.now() + (minutes ?? Infinity) * 60_000;
    const listed = seeds ?? [Math.floor(Math.random() * 1e9)];
    for (let index = 0, left = runs; left > 0 && performance.now() < deadline; index++) {
      const plan = planOf(listed[index] ?? listed.at(-1)! + index - listed.length + 1);
      if (!isWanted(plan)) continue;
      left--;
      yield plan;
    }
  }
  const checkout = values.checkout === undefined ? undefined : resolve(values.checkout);
  return { plans, checkout, plant, list, verbose, usage: values.help ? USAGE : undefined };
}

function wholeNumber(flag: string, text: string): number {
  if (/^\s*\d{1,10}\s*$/.test(text)) return Number(text);
  throw new Error(`${flag} needs a whole number, but got "${text}"`);
}

export function requireOneOf(flag: string, text: string, choices: readonly string[]): void {
  if (!choices.includes(text)) throw new Error(`${flag} must be one of: ${choices.join(", ")}`);
}
