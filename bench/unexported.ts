// Gives benchmarks access to internal modules that the package does not export.

/** Imports a module by its path in dist/. */
export async function load<Module>(path: string): Promise<Module> {
  return (await import(new URL(`../../dist/${path}`, import.meta.url).href)) as Module;
}
