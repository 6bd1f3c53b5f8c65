// Turns the TypeScript examples of the manual into the files of one project.
import { readFileSync } from "node:fs";
import { isForDevelopers, pageNames, pathOf } from "../../../tools/docs/pages.ts";

/** Declares the names that an example takes from the text around it. */
const CONTEXT = `
import type { Store as Regional } from "./docs/edge/regions/0.js";
import type { Store as Standalone } from "./docs/edge/durable-objects/0.js";

declare global {
  interface Env { STORE: DurableObjectNamespace<Standalone>; TOKEN: string }
  const env: Env, request: Request, response: Response, time: number;
  const node: import("ringlet/node").Node;
  const nodeObject: typeof import("ringlet/workers").nodeObject;
  const Store: typeof Regional;
  const upstashRequester: typeof import("ringlet/adapters").upstashRequester;
  const Redis: typeof import("@upstash/redis").Redis;
  const Ratelimit: typeof import("@upstash/ratelimit").Ratelimit;
  function render(value: unknown): void;
}`;

/** Completes the examples that are not whole modules. The first pattern that matches applies. */
const FRAGMENTS: readonly (readonly [RegExp, (text: string) => string])[] = [
  [/^return /, (text) => `async function handle() {${text}}`],
  [/^async prepareRestore\(/, (text) => `export class Restorable extends Store {${text}}`],
  [
    /\.(prepareRestore|erase)\(/,
    (text) =>
      `${text}declare const env: { STORE: DurableObjectNamespace<import("./Restorable.js").Restorable> };`,
  ],
];

/** Returns the text of each file by its path. The folder of an example is named after its page. */
export function manualExamples(): Record<string, string> {
  const files = pageNames()
    .filter((page) => !isForDevelopers(page))
    .flatMap((page) => {
      const blocks = readFileSync(pathOf(page), "utf8").matchAll(
        /^( *)```(?:ts|typescript)\r?\n([\s\S]*?)^\1```/gm,
      );
      return Array.from(blocks, ([, , example], i) => {
        const text =
          FRAGMENTS.find(([pattern]) => pattern.test(example!))?.[1](example!) ?? example!;
        const name = /^\/\/ (\S+)\.ts$/m.exec(text) ?? /^export class (Restorable)/.exec(text);
        return [`${page.replace(/\.md$/, "")}/${name?.[1] ?? i}.ts`, text];
      });
    });
  return { "context.ts": CONTEXT, ...Object.fromEntries(files) };
}
