/**
 * Extends the denial of a Redis command to Ringlet's own commands that reveal the same data, because
 * rules that were written for Redis cannot name them.
 *
 * Only the member that admits a command may extend rules. The permissions that travel with a script
 * are applied literally, so that every release gets the same result from an entry of a Raft log.
 */
import type { SelectorRules } from "./user-permissions.ts";

const VARIANTS: ReadonlyMap<string, readonly string[]> = new Map([
  ["dump", ["mdump", "mexport", "mdigest", "dumppart"]],
  ["mdump", ["mexport", "dumppart"]],
]);

/** Returns a command's name, followed by the names of its variants. */
export function withVariant(name: string): string[] {
  return [name, ...(VARIANTS.get(name) ?? [])];
}

/** Forbids the variants of each forbidden command, unless a rule allows a variant by name. */
export function withImpliedDenials(rules: SelectorRules): SelectorRules {
  const commands = rules.commands.flatMap((rule) => {
    const variants = (rule.startsWith("-") && VARIANTS.get(rule.slice(1))) || [];
    const implied = variants.filter((variant) => !rules.commands.includes(`+${variant}`));
    return [rule, ...implied.map((variant) => `-${variant}`)];
  });
  return { ...rules, commands };
}
