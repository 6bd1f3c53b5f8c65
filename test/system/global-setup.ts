// Rebuilds the package if the sources have changed, because system tests run the built package.
export default async function setup(): Promise<void> {
  // A plain JavaScript module without types.
  const steps: string = "../../tools/steps.mjs";
  const { setUp } = await import(steps);
  if (!(await setUp({ quiet: true }))) throw new Error("the build failed: see above");
}
