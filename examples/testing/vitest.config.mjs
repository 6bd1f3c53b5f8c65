// Restricts Vitest to its own example, because this directory also has tests for other runners.
export default { test: { include: ["vitest.test.mjs"] } };
