/**
 * Extends the denial of a Redis command to Ringlet's own command that returns the same data, because
 * rules that were written for Redis cannot name it.
 *
 * Only the member that admits a command may extend rules. The permissions that travel with a script
 * are applied literally, so that every release gets the same result from an entry of a Raft log.
 */
import type { SelectorRules } from "./user-permissions.ts";

const VARIANTS: ReadonlyMap<string, string> = new Map([["dump", "mdump"]]);

/** Returns a command's name, followed by the name of its variant if it has one. */
export function withVariant(name: string): string[] {
  const variant = VARIANTS.get(name);
  return variant === undefined ? [name] : [name, variant];
}

/** Forbids the variant of each forbidden command, unless a rule allows the variant by name. */
export function withImpliedDenials(rules: SelectorRules): SelectorRules {
  const commands = rules.commands.flatMap((rule) => {
    const variant = rule.startsWith("-") ? VARIANTS.get(rule.slice(1)) : undefined;
    const isImplied = variant !== undefined && !rules.commands.includes(`+${variant}`);
    return isImplied ? [rule, `-${variant}`] : [rule];
  });
  return { ...rules, commands };
}
