// Runs before each test file. Seeds fast-check and Math.random(), so that a failure can be
// repeated, and makes the nodes in this process check their invariants.
import { createHash } from "node:crypto";
import { relative } from "node:path";
import { setFlagsFromString } from "node:v8";
import fc from "fast-check";
import { afterEach, expect } from "vitest";
import { invariantThat } from "../src/base/invariant.ts";
import "./fast-equality.ts";
import { SEED } from "./seed.ts";
import { RandomSource } from "./unit/store/random-source.ts";
import { WORKER_HEAP_GROWTH } from "./v8-flags.ts";

setFlagsFromString(WORKER_HEAP_GROWTH);

fc.configureGlobal({ seed: SEED });

// Each file gets its own sequence, which does not depend on the files that the worker ran before.
const file = relative(process.cwd(), expect.getState().testPath!).replaceAll("\\", "/");
const random = new RandomSource(
  createHash("sha256").update(`${SEED} ${file}`).digest().readUInt32LE(),
);
Math.random = () => random.fraction();

// A node without a logger prints its warnings, which would bury the report. A test that checks them
// spies on console.error(), or starts a process.
const printError = console.error;
if (printError.name !== "withoutNodes") {
  console.error = function withoutNodes(...line: unknown[]) {
    if (typeof line[0] !== "string" || !line[0].startsWith("Ringlet: ")) printError(...line);
  };
}

// See nodeRuntime. Test files share its module, so a worker has only one list of violations.
const INVARIANT = Symbol.for("ringlet.invariant");
const violations: Error[] = globalThis[INVARIANT]?.violations ?? [];
globalThis[INVARIANT] ??= Object.assign(
  invariantThat((violation) => violations.push(violation)),
  { violations },
);
afterEach(() => {
  const [first] = violations.splice(0);
  if (first !== undefined) throw first;
});
