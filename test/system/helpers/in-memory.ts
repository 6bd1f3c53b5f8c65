// Chooses memory for the nodes of tests that are not about storage. The default data directory of a
// server would be in the checkout.

/** Matches the arguments with which a test has already decided where the data is. */
const DECIDES = /^--(data|dir|save|appendonly|dbfilename|help)\b|\.conf$/;

/** Adds `--save ""` to the arguments of a `ringlet serve` that says nothing about storage. */
export function inMemory(args: readonly string[]): readonly string[] {
  if (args[0] !== "serve" || args.some((arg) => DECIDES.test(arg))) return args;
  return [...args, "--save", ""];
}

/**
 * Adds `data: false` to the options of a node that has no directory. A helper's caller can remove a
 * bucket or a directory with an empty value, which a node would refuse.
 */
export function orInMemory<Options extends object>(options: Options): Options {
  const { data, bucket, ...others } = options as Record<string, unknown>;
  if (data) return options;
  const isConfigured = data !== false && Boolean(others.dir || others.confFile);
  return {
    ...others,
    ...(bucket ? { bucket } : {}),
    ...(!isConfigured && { data: false }),
  } as Options;
}
