import { until } from "../helpers/until.ts";

/**
 * Returns the first output of a command to which all members have contributed their counts.
 * `ringlet status` and `ringlet ring plan` leave out a member that responds late, and say so.
 */
export async function completeSurvey<T extends { readonly stdout: string }>(
  run: () => Promise<T>,
): Promise<T> {
  let result!: T;
  const isComplete = async () => {
    result = await run();
    return !/count\s+leaves\s+out/.test(result.stdout);
  };
  await until(isComplete, () => result.stdout);
  return result;
}
