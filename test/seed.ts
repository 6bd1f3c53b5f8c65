/** The seed of all random tests. It is fixed unless RINGLET_SEED is set, as by `.ci/run --full`. */
export const SEED = Number(process.env.RINGLET_SEED ?? 1);

if (!Number.isSafeInteger(SEED) || SEED < 0) {
  throw new Error(`RINGLET_SEED must be a whole number, but is "${process.env.RINGLET_SEED}"`);
}
