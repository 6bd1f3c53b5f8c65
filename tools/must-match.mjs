// Makes the build's edits fail if they match nothing. Otherwise an edit would silently stop working
// when a file is moved, or when a compiler changes its output.

const unmatched = (what) =>
  new Error(
    `build: ${what} matches nothing. Update it in tools/, or remove it if it is no longer needed.`,
  );

/** Throws unless at least one of the texts contains `pattern`, a string or a regular expression. */
export function requireMatch(texts, pattern) {
  const matches = (text) =>
    typeof pattern === "string" ? text.includes(pattern) : text.search(pattern) !== -1;
  if (!texts.some(matches)) throw unmatched(`the pattern ${pattern}`);
}

/** Works like `text.replace()`, but throws if there is no match. */
export function mustReplace(text, pattern, replacement) {
  requireMatch([text], pattern);
  return text.replace(pattern, replacement);
}

/**
 * Wraps a rolldown plugin for one bundle, which fails unless each hook has had an effect. A hook has
 * no effect if it returns undefined, or the code that it was given. `filters` has rolldown's filters
 * by hook, which save a call into JavaScript for each of thousands of modules and imports.
 */
export function mustApply({ name, filters = {}, ...hooks }) {
  const unused = new Set(Object.keys(hooks));
  const watched = Object.entries(hooks).map(([hook, run]) => {
    const handler = (...given) => {
      const result = run(...given);
      const isUnchanged = hook !== "resolveId" && result === given[0];
      if (result === undefined || isUnchanged) return undefined;
      unused.delete(hook);
      return result;
    };
    return [hook, hook in filters ? { filter: filters[hook], handler } : handler];
  });
  return {
    name,
    ...Object.fromEntries(watched),
    generateBundle() {
      if (unused.size > 0) throw unmatched(`${[...unused][0]}() of the plugin ${name}`);
    },
  };
}
