// Preloaded into the processes of system tests, so that they check their invariants (see nodeRuntime).
// The harness fails the test when it reads a violation.
const reported = new Set();
globalThis[Symbol.for("ringlet.invariant")] = (holds, rule, values = {}) => {
  if (holds || reported.has(rule)) return;
  reported.add(rule);
  console.error(new Error(`invariant violated: ${rule} ${JSON.stringify(values)}`).stack);
};
