// Selects the tests for `npm run changed`. `vitest related` would run every test that reaches a
// changed file, which for most of the server is hundreds of files.

/** Tests that import a changed file only indirectly fill the selection up to this size. */
const MAX_FILES = 10;
/** Matches the test files of `npm run test:all`. */
const TEST = /^test\/(unit|system)\/.*(?<!\.breadth)\.test\.ts$/;

/**
 * Selects the changed test files, the unit tests that import a changed file, and the nearest of the
 * unit tests that reach one through other modules. `omitted` is the number of the remaining ones.
 */
export function nearestTests(modules, changed) {
  const tests = [...distancesFrom(modules, changed)]
    .filter(([path]) => TEST.test(path))
    .filter(([path, distance]) => distance === 0 || path.startsWith("test/unit/"))
    .map(([path, distance]) => ({ path, distance, likeness: likenessOf(path, changed) }));
  const direct = tests.filter(({ distance }) => distance <= 1);
  const indirect = tests
    .filter(({ distance }) => distance > 1)
    .sort((a, b) => b.likeness - a.likeness || a.distance - b.distance);
  const selected = [...direct, ...indirect.slice(0, Math.max(0, MAX_FILES - direct.length))];
  return { selected: selected.map(({ path }) => path), omitted: tests.length - selected.length };
}

/** Returns true if a unit test or one of its helpers loads files of dist/. */
export function usesBuild(modules, test) {
  const paths = new Set(test.startsWith("test/unit/") ? [test] : []);
  // Iterating over a Set also visits the elements added during the loop.
  for (const path of paths) {
    const { imports = [], namesDist = false } = modules.get(path) ?? {};
    if (namesDist) return true;
    for (const { target } of imports) if (target.startsWith("test/unit/")) paths.add(target);
  }
  return false;
}

/** Returns the least number of imports that lead from each module to a changed file. */
function distancesFrom(modules, changed) {
  const importers = new Map();
  for (const [path, { imports }] of modules) {
    for (const { target } of imports.filter(({ isType }) => !isType)) {
      if (!importers.has(target)) importers.set(target, []);
      importers.get(target).push(path);
    }
  }
  const distances = new Map(changed.map((path) => [path, 0]));
  for (const [path, distance] of distances) {
    for (const importer of importers.get(path) ?? []) {
      if (!distances.has(importer)) distances.set(importer, distance + 1);
    }
  }
  return distances;
}

/** Counts the leading names that a test's path shares with the most similar changed file. */
function likenessOf(test, changed) {
  const namesOf = (path) => path.replace(/^(src|test\/unit)\//, "").split(/[/.]/);
  const own = namesOf(test);
  const shared = (path) => namesOf(path).findIndex((name, index) => name !== own[index]);
  return Math.max(...changed.map(shared));
}
