/** Recognizes the processes of Next.js. */
import type { CreateNodeOptions, NodeOptions } from "./node-options.ts";

/** Returns true in every process in which Next.js evaluates the application's modules. */
export function isNext(): boolean {
  // The bundler of Next.js replaces the first expression. A standalone server sets only the second.
  const mark = process.env.NEXT_RUNTIME ?? process.env.__NEXT_PRIVATE_STANDALONE_CONFIG;
  return mark !== undefined || isNextHelper();
}

/**
 * Returns true in a Next.js process that serves no requests: the build, or the worker in which the
 * development server inspects dynamic routes.
 */
export function isNextHelper(): boolean {
  const { NEXT_PHASE, IS_NEXT_WORKER, NODE_ENV } = process.env;
  return (
    NEXT_PHASE === "phase-production-build" ||
    (IS_NEXT_WORKER === "true" && NODE_ENV === "development")
  );
}

/** Returns true in the processes of `next dev` and `next build`. */
export const isNextDevOrBuild = (): boolean =>
  isNextHelper() || (isNext() && process.env.NODE_ENV === "development");

/** Returns the options of an empty node that leaves the data directory and the ports free. */
export function standInOptions(
  options: CreateNodeOptions & Pick<NodeOptions, "as">,
  hasPort: boolean,
): typeof options {
  const password = options.requirepass ?? options.password;
  return { listen: hasPort ? "127.0.0.1:0" : false, password, as: options.as };
}
