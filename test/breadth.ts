/**
 * Chooses how often a random test repeats, or how much data it uses: `few` by default, and `many`
 * where RINGLET_BREADTH is set, as in `.ci/run --full` and in every `*.breadth.test.ts`.
 */
export function breadth<T>(few: T, many: T): T {
  return process.env.RINGLET_BREADTH === undefined ? few : many;
}
